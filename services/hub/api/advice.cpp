#include "services/hub/api/advice.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/vision/answer/outdated.hpp"
#include "services/hub/api/status.hpp"
#include "services/hub/verification/steps.hpp"
#include "services/hub/workers/refused_peers.hpp"

namespace hyps::hub {
namespace {

// Returns an empty string if the worker holds a partition.
std::string why_unused(const State& s, const Worker& worker) {
  const auto is_for_checks = [&](const protocol::AssignedPartition& part) {
    return s.checks.is_held(worker.info.id, {part.plan, part.partition});
  };
  if (!abilities_of(worker).holds_partitions || !worker.assigned ||
      !std::ranges::all_of(worker.assigned->partitions, is_for_checks))
    return {};
  if (worker.draining) return "drained. Run `hyps drain --undo WORKER` to use one again.";
  if (s.workers.is_quarantined(worker.info.id)) {
    return "quarantined for wrong results. See `hyps get votes`.";
  }
  if (!failure_of(s, worker.info.id).empty())
    return "failing. `hyps get workers` says why. Repair and restart them.";
  if (!worker.info.safe_zone) {
    return "outside the safe zone. If you trust a device with images, join it again with "
           "a token from `sudo hyps token create`, or use "
           "`deploy/cluster.sh up --safe HOST`.";
  }
  const bool could_help = std::any_of(s.plans.begin(), s.plans.end(), [&](const auto& plan) {
    return std::ranges::any_of(plan.second.declared(), [&](const auto& part) {
      return partition::has_layers(part.kind) && may_run(worker, part);
    });
  });
  if (!could_help)
    return "no partition fits. Raise the worker's `memory` (WORKER_MEMORY with compose), or "
           "upgrade it.";
  return "not needed by the current plans. By default, a backlog of images brings more workers in; "
         "`hyps deploy --objective throughput` does so immediately.";
}

void add_broker_advice(const BrokerHealth& broker, std::vector<std::string>& advice) {
  if (broker.has_plugin && !broker.keeps_sessions) {
    advice.emplace_back(
        "Waiting images and the subscribers' sessions are not kept when the broker restarts, "
        "because it cannot write to a lasting folder. Give its container a volume at "
        "/var/lib/hyps/broker, or free some "
        "disk space; see docs/upgrade.md.");
  }
  if (broker.messages_dropped > 0) {
    advice.push_back(
        fmt::format("The broker has dropped {} messages since it started, because a client's queue "
                    "was full. {}",
                    broker.messages_dropped,
                    broker.has_plugin ? "A subscriber may be too slow."
                                      : "Images or results may be missing; see docs/promises.md."));
  }
  if (!broker.overtaken.empty()) {
    advice.push_back(fmt::format(
        "The oldest results for {} absent or slow subscriber(s), such as '{}', have been deleted. "
        "To end a session that you no longer need, subscribe once with its ID and a clean session.",
        broker.overtaken.size(), broker.overtaken.front().substr(0, 64)));
  }
}

}  // namespace

std::vector<std::string> advice_of(const State& s) {
  std::map<std::string, int> unused;
  if (std::any_of(s.models.begin(), s.models.end(),
                  [](const auto& model) { return model.second.state == ModelState::ready; })) {
    for (const auto& [id, worker] : s.workers) ++unused[why_unused(s, worker)];
  }
  std::vector<std::string> advice = refused_clients(s);
  for (const auto& [reason, count] : unused) {
    if (reason.empty()) continue;
    advice.push_back(fmt::format("{} worker{} unused: {}", count, count == 1 ? "" : "s", reason));
  }
  for (const auto& [name, model] : s.models) {
    if (const PlanState* plan = s.plans.find(model.plan))
      std::ranges::move(unvoted_step_warnings(*plan), std::back_inserter(advice));
    const protocol::ModelSpec& spec = model.spec;
    std::string outdated =
        answer::redeployment_advice(name.text, spec.reading, spec.guesses, spec.fast);
    if (!outdated.empty() && !spec.any_zone) advice.push_back(std::move(outdated));
  }
  for (const auto& [name, accelerator] : s.accelerators) {
    if (const std::string& text = accelerator.report.advice;
        accelerator.is_serving() && !text.empty())
      advice.push_back(fmt::format("The accelerator {} serves, but {}.", name.text, text));
  }
  if (!s.session.advice.empty()) advice.push_back(s.session.advice);
  add_broker_advice(s.broker, advice);
  if (const double bytes = s.io.disk_usage().bytes_per_day(); s.io.disk_usage().wears_card()) {
    advice.push_back(
        fmt::format("The hub has written heavily for over an hour, now at {:.0f} GB per day. If "
                    "that continues, it can wear out an SD card within a year. Deploy "
                    "camera models with `--durability none`, or keep the store on an SSD.",
                    bytes / 1e9));
  }
  if (!s.violations.empty()) {
    advice.push_back(
        fmt::format("The hub has restarted after an internal error with job {} ({}). Please report "
                    "this with the "
                    "hub's log.",
                    s.violations.back().job.text, s.violations.back().what()));
  }
  return advice;
}

}  // namespace hyps::hub
