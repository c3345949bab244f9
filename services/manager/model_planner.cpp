#include "services/manager/model_planner.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/digest.hpp"
#include "services/manager/routes.hpp"
#include "services/manager/tuning.hpp"

namespace hyps::manager {

using planning::Device;
using protocol::ModelRecord;
using protocol::ModelWait;
using Cause = PrepareFailed::Cause;
using Reason = ModelPlanner::Reason;

namespace {

bool replaces_plan(Reason reason) {
  return reason != Reason::deployment && reason != Reason::repair;
}

const char* name_of(Reason reason) {
  constexpr std::array kNames{"deployment", "repair", "stall", "load", "devices"};
  return kNames.at(static_cast<std::size_t>(reason));
}

struct PhaseRule {
  const char* activity;
  Milliseconds timeout;
  const char* advice;
};

const PhaseRule& rule_of(Progress::Phase phase) {
  static constexpr std::array<PhaseRule, 4> kRules{{
      {"waiting for an earlier build to end", tuning::kBuildTimeout, "restart the manager"},
      {"fetching the model's files", tuning::kTransferTimeout,
       "check the hub's disk and the network"},
      {"building the plan", tuning::kBuildTimeout,
       "check the manager's disk and memory, and restart it if this persists"},
      {"uploading the bundles", tuning::kTransferTimeout, "check the hub's disk and the network"},
  }};
  return kRules.at(static_cast<std::size_t>(phase));
}

std::vector<Device> trusted(std::vector<Device> devices) {
  std::erase_if(devices, [](const Device& device) { return device.quarantined; });
  return devices;
}

// Covers all that decides whether a plan is possible, and nothing that only affects its speed.
std::string describe(const std::vector<Device>& devices) {
  std::string text;
  for (const Device& device : devices) {
    text += device.id.text + " " + std::to_string(device.memory_bytes) +
            (device.safe_zone ? " safe" : " open") + (device.quarantined ? " quarantined;" : ";");
  }
  return text;
}

bool may_be_replanned(const HubView& hub, const ModelRecord& model) {
  return !hub.has_successor(model.name) && !model.routes.empty() && !model.spec.has_regions() &&
         (model.spec.plan_json.empty() || model.spec.has_constraints());
}

}  // namespace

const ModelRecord* ModelPlanner::record_for(Reason reason) const {
  for (const ModelRecord& model : c_.hub.snapshot().models) {
    if (model.name != name_) continue;
    if (reason == Reason::deployment) {
      if (model.plan.empty() && model.state != protocol::ModelState::failed) return &model;
    } else if (reason == Reason::repair) {
      if (c_.hub.is_damaged(model.plan)) return &model;
    } else if (may_be_replanned(c_.hub, model)) {
      return &model;
    }
  }
  return nullptr;
}

ModelPlanner::Source ModelPlanner::source_of(const ModelRecord& model) const {
  if (c_.hub.is_damaged(model.plan)) return {model.files, model.plan_json};
  return {model.files, model.spec.plan_json};
}

std::string ModelPlanner::describe_workers() const { return describe(c_.hub.devices_with(name_)); }

Milliseconds ModelPlanner::much_later() const {
  return c_.now + tuning::kRetryInCalms * c_.config.calm;
}

// ---- Following the snapshot ---------------------------------------------------------------------

void ModelPlanner::on_new_session() {
  stall_.due.reset();
  if (auto* offer = std::get_if<Offering>(&state_)) offer->sends.last.reset();
  if (auto* waiting = std::get_if<Waiting>(&state_)) waiting->sends.last.reset();
}

void ModelPlanner::reconcile() {
  changes_.watch(c_.hub.devices(), c_.now);
  if (auto* offer = std::get_if<Offering>(&state_)) continue_offering(*offer);
  if (auto* waiting = std::get_if<Waiting>(&state_)) continue_waiting(*waiting);
  if (reason_to_plan() == Reason::deployment && trusted(c_.hub.devices()).empty()) {
    continue_waiting(state_.emplace<Waiting>(Waiting{source_of(*record_for(Reason::deployment)),
                                                     ModelWait::workers, "no worker is online",
                                                     describe_workers()}));
  }
  watch_for_stall();
}

void ModelPlanner::continue_offering(Offering& offer) {
  const bool is_ignored =
      offer.sends.count > tuning::kMaxSends &&
      c_.online_since(offer.since) >= tuning::kMaxSends * tuning::kResendInterval;
  if (!is_ignored && is_wanted(offer)) return send(offer.message, offer.sends);
  if (is_ignored && is_wanted(offer)) {
    const std::string why = offer.refusal.empty() ? "the hub did not answer" : offer.refusal;
    c_.log(Log::Level::warn, "model.unplanned", {{"model", name_.text}, {"error", why}});
    note_failure(offer.reason, offer.source, why);
  }
  if (is_ignored && replaces_plan(offer.reason)) {
    objective_expires_at_ = much_later();
    stall_ = {};
  }
  state_ = Idle{};
}

bool ModelPlanner::is_wanted(const Offering& offer) const {
  const ModelRecord* model = record_for(offer.reason);
  if (model == nullptr || source_of(*model) != offer.source) return false;
  return !replaces_plan(offer.reason) ||
         model->plan_json != std::get<protocol::SetPlan>(offer.message).plan_json;
}

void ModelPlanner::continue_waiting(Waiting& waiting) {
  const ModelRecord* model = record_for(Reason::deployment);
  if (model == nullptr || source_of(*model) != waiting.source || c_.now >= waiting.retry_at ||
      describe_workers() != waiting.workers || waiting.sends.count > tuning::kMaxSends) {
    state_ = Idle{};
  } else if (std::exchange(report_.is_shown, false) || model->problem != waiting.problem) {
    send(protocol::ModelFailed{name_, model->files, waiting.waits_for, waiting.problem},
         waiting.sends);
  }
}

void ModelPlanner::send(const protocol::Message& message, Sends& sends) {
  if (sends.last && c_.now - *sends.last < tuning::kResendInterval) return;
  sends = {c_.now, sends.count + 1};
  c_.publish(message);
}

void ModelPlanner::watch_for_stall() {
  const ModelRecord* model = record_for(Reason::stall);
  const partition::Plan* plan = model == nullptr ? nullptr : c_.plan_of(*model);
  if (plan == nullptr) return;
  if (stall_.plan != model->plan) stall_ = {model->plan};
  if (!is_too_large(*plan, c_.policy_of(*model, *plan).restrict(c_.hub.devices_with(name_)))) {
    stall_.due.reset();
  } else if (!stall_.due) {
    stall_.due = c_.now + c_.config.settle;  // A worker that only restarts is back by then.
  }
}

// ---- Reporting ----------------------------------------------------------------------------------

void ModelPlanner::report_phase() {
  const ModelRecord* model = record_for(Reason::deployment);
  if (model == nullptr) {
    report_ = {};
    return;
  }
  if (report_.files != model->files) report_ = {model->files, c_.now + tuning::kReportInterval};
  if (c_.now < report_.due || std::holds_alternative<Waiting>(state_)) return;
  report_.due = c_.now + tuning::kReportInterval;
  report_.is_shown = true;
  const std::string failure =
      report_.failure.empty() ? "" : "; the previous attempt failed: " + report_.failure;
  c_.publish(
      protocol::ModelFailed{name_, model->files, ModelWait::plan, describe_phase() + failure});
}

std::string ModelPlanner::describe_phase() const {
  if (const auto* work = std::get_if<Preparing>(&state_)) {
    const Progress& progress = work->progress;
    return fmt::format(
        "the manager is {}{}", rule_of(progress.phase).activity,
        progress.total == 0 ? "" : fmt::format(" ({}%)", 100 * progress.done / progress.total));
  }
  if (const auto* offer = std::get_if<Offering>(&state_))
    return offer->refusal.empty() ? "the manager is waiting for the hub's answer" : offer->refusal;
  return c_.has_settled() ? "the manager is preparing another model"
                          : "the manager is waiting for the workers to register";
}

void ModelPlanner::note_failure(Reason reason, const Source& source, const std::string& message) {
  if (reason == Reason::deployment && source.files == report_.files) report_.failure = message;
}

// ---- Reasons ------------------------------------------------------------------------------------

std::optional<Reason> ModelPlanner::reason_to_plan() const {
  const bool is_idle = std::holds_alternative<Idle>(state_);
  if (is_idle && record_for(Reason::deployment) != nullptr) return Reason::deployment;
  // The plan that serves is repaired even while its successor waits.
  const bool may_repair =
      (is_idle || std::holds_alternative<Waiting>(state_)) && c_.now >= repair_at_;
  if (may_repair && record_for(Reason::repair) != nullptr) return Reason::repair;
  return std::nullopt;
}

std::optional<Reason> ModelPlanner::reason_to_replan() {
  const ModelRecord* model = record_for(Reason::devices);
  if (model == nullptr || !std::holds_alternative<Idle>(state_)) return std::nullopt;
  const auto devices = c_.hub.devices_with(name_);
  if (stall_.due && c_.now >= *stall_.due && stall_.tried != describe(devices))
    return Reason::stall;
  if (changes_.call_for_new_plan(devices, model->routes, c_.now)) return Reason::devices;
  if (load_calls_for_new_plan(*model)) return Reason::load;
  return std::nullopt;
}

bool ModelPlanner::load_calls_for_new_plan(const ModelRecord& model) {
  const partition::Plan* plan = c_.plan_of(model);
  if (plan == nullptr || c_.hub.devices().size() < 2 || !c_.has_settled()) return false;
  const std::string objective = c_.objective_of(model);
  // An uncut network needs only copies to serve a stream.
  const bool suits_load = objective == to_string(plan->objective) ||
                          (objective == "throughput" &&
                           c_.policy_of(model, *plan).shape == planning::Policy::Shape::uncut);
  if (!suits_load) return objective != objective_ || c_.now >= objective_expires_at_;
  refusals_ = 0;
  // The other objective may return soon, because a hub that restarts forgets a stream.
  if (objective != objective_)
    objective_expires_at_ = std::min(objective_expires_at_, much_later());
  return false;
}

bool ModelPlanner::prepares_for_former_load() {
  const auto* work = std::get_if<Preparing>(&state_);
  const ModelRecord* model = record_for(Reason::load);
  return work != nullptr && replaces_plan(work->reason) && model != nullptr &&
         c_.objective_of(*model) != objective_ && load_calls_for_new_plan(*model);
}

// ---- Preparing ----------------------------------------------------------------------------------

void ModelPlanner::prepare(Reason reason, WorkNumber work) {
  const ModelRecord& model = *record_for(reason);
  const Source source = source_of(model);
  const auto devices = c_.hub.devices_with(name_);
  PrepareModel order{.work = work,
                     .model = name_,
                     .files = model.files,
                     .wanted_plan_json = source.plan_json,
                     .wanted_objective = c_.objective_of(model),
                     .devices = trusted(devices),
                     .repairs = reason == Reason::repair,
                     .running = {},
                     .were = {},
                     .spec = model.spec,
                     .deployment = c_.deployment_of(model),
                     .expects_stream = reason != Reason::repair && c_.expects_stream(model)};
  std::erase_if(order.files, is_reference);
  if (reason != Reason::deployment) order.were = model.bundles;
  if (reason != Reason::repair) {
    objective_ = order.wanted_objective;
    objective_expires_at_ = Milliseconds::max();
  }
  if (reason == Reason::stall) stall_.tried = describe(devices);
  if (reason == Reason::deployment) former_stream_json_.clear();
  if (replaces_plan(reason)) {
    order.wanted_plan_json.clear();
    order.running = {model.plan_json, model.routes, devices.size() > planned_devices_};
    const partition::Plan* plan = c_.plan_of(model);
    if (plan != nullptr && plan->objective == partition::Objective::throughput) {
      former_stream_json_ = model.plan_json;
    } else {
      order.running.former_stream_json = former_stream_json_;
    }
    c_.log(Log::Level::info, "model.reconsidered",
           {{"model", name_.text}, {"reason", name_of(reason)}});
  } else {
    c_.log(Log::Level::info, order.repairs ? "model.repairing" : "model.preparing",
           {{"model", name_.text}});
  }
  state_ = Preparing{work, reason, source, devices, c_.now};
  c_.effects.emplace_back(std::move(order));
}

void ModelPlanner::on(const Prepared& event) {
  const auto* work = std::get_if<Preparing>(&state_);
  if (work == nullptr || work->work != event.work) return;
  c_.log(Log::Level::info, "model.planned", {{"model", name_.text}});
  if (work->reason != Reason::repair) planned_devices_ = work->devices.size();
  if (work->reason == Reason::deployment) {
    changes_.note_first_plan(work->devices, c_.now);
    if (objective_ == "latency")
      objective_expires_at_ = c_.now + tuning::kFirstStreamInCalms * c_.config.calm;
  }
  if (replaces_plan(work->reason)) changes_.note_evaluation(work->devices, c_.now);
  state_ = Offering{work->reason, work->source,
                    protocol::SetPlan{name_, work->source.files, event.plan_json, event.bundles},
                    c_.now};
}

void ModelPlanner::on(const PrepareFailed& event) {
  const auto* preparing = std::get_if<Preparing>(&state_);
  if (preparing == nullptr || preparing->work != event.work) return;
  const Preparing work = *preparing;
  state_ = Idle{};
  if (replaces_plan(work.reason)) return keep_plan(work, event);
  c_.log(Log::Level::warn, "model.unplanned", {{"model", name_.text}, {"error", event.message}});
  const Milliseconds soon = c_.now + tuning::kRetryInterval;
  if (work.reason == Reason::repair) {
    repair_at_ = soon;  // The model was planned once, so it is not at fault.
  } else if (event.cause == Cause::model) {
    state_ = Offering{
        work.reason, work.source,
        protocol::ModelFailed{name_, work.source.files, ModelWait::nothing, event.message}, c_.now};
  } else if (event.cause == Cause::workers) {
    state_ = Waiting{work.source, ModelWait::larger_workers, "it fits nowhere: " + event.message,
                     describe(work.devices)};
  } else {
    note_failure(work.reason, work.source, event.message);
    state_ = Waiting{work.source, ModelWait::workers, event.message, describe(work.devices), soon};
  }
}

void ModelPlanner::on(const Progress& event) {
  auto* work = std::get_if<Preparing>(&state_);
  if (work == nullptr || work->work != event.work) return;
  if (event.phase != work->progress.phase || event.done != work->progress.done)
    work->progress_at = c_.now;
  work->progress = event;
  const PhaseRule& rule = rule_of(event.phase);
  if (c_.online_since(work->progress_at) < rule.timeout) return;
  c_.effects.emplace_back(CancelPreparation{});
  on(PrepareFailed{event.work, Cause::passing,
                   fmt::format("the manager made no progress for {} s while {}; {}",
                               rule.timeout.count() / 1000, rule.activity, rule.advice)});
}

// The offer is still repeated, because the cause may be transient.
void ModelPlanner::on(const protocol::Refused& refused) {
  auto* offer = std::get_if<Offering>(&state_);
  const auto* set = offer == nullptr ? nullptr : std::get_if<protocol::SetPlan>(&offer->message);
  if (set != nullptr && refused.file == digest_of(set->plan_json))
    offer->refusal = "the hub refused the plan: " + refused.message;
}

void ModelPlanner::keep_plan(const Preparing& work, const PrepareFailed& event) {
  c_.log(Log::Level::info, "model.kept", {{"model", name_.text}, {"why", event.message}});
  changes_.note_evaluation(work.devices, c_.now);
  if (event.cause == Cause::passing) {
    objective_expires_at_ = much_later();
    stall_ = {stall_.plan, c_.now + tuning::kRetryInterval};
  } else if (objective_ == "throughput" && refusals_++ < tuning::kSecondOpinions) {
    objective_expires_at_ = changes_.end_of_pause();
  }
}

}  // namespace hyps::manager
