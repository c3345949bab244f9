#include "services/manager/core.hpp"

#include <algorithm>
#include <set>
#include <utility>

namespace hyps::manager {

using protocol::ModelRecord;

namespace {

constexpr Milliseconds kHello{10'000};
constexpr Milliseconds kRetry{10'000};
constexpr const char* kFailed = "failed";
constexpr int kMaxSends = 5;
constexpr int kCalmsBeforeRetry = 32;
constexpr const char* kNobody = "no worker is online";

std::vector<planning::Device> devices_of(const protocol::Snapshot& snapshot,
                                         const std::vector<protocol::WorkerPace>& paces,
                                         const std::vector<protocol::WorkerCondition>& conditions) {
  std::vector<planning::Device> devices;
  for (const protocol::WorkerState& worker : snapshot.workers) {
    if (!worker.online) continue;
    devices.push_back({.id = worker.info.id,
                       .memory_bytes = static_cast<std::int64_t>(worker.info.memory_bytes),
                       .cores = static_cast<int>(worker.info.cores),
                       .safe_zone = worker.info.safe_zone,
                       .is_of_0_1_0 = protocol::is_of_0_1_0(worker.info),
                       .quarantined = worker.quarantined});
  }
  std::map<WorkerId, planning::Device*> by_id;
  for (planning::Device& device : devices) by_id.emplace(device.id, &device);
  for (const auto& [id, pace] : paces) {
    const auto found = by_id.find(id);
    if (found == by_id.end()) continue;
    planning::Device& device = *found->second;
    device.gflops = pace.gflops * pace.cores;
    device.machine = pace.machine;
    if (pace.machine_cores > 0) device.part_of_machine = pace.cores / pace.machine_cores;
  }
  for (const auto& [id, condition] : conditions) {
    const auto found = by_id.find(id);
    if (found == by_id.end()) continue;
    planning::Device& device = *found->second;
    device.slowdown = condition.slowdown;
    device.sending_rate = static_cast<double>(condition.sending_rate);
    device.arriving_rate = static_cast<double>(condition.arriving_rate);
    device.round_trip_s = condition.round_trip_s;
  }
  return devices;
}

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
            (device.safe_zone ? " safe" : " open") + (device.is_of_0_1_0 ? " 0.1.0" : "") +
            (device.quarantined ? " quarantined;" : ";");
  }
  return text;
}

}  // namespace

Effects Core::step(const Event& event, Now now) {
  now_ = now;
  effects_.clear();
  std::visit([this](const auto& e) { on(e); }, event);
  if (connected_ && snapshot_) reconcile();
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
  snapshot_.reset();
  hub_ = {};
  report_.reset();
  sent_routes_.clear();
  for (auto& [model, outcome] : outcomes_) outcome.sent.reset();
  say_hello();
}

void Core::say_hello() {
  last_hello_ = now_.steady;
  any_version_ = true;
  publish(protocol::ManagerHello{config_.id});
}

void Core::on(const Tick&) {
  if (connected_ && now_.steady - last_hello_ >= kHello) say_hello();
}

void Core::on(const Received& event) {
  protocol::learn_capabilities(event.message, hub_);
  if (const auto* snapshot = std::get_if<protocol::Snapshot>(&event.message)) {
    on_snapshot(*snapshot);
  } else if (const auto* report = std::get_if<protocol::HubReport>(&event.message)) {
    report_ = *report;
  } else if (const auto* damaged = std::get_if<protocol::Damaged>(&event.message)) {
    damaged_ = {damaged->plans.begin(), damaged->plans.end()};
  } else if (const auto* paces = std::get_if<protocol::Paces>(&event.message)) {
    paces_ = paces->workers;
  } else if (const auto* conditions = std::get_if<protocol::Conditions>(&event.message)) {
    conditions_ = conditions->workers;
  } else if (const auto* draining = std::get_if<protocol::Draining>(&event.message)) {
    draining_ = draining->workers;
  } else if (const auto* own = std::get_if<protocol::SourceWorkers>(&event.message)) {
    source_workers_ = own->workers;
    placing_due_ = now_.steady;
  } else if (const auto* sizes = std::get_if<protocol::PictureSizes>(&event.message)) {
    // A hub that has just come up knows none.
    for (const auto& [model, bytes] : sizes->models) picture_bytes_[model] = bytes;
  } else if (const auto* shown = std::get_if<protocol::ModelPaces>(&event.message)) {
    for (const auto& [model, worker, gflops] : shown->paces) model_gflops_[model][worker] = gflops;
  } else {
    log(Log::Level::warn, "message.foreign", {{"type", std::to_string(event.message.index())}});
  }
}

void Core::on_snapshot(const protocol::Snapshot& snapshot) {
  const bool older = snapshot_ && snapshot.version < snapshot_->version;
  if (older && !any_version_) return;
  // Without its report the snapshot is incomplete. The next hello brings both again.
  if (report_ &&
      (report_->version != snapshot.version || report_->models.size() != snapshot.models.size())) {
    return;
  }
  any_version_ = false;
  placing_due_ = now_.steady;
  snapshot_ = snapshot;
  streaming_.clear();
  for (std::size_t i = 0; i < snapshot.models.size(); ++i) {
    ModelRecord& model = snapshot_->models[i];
    model.options = protocol::options_from_markers(model.files);
    if (!report_) continue;
    if (auto options = protocol::decode_options(report_->models[i].options)) {
      model.options = std::move(*options);
    }
    if (report_->models[i].is_streaming) streaming_.insert(model.name);
  }
  devices_ = devices_of(snapshot, paces_, conditions_);
  std::erase_if(devices_, [&](const planning::Device& device) {
    return std::find(draining_.begin(), draining_.end(), device.id) != draining_.end();
  });
  for (const ModelRecord& model : snapshot.models) {
    for (const protocol::Route& route : model.routes) {
      max_epoch_ = std::max(max_epoch_, route.epoch);
    }
  }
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
  return !model.plan.empty() && damaged_.contains(model.plan);
}

bool Core::wants_preparation(const ModelRecord& model) const {
  return (model.plan.empty() && model.state != kFailed) || wants_repair(model);
}

// True when nothing needs to be prepared now: it was, or it cannot be yet.
bool Core::has_answer(const ModelRecord& model) {
  const auto found = outcomes_.find(model.name);
  if (found == outcomes_.end()) return false;
  Outcome& outcome = found->second;
  const bool same = outcome.basis == basis_of(model);
  const bool others = !outcome.final && outcome.devices != fingerprint(devices_);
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

std::vector<planning::Device> Core::devices_with(const ModelName& model) const {
  std::vector<planning::Device> devices = devices_;
  if (const auto told = picture_bytes_.find(model); told != picture_bytes_.end()) {
    for (auto& device : devices) device.picture_bytes = static_cast<double>(told->second);
  }
  if (report_) {
    const auto is_volatile = [&](const ModelRecord& record) {
      return record.name == model && !record.options.durable;
    };
    const double disk_rate =
        std::ranges::any_of(snapshot_->models, is_volatile) ? 0 : report_->disk_rate;
    for (auto& device : devices) device.hub = {report_->link_rate, disk_rate};
  }
  const auto shown = model_gflops_.find(model);
  if (shown != model_gflops_.end()) planning::take_model_speeds(shown->second, devices);
  return devices;
}

void Core::prepare(const ModelRecord& model) {
  if (has_answer(model)) return;
  const bool repair = wants_repair(model);
  if (!repair && trusted(devices_).empty()) {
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
  const auto devices = devices_with(model.name);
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
                                     hub_});
}

// ---- following the devices --------------------------------------------------------------------

std::string Core::objective_of(const ModelRecord& model) const {
  const std::string wanted = model.wanted_objective.empty() ? "latency" : model.wanted_objective;
  const bool follows_load = wanted == "latency" && !model.options.fixed_objective &&
                            model.wanted_plan_json.empty() && model.wanted_replication.empty();
  return follows_load && streaming_.contains(model.name) ? "throughput" : wanted;
}

bool Core::load_calls_for_new_plan(const ModelRecord& model) {
  const partition::Plan* plan = plan_of(model);
  if (plan == nullptr || !report_ || devices_.size() < 2 || now_.steady < settled_at_) return false;
  const std::string objective = objective_of(model);
  // An uncut network needs only copies to serve a stream.
  if (objective == to_string(plan->objective) ||
      (objective == "throughput" && partition::is_fusable(*plan))) {
    considered_[model.name] = {objective};
    return false;
  }
  const Considered& last = considered_[model.name];
  return last.objective != objective || now_.steady >= last.retry_at;
}

void Core::improve(const ModelRecord& model) {
  const auto records = std::count_if(snapshot_->models.begin(), snapshot_->models.end(),
                                     [&](const auto& other) { return other.name == model.name; });
  const bool may_move = records == 1 && !model.routes.empty() &&
                        (model.wanted_plan_json.empty() || model.options.has_constraints()) &&
                        hub_.has(protocol::capability::kLiveReplanning);
  if (preparing_ || !may_move) return;
  std::vector<WorkerId> used;
  for (const protocol::Route& route : model.routes) used.push_back(route.worker);
  const auto devices = devices_with(model.name);
  if (!improvement_.is_due(model.name, devices, used, now_.steady) &&
      !load_calls_for_new_plan(model)) {
    return;
  }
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
                                     {},
                                     model.options,
                                     hub_});
}

