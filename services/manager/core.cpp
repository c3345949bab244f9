#include "services/manager/core.hpp"

#include <algorithm>
#include <utility>

#include "common/cluster/protocol/split_streams.hpp"
#include "common/cluster/protocol/steps.hpp"
#include "common/plan/partition/regions.hpp"
#include "common/plan/partition/shortcuts.hpp"

namespace hyps::manager {

using protocol::ModelRecord;

namespace {

constexpr Milliseconds kHello{10'000};
constexpr Milliseconds kRetry{10'000};
constexpr int kMaxSends = 5;
constexpr int kCalmsBeforeRetry = 32;
constexpr const char* kNobody = "no worker is online";

// Those a plan may be made for.
std::vector<planning::Device> trusted(std::vector<planning::Device> devices) {
  std::erase_if(devices, [](const planning::Device& device) { return device.quarantined; });
  return devices;
}

// Known images and their answers are the hub's alone.
std::vector<protocol::FileRef> files_to_plan(std::vector<protocol::FileRef> files) {
  std::erase_if(files, [](const auto& file) { return file.name.starts_with("known-"); });
  return files;
}

std::string fingerprint(const std::vector<planning::Device>& devices) {
  std::string text;
  for (const planning::Device& device : devices) {
    text += device.id.text + " " + std::to_string(device.memory_bytes) +
            (device.safe_zone ? " safe" : " open") + (device.features.picture ? "" : " basic") +
            (device.quarantined ? " quarantined;" : ";");
  }
  return text;
}

std::vector<protocol::Route> sorted(std::vector<protocol::Route> routes) {
  // Among the routes of one partition the order means something: the first is asked first.
  std::stable_sort(routes.begin(), routes.end(),
                   [](const auto& a, const auto& b) { return a.partition < b.partition; });
  return routes;
}

bool same_routes(const std::vector<protocol::Route>& a, const std::vector<protocol::Route>& b) {
  return sorted(a) == sorted(b);
}

bool is_voted(const protocol::ModelRecord& model) {
  const auto replication = partition::replication_from_json(model.wanted_replication);
  return replication && replication->votes();
}

// Unlike decoders may differ on a damaged file, which only a separate vote on ingest excuses.
// Spot checks also need the decoded image, because their reference may be from another decoder.
protocol::Capabilities usable_capabilities(const HubView& hub, const protocol::ModelRecord& model) {
  std::set<std::string_view> decoders;
  for (const protocol::WorkerState& worker : hub.snapshot().workers) {
    if (worker.online && worker.info.safe_zone)
      decoders.insert(protocol::decoders_of(worker.info.arithmetic));
  }
  protocol::Capabilities usable = hub.capabilities();
  const auto is_reference = [](const auto& file) { return file.name.starts_with("known-"); };
  if ((decoders.size() > 1 && is_voted(model)) || std::ranges::any_of(model.files, is_reference))
    std::erase(usable.names, protocol::capability::kSplitStreams);
  return usable;
}

// An older hub would let every copy vote.
bool copies_votes(const HubView& hub) {
  return hub.capabilities().has(protocol::capability::kSplitStreams);
}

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
  for (auto& [model, stall] : stalls_) stall.due.reset();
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
  std::erase_if(stalls_, [&](const auto& entry) { return !plans.contains(entry.second.plan); });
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

// ---- preparing --------------------------------------------------------------------------------

void Core::on(const Prepared& event) {
  if (!preparing_ || preparing_->work != event.work) return;
  log(Log::Level::info, "model.planned", {{"model", preparing_->model.text}});
  Outcome outcome;
  outcome.message =
      protocol::SetPlan{preparing_->model, preparing_->basis.files, event.plan_json, event.bundles};
  keep_outcome(std::move(outcome));
}

void Core::on(const PrepareFailed& event) {
  if (!preparing_ || preparing_->work != event.work) return;
  if (preparing_->improves) {
    if (event.cause == PrepareFailed::Cause::passing) {
      considered_[preparing_->model].retry_at = now_.steady + kCalmsBeforeRetry * config_.calm;
      if (const auto stall = stalls_.find(preparing_->model); stall != stalls_.end()) {
        stall->second = {stall->second.plan, now_.steady + kRetry};
      }
    }
    log(Log::Level::info, "model.kept",
        {{"model", preparing_->model.text}, {"why", event.message}});
    improvement_.looked(preparing_->model, preparing_->devices, now_.steady);
    return preparing_.reset();
  }
  log(Log::Level::warn, "model.unplanned",
      {{"model", preparing_->model.text}, {"error", event.message}});
  Outcome outcome;
  // A model that was planned once has done nothing wrong when its bundles cannot be made again.
  outcome.final = event.cause == PrepareFailed::Cause::model && !preparing_->repair;
  if (!preparing_->repair) {
    const bool of_workers = event.cause == PrepareFailed::Cause::workers;
    outcome.message =
        protocol::ModelFailed{preparing_->model, preparing_->basis.files, outcome.final,
                              (of_workers ? protocol::kFitsNowhere : "") + event.message};
  }
  if (event.cause == PrepareFailed::Cause::passing || preparing_->repair) {
    outcome.retry_at = now_.steady + kRetry;
  }
  keep_outcome(std::move(outcome));
}

void Core::keep_outcome(Outcome outcome) {
  outcome.basis = preparing_->basis;
  outcome.devices = fingerprint(preparing_->devices);
  if (preparing_->improves) {
    improvement_.looked(preparing_->model, preparing_->devices, now_.steady);
  } else if (outcome.final && !preparing_->repair) {
    improvement_.planned(preparing_->model, preparing_->devices, now_.steady);
  }
  (preparing_->improves ? improvements_ : outcomes_)[preparing_->model] = std::move(outcome);
  preparing_.reset();
}

Core::Basis Core::basis_of(const ModelRecord& model) const {
  if (wants_repair(model)) return {model.files, model.plan_json, {}, {}};
  return {model.files, model.wanted_plan_json, model.wanted_replication, model.wanted_objective};
}

bool Core::wants_repair(const ModelRecord& model) const {
  return !model.plan.empty() && hub_.is_damaged(model.plan);
}

bool Core::wants_preparation(const ModelRecord& model) const {
  return (model.plan.empty() && model.state != protocol::ModelState::failed) || wants_repair(model);
}

// True when nothing needs to be prepared now: it was, or it cannot be yet.
bool Core::has_answer(const ModelRecord& model) {
  const auto found = outcomes_.find(model.name);
  if (found == outcomes_.end()) return false;
  Outcome& outcome = found->second;
  const bool same = outcome.basis == basis_of(model);
  const bool others =
      !outcome.final && outcome.devices != fingerprint(hub_.devices_with(model.name));
  const bool due = outcome.retry_at && now_.steady >= *outcome.retry_at;
  // The hub takes the plan no more: its files were dropped there. All over again.
  const bool in_vain = outcome.sends > kMaxSends;
  if (!same || others || due || in_vain) {
    outcomes_.erase(found);
    return false;
  }
  tell(model, outcome);
  return true;
}

void Core::tell(const ModelRecord& model, Outcome& outcome) {
  if (!outcome.message) return;
  if (outcome.sent && now_.steady - *outcome.sent < kResend) return;
  const auto* failed = std::get_if<protocol::ModelFailed>(&*outcome.message);
  const bool shown = failed != nullptr && !failed->permanent && model.problem == failed->problem;
  if (shown) return;
  outcome.sent = now_.steady;
  ++outcome.sends;
  publish(*outcome.message);
}

void Core::prepare(const ModelRecord& model) {
  if (has_answer(model)) return;
  const bool repair = wants_repair(model);
  if (!repair && trusted(hub_.devices()).empty()) {
    Outcome outcome;
    outcome.basis = basis_of(model);
    outcome.final = false;
    outcome.message = protocol::ModelFailed{model.name, model.files, false, kNobody};
    tell(model, outcomes_[model.name] = std::move(outcome));
    return;
  }
  if (preparing_ || now_.steady < settled_at_) return;
  const Basis basis = basis_of(model);
  if (!repair) considered_[model.name] = {objective_of(model)};
  const auto devices = hub_.devices_with(model.name);
  preparing_ = Preparing{++last_work_, model.name, basis, devices, repair};
  log(Log::Level::info, repair ? "model.repairing" : "model.preparing",
      {{"model", model.name.text}});
  effects_.emplace_back(PrepareModel{last_work_,
                                     model.name,
                                     files_to_plan(model.files),
                                     basis.wanted_plan_json,
                                     basis.wanted_replication,
                                     objective_of(model),
                                     trusted(devices),
                                     repair,
                                     {},
                                     repair ? model.bundles : std::vector<protocol::BundleRef>(),
                                     model.options,
                                     usable_capabilities(hub_, model)});
}

// ---- following the devices --------------------------------------------------------------------

std::string Core::objective_of(const ModelRecord& model) const {
  const std::string wanted = model.wanted_objective.empty() ? "latency" : model.wanted_objective;
  const bool may_be_copied =
      model.wanted_replication.empty() || (is_voted(model) && copies_votes(hub_));
  const bool follows_load = wanted == "latency" && !model.options.fixed_objective &&
                            model.wanted_plan_json.empty() && may_be_copied;
  return follows_load && hub_.is_streaming(model.name) ? "throughput" : wanted;
}

bool Core::load_calls_for_new_plan(const ModelRecord& model) {
  const partition::Plan* plan = plan_of(model);
  if (plan == nullptr || !hub_.reports_load() || hub_.devices().size() < 2 ||
      now_.steady < settled_at_)
    return false;
  const std::string objective = objective_of(model);
  Considered& last = considered_[model.name];
  // An uncut network needs only copies to serve a stream.
  if (objective == to_string(plan->objective) ||
      (objective == "throughput" && partition::is_fusable(*plan))) {
    // The other objective may return soon, because a hub that restarts forgets a stream.
    if (last.objective != objective) {
      last.retry_at = std::min(last.retry_at, now_.steady + kCalmsBeforeRetry * config_.calm);
    }
    return false;
  }
  return last.objective != objective || now_.steady >= last.retry_at;
}

bool Core::stall_calls_for_new_plan(const ModelRecord& model,
                                    const std::vector<planning::Device>& devices) {
  const partition::Plan* plan = plan_of(model);
  if (plan == nullptr) return false;
  Stall& stall = stalls_[model.name];
  if (stall.plan != model.plan) stall = {model.plan};
  if (!is_too_large(*plan,
                    devices_for(partition::has_picture(plan->partitions.front()), devices))) {
    stall.due.reset();
    return false;
  }
  // A worker that only restarts or reconnects is back before this time.
  if (!stall.due) stall.due = now_.steady + config_.settle;
  return now_.steady >= *stall.due && stall.tried != fingerprint(devices);
}

void Core::improve(const ModelRecord& model) {
  const bool may_move = !hub_.has_successor(model.name) && !model.routes.empty() &&
                        !model.options.has_regions() &&
                        (model.wanted_plan_json.empty() || model.options.has_constraints()) &&
                        hub_.capabilities().has(protocol::capability::kLiveReplanning);
  if (!may_move) return;
  const auto devices = hub_.devices_with(model.name);
  const bool is_stalled = stall_calls_for_new_plan(model, devices);
  // Preparing a large model takes minutes, so a stream does not wait for a plan for single images.
  const bool is_outdated = preparing_ && preparing_->improves && preparing_->model == model.name &&
                           considered_[model.name].objective != objective_of(model) &&
                           load_calls_for_new_plan(model);
  if (preparing_ && !is_outdated) return;
  std::vector<WorkerId> used;
  for (const protocol::Route& route : model.routes) used.push_back(route.worker);
  if (!improvement_.is_due(model.name, devices, used, now_.steady) && !is_stalled &&
      !load_calls_for_new_plan(model)) {
    return;
  }
  if (is_stalled) stalls_.at(model.name).tried = fingerprint(devices);
  considered_[model.name] = {objective_of(model)};
  preparing_ = Preparing{++last_work_, model.name, basis_of(model), devices, false, true};
  log(Log::Level::info, "model.reconsidered", {{"model", model.name.text}});
  effects_.emplace_back(PrepareModel{last_work_,
                                     model.name,
                                     files_to_plan(model.files),
                                     "",
                                     model.wanted_replication,
                                     objective_of(model),
                                     trusted(devices),
                                     false,
                                     {model.plan_json, model.routes},
                                     model.bundles,
                                     model.options,
                                     usable_capabilities(hub_, model)});
}

void Core::tell_improvements() {
  for (auto at = improvements_.begin(); at != improvements_.end();) {
    Outcome& outcome = at->second;
    const std::string& plan = std::get<protocol::SetPlan>(*outcome.message).plan_json;
    const ModelRecord* model = nullptr;
    bool is_over = outcome.sends > kMaxSends;
    if (is_over) {
      considered_[at->first].retry_at = now_.steady + kCalmsBeforeRetry * config_.calm;
      stalls_.erase(at->first);
    }
    for (const ModelRecord& record : hub_.snapshot().models) {
      if (record.name != at->first) continue;
      is_over = is_over || record.plan_json == plan || basis_of(record) != outcome.basis;
      model = &record;
    }
    if (is_over || model == nullptr) {
      at = improvements_.erase(at);
    } else {
      tell(*model, outcome);
      ++at;
    }
  }
}

// ---- placing ----------------------------------------------------------------------------------

const partition::Plan* Core::plan_of(const ModelRecord& model) {
  const auto known = plans_.find(model.plan);
  if (known != plans_.end()) return &known->second;
  auto plan = partition::plan_from_json(model.plan_json);
  if (!plan) {
    log(Log::Level::warn, "plan.unreadable",
        {{"model", model.name.text}, {"error", plan.error().message}});
    return nullptr;
  }
  if (model.options.any_zone) {
    for (partition::Partition& part : plan->partitions) part.safe_zone = false;
  }
  return &plans_.emplace(model.plan, std::move(*plan)).first->second;
}

Routing Core::current_routing(const ModelRecord& model) const {
  const auto sent = sent_routes_.find(model.plan);
  if (sent == sent_routes_.end()) return {model.routes, model.problem};
  const Routing& routing = sent->second.routing;
  const bool overdue = now_.steady - sent->second.at >= kResend;
  const bool arrived =
      same_routes(routing.routes, model.routes) && routing.problem == model.problem;
  if (overdue && !arrived) return {model.routes, model.problem};
  return routing;
}

void Core::place_all() {
  std::vector<std::pair<const ModelRecord*, const partition::Plan*>> planned;
  Usage total;
  std::map<ModelName, Usage> by_name;  // A model and its successor share a name.
  const auto count = [&](const ModelRecord& model, const partition::Plan& plan, int times) {
    const Usage usage = usage_of(model, plan);
    total.add(usage, times);
    by_name[model.name].add(usage, times);
  };
  for (const ModelRecord& model : hub_.snapshot().models) {
    const partition::Plan* plan = model.plan.empty() ? nullptr : plan_of(model);
    if (plan == nullptr) continue;
    planned.emplace_back(&model, plan);
    count(model, *plan, 1);
  }
  for (const auto& [model, plan] : planned) {
    Usage others = total;
    others.add(by_name[model->name], -1);
    count(*model, *plan, -1);
    place(*model, *plan, others);
    count(*model, *plan, 1);
  }
  // The same workers and plans would have the same places; but what was said of them may be lost.
  placing_due_.reset();
  for (const auto& [plan, sent] : sent_routes_) {
    const Milliseconds again = sent.at + kResend;
    const bool is_next = !placing_due_ || again < *placing_due_;
    if (again > now_.steady && is_next) placing_due_ = again;
  }
}

std::vector<PartitionName> Core::late_of(const ModelRecord& model) const {
  std::vector<PartitionName> late;
  for (const protocol::LatePartition& which : hub_.snapshot().late) {
    if (which.plan == model.plan) late.push_back(which.partition);
  }
  return late;
}

Epoch Core::epoch_after(const Routing& routing) const {
  Epoch last = max_epoch_;
  for (const protocol::Route& changed : routing.routes) last = std::max(last, changed.epoch);
  return last + 1;
}

void Core::Usage::add(const Usage& other, int times) {
  for (const auto priority : {&Usage::essential, &Usage::with_helpers, &Usage::with_copies}) {
    for (const auto& [worker, bytes] : other.*priority) (this->*priority)[worker] += times * bytes;
  }
}

Core::Usage Core::usage_of(const ModelRecord& model, const partition::Plan& plan) const {
  const auto routes = current_routing(model).routes;
  return {held_by(plan, essential_routes(plan, routes, {}), hub_.devices()),
          held_by(plan, essential_routes(plan, routes, late_of(model)), hub_.devices()),
          held_by(plan, routes, hub_.devices())};
}

void Core::place(const ModelRecord& model, partition::Plan plan, const Usage& others) {
  for (partition::Partition& part : plan.partitions) {
    if (!partition::has_layers(part.kind)) part.replication = partition::step_replication(plan);
  }
  const Routing current = current_routing(model);
  auto devices =
      devices_for(partition::has_picture(plan.partitions.front()), hub_.devices_with(model.name));
  if (partition::has_regions(plan) || partition::network_decodes(plan)) {
    for (auto& device : devices) device.safe_zone = device.safe_zone && device.features.regions;
  }
  Routing wanted = route(plan, current.routes, devices, others.essential, max_epoch_ + 1);
  const Held& held = others.with_copies;
  const bool is_uncut = partition::is_fusable(plan);
  const bool is_for_stream = plan.objective == partition::Objective::throughput ||
                             (is_uncut && objective_of(model) == "throughput");
  const bool has_copies = is_for_stream && !model.options.has_constraints() &&
                          (partition::first_voted(plan) == nullptr || copies_votes(hub_)) &&
                          (model.wanted_plan_json.empty() || model.options.copies || is_uncut);
  // A backlog always waits at a pipeline's first stage, whose helpers would displace later copies.
  if (has_copies && !is_uncut)
    add_copies(plan, current.routes, devices, held, epoch_after(wanted), wanted);
  const std::vector<PartitionName> late = late_of(model);
  // The most urgent request in the cluster may displace the helpers of other models.
  const std::size_t urgent =
      !late.empty() && hub_.snapshot().late.front().plan == model.plan ? 1 : 0;
  add_helpers(plan, std::span(late).first(urgent), current.routes, devices, others.essential,
              epoch_after(wanted), wanted);
  add_helpers(plan, std::span(late).subspan(urgent), current.routes, devices, others.with_helpers,
              epoch_after(wanted), wanted);
  if (has_copies && is_uncut)
    add_copies(plan, current.routes, devices, held, epoch_after(wanted), wanted);

  for (const protocol::SourceWorker& own : hub_.source_workers()) {
    if (own.plan != model.plan) continue;
    add_whole_layers(plan, own.worker, current.routes, devices, held, epoch_after(wanted), wanted);
  }
  for (const planning::Device& device : devices) {
    if (!partition::has_regions(plan)) break;
    add_whole_layers(plan, device.id, current.routes, devices, held, epoch_after(wanted), wanted);
  }
  complete_fused(plan, current.routes, devices, epoch_after(wanted), wanted);
  if (same_routes(wanted.routes, current.routes) && wanted.problem == current.problem) return;
  max_epoch_ = epoch_after(wanted) - 1;
  log(wanted.problem.empty() ? Log::Level::info : Log::Level::warn, "model.placed",
      {{"model", model.name.text},
       {"partitions", std::to_string(wanted.routes.size())},
       {"problem", wanted.problem}});
  publish(protocol::SetRoutes{model.plan, wanted.routes, wanted.problem});
  sent_routes_[model.plan] = {std::move(wanted), now_.steady};
}

}  // namespace hyps::manager
