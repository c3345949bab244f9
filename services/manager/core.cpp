#include "services/manager/core.hpp"

#include <utility>

#include "services/manager/tuning.hpp"

namespace hyps::manager {

Effects Core::step(const Event& event, Now now) {
  c_.now = now.steady;
  std::visit([this](const auto& e) { on(e); }, event);
  if (is_connected_ && c_.hub.has_snapshot()) reconcile();
  return std::exchange(c_.effects, {});
}

void Core::on(const Connected& /*event*/) {
  is_connected_ = true;
  begin_session();
}

void Core::on(const Disconnected& /*event*/) { is_connected_ = false; }

void Core::on(const HubOnline& /*event*/) {
  if (is_connected_) begin_session();
}

void Core::on(const Received& event) {
  if (const auto* snapshot = std::get_if<protocol::Snapshot>(&event.message)) {
    if (!c_.hub.has_snapshot() || c_.now - c_.hub_heard_at > tuning::kHubSilence)
      c_.hub_returned_at = c_.now;
    c_.hub_heard_at = c_.now;
    if (c_.hub.take(*snapshot)) placer_.on_cluster_changed();
  } else if (const auto* refused = std::get_if<protocol::Refused>(&event.message)) {
    for (auto& [name, planner] : planners_) planner.on(*refused);
  } else {
    c_.log(Log::Level::warn, "message.foreign", {{"type", std::to_string(event.message.index())}});
  }
}

void Core::on(const Prepared& event) {
  for (auto& [name, planner] : planners_) planner.on(event);
}

void Core::on(const PrepareFailed& event) {
  for (auto& [name, planner] : planners_) planner.on(event);
}

void Core::on(const Progress& event) {
  for (auto& [name, planner] : planners_) planner.on(event);
}

void Core::on(const Tick& /*event*/) {
  if (is_connected_ && c_.now - last_hello_ >= tuning::kHelloInterval) say_hello();
}

// Earlier messages may be lost, and the snapshot is out of date.
void Core::begin_session() {
  c_.settled_at = c_.now + c_.config.settle;
  c_.hub.reset();
  placer_.on_new_session();
  for (auto& [name, planner] : planners_) planner.on_new_session();
  say_hello();
}

void Core::say_hello() {
  last_hello_ = c_.now;
  c_.hub.accept_any_version();
  c_.publish(protocol::ServiceHello{c_.config.id + "@" + std::to_string(c_.config.incarnation)});
}

void Core::reconcile() {
  c_.forget_removed_plans();
  std::erase_if(planners_, [this](const auto& entry) {
    return !c_.hub.has_model(entry.first) && !entry.second.is_preparing();
  });
  for (const protocol::ModelRecord& model : c_.hub.snapshot().models)
    planners_.try_emplace(model.name, c_, model.name);
  for (auto& [name, planner] : planners_) planner.reconcile();
  start_preparation();
  for (auto& [name, planner] : planners_) planner.report_phase();
  placer_.reconcile();
}

// One model is prepared at a time. Those that cannot serve come first.
void Core::start_preparation() {
  for (auto& [name, planner] : planners_) {
    // Preparing a large model takes minutes, so a stream does not wait for an outdated plan.
    if (planner.prepares_for_former_load())
      return planner.prepare(ModelPlanner::Reason::load, ++last_work_);
    if (planner.is_preparing()) return;
  }
  for (auto& [name, planner] : planners_) {
    const auto reason = planner.reason_to_plan();
    if (reason && c_.has_settled()) return planner.prepare(*reason, ++last_work_);
  }
  // A plan for the few workers that are upgraded would soon be replaced again.
  if (c_.hub.has_refused_workers()) return;
  for (auto& [name, planner] : planners_) {
    if (const auto reason = planner.reason_to_replan())
      return planner.prepare(*reason, ++last_work_);
  }
}

}  // namespace hyps::manager