void Core::tell_improvements() {
  for (auto at = improvements_.begin(); at != improvements_.end();) {
    Outcome& outcome = at->second;
    const std::string& plan = std::get<protocol::SetPlan>(*outcome.message).plan_json;
    const ModelRecord* model = nullptr;
    bool is_over = outcome.sends > kMaxSends;
    if (is_over) considered_[at->first].retry_at = now_.steady + kCalmsBeforeRetry * config_.calm;
    for (const ModelRecord& record : snapshot_->models) {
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

void Core::reconcile() {
  forget_removed();
  improvement_.see(devices_, now_.steady);
  for (const ModelRecord& model : snapshot_->models) {
    if (wants_preparation(model)) prepare(model);
  }
  tell_improvements();
  for (const ModelRecord& model : snapshot_->models) improve(model);
  if (placing_due_ && now_.steady >= *placing_due_ && knows_all_workers()) place_all();
}

// Not so just after the hub came up: a worker it has not heard yet is probably there, and moving
// its partitions would lose what it has loaded. One whose last will has spoken needs no patience.
bool Core::knows_all_workers() const {
  if (now_.steady >= settled_at_) return true;
  const auto& workers = snapshot_->workers;
  return !workers.empty() && std::all_of(workers.begin(), workers.end(),
                                         [](const auto& worker) { return worker.known; });
}

void Core::forget_removed() {
  std::set<PlanId> plans;
  std::set<ModelName> names;
  std::set<ModelName> waiting;
  for (const ModelRecord& model : snapshot_->models) {
    names.insert(model.name);
    if (!model.plan.empty()) plans.insert(model.plan);
    if (wants_preparation(model)) waiting.insert(model.name);
  }
  std::erase_if(plans_, [&](const auto& entry) { return !plans.contains(entry.first); });
  std::erase_if(considered_, [&](const auto& entry) { return !names.contains(entry.first); });
  std::erase_if(sent_routes_, [&](const auto& entry) { return !plans.contains(entry.first); });
  std::erase_if(outcomes_, [&](const auto& entry) { return !waiting.contains(entry.first); });
  std::erase_if(picture_bytes_, [&](const auto& entry) { return !names.contains(entry.first); });
  std::erase_if(model_gflops_, [&](const auto& entry) { return !names.contains(entry.first); });
  improvement_.forget_but(names);
}

void Core::publish(protocol::Message message) {
  effects_.emplace_back(Publish{std::move(message)});
}

void Core::log(Log::Level level, std::string_view event, runtime::Fields fields) {
  effects_.emplace_back(Log{level, std::string(event), std::move(fields)});
}

}  // namespace hyps::manager
