#include "services/manager/core.hpp"

#include <algorithm>
#include <utility>

namespace hyps::manager {

using protocol::ModelRecord;

namespace {

constexpr Milliseconds kHello{10'000};

}  // namespace

Effects Core::step(const Event& event, Now now) {
  now_ = now;
  effects_.clear();
  std::visit([this](const auto& e) { on(e); }, event);
  if (connected_ && hub_.has_snapshot()) reconcile();
  return std::exchange(effects_, {});
}

// ---- connection -------------------------------------------------------------------------------

void Core::on(const Connected&) {
  connected_ = true;
  begin_session();
}

void Core::on(const Disconnected&) { connected_ = false; }

void Core::on(const HubOnline&) {
  if (connected_) begin_session();
}

// What was sent before may be lost, and what the snapshot says is old.
void Core::begin_session() {
  settled_at_ = now_.steady + config_.settle;
  hub_.reset();
  sent_routes_.clear();
  for (auto& [model, outcome] : outcomes_) outcome.sent.reset();
  say_hello();
}

void Core::say_hello() {
  last_hello_ = now_.steady;
  hub_.accept_any_version();
  publish(protocol::ManagerHello{config_.id});
}

void Core::on(const Tick&) {
  if (connected_ && now_.steady - last_hello_ >= kHello) say_hello();
}

void Core::on(const Received& event) {
  const HubView::Change change = hub_.take(event.message);
  if (change == HubView::Change::foreign) {
    log(Log::Level::warn, "message.foreign", {{"type", std::to_string(event.message.index())}});
  }
  if (change != HubView::Change::placement || !hub_.has_snapshot()) return;
  placing_due_ = now_.steady;
  for (const ModelRecord& model : hub_.snapshot().models) {
    for (const protocol::Route& route : model.routes)
      max_epoch_ = std::max(max_epoch_, route.epoch);
  }
}

// ---- reconciling ------------------------------------------------------------------------------

void Core::reconcile() {
  forget_removed();
  improvement_.see(hub_.devices(), now_.steady);
  for (const ModelRecord& model : hub_.snapshot().models) {
    if (wants_preparation(model)) prepare(model);
  }
  tell_improvements();
  for (const ModelRecord& model : hub_.snapshot().models) improve(model);
  if (placing_due_ && now_.steady >= *placing_due_ && knows_all_workers()) place_all();
}

// Not so just after the hub came up: a worker it has not heard yet is probably there, and moving
// its partitions would lose what it has loaded. One whose last will has spoken needs no patience.
bool Core::knows_all_workers() const {
  if (now_.steady >= settled_at_) return true;
  const auto& workers = hub_.snapshot().workers;
  return !workers.empty() && std::all_of(workers.begin(), workers.end(),
                                         [](const auto& worker) { return worker.known; });
}

void Core::forget_removed() {
  std::set<PlanId> plans;
  std::set<ModelName> names;
  std::set<ModelName> waiting;
  for (const ModelRecord& model : hub_.snapshot().models) {
    names.insert(model.name);
    if (!model.plan.empty()) plans.insert(model.plan);
    if (wants_preparation(model)) waiting.insert(model.name);
  }
  std::erase_if(plans_, [&](const auto& entry) { return !plans.contains(entry.first); });
  std::erase_if(considered_, [&](const auto& entry) { return !names.contains(entry.first); });
  std::erase_if(sent_routes_, [&](const auto& entry) { return !plans.contains(entry.first); });
  std::erase_if(outcomes_, [&](const auto& entry) { return !waiting.contains(entry.first); });
  improvement_.forget_but(names);
}

void Core::publish(protocol::Message message) {
  effects_.emplace_back(Publish{std::move(message)});
}

void Core::log(Log::Level level, std::string_view event, runtime::Fields fields) {
  effects_.emplace_back(Log{level, std::string(event), std::move(fields)});
}

}  // namespace hyps::manager
