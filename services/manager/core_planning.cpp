// The part of the manager's core that has models planned, and replanned when the cluster changes.
#include <algorithm>
#include <utility>

#include "services/manager/core.hpp"

namespace hyps::manager {

using protocol::ModelRecord;

namespace {

constexpr Milliseconds kRetry{10'000};
constexpr const char* kFailed = "failed";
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

}  // namespace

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
  return !model.plan.empty() && hub_.is_damaged(model.plan);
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
                                     hub_.capabilities()});
}

// ---- following the devices --------------------------------------------------------------------

std::string Core::objective_of(const ModelRecord& model) const {
  const std::string wanted = model.wanted_objective.empty() ? "latency" : model.wanted_objective;
  const bool follows_load = wanted == "latency" && !model.options.fixed_objective &&
                            model.wanted_plan_json.empty() && model.wanted_replication.empty();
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

void Core::improve(const ModelRecord& model) {
  const bool may_move = !hub_.has_successor(model.name) && !model.routes.empty() &&
                        (model.wanted_plan_json.empty() || model.options.has_constraints()) &&
                        hub_.capabilities().has(protocol::capability::kLiveReplanning);
  if (preparing_ || !may_move) return;
  std::vector<WorkerId> used;
  for (const protocol::Route& route : model.routes) used.push_back(route.worker);
  const auto devices = hub_.devices_with(model.name);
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
                                     hub_.capabilities()});
}

void Core::tell_improvements() {
  for (auto at = improvements_.begin(); at != improvements_.end();) {
    Outcome& outcome = at->second;
    const std::string& plan = std::get<protocol::SetPlan>(*outcome.message).plan_json;
    const ModelRecord* model = nullptr;
    bool is_over = outcome.sends > kMaxSends;
    if (is_over) considered_[at->first].retry_at = now_.steady + kCalmsBeforeRetry * config_.calm;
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

}  // namespace hyps::manager
