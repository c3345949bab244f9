#include "services/hub/scheduler/frames.hpp"

#include <algorithm>
#include <cmath>

#include "services/hub/scheduler/capacity.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {
namespace {

// Drops the worker that probably shares the hub's CPU. Trying it again would delay the hub, and
// with it all other workers, so its time is remembered for longer.
void spare_late_hub(const State& s, const PlanState& plan, std::vector<Candidate>& candidates) {
  if (!s.frame_load.is_hub_late(s.now.steady) || candidates.size() < 2) return;
  const auto remembered_ms = [&](const Candidate& c) {
    return plan.costs.compute_ms(*plan.fused, s.workers.at(c.route->worker).device, s.now.steady,
                                 tuning::kRetryForLateHub);
  };
  std::ranges::sort(candidates, {}, remembered_ms);
  const double median_ms = remembered_ms(candidates[(candidates.size() - 1) / 2]);
  if (remembered_ms(candidates.back()) > tuning::kSlowdownForLateHub * median_ms)
    candidates.pop_back();
}

// The workers that are worth giving camera frames.
std::vector<Candidate> camera_workers(const State& s, const PlanState& plan,
                                      bool may_use_accelerators = true) {
  std::vector<Candidate> candidates = assess_all(s, plan, *plan.fused);
  const auto is_remote = [&](const Candidate& c) {
    return !abilities_of(s.workers.at(c.route->worker)).is_exact;
  };
  if (!may_use_accelerators) std::erase_if(candidates, is_remote);
  if (!rest_cpus(s, candidates) && std::ranges::none_of(candidates, is_remote))
    spare_late_hub(s, plan, candidates);
  keep_worthwhile(candidates, tuning::kMaxSlowdown);
  const auto would_starve_decoders = [&](const Candidate& c) {
    const Worker& worker = s.workers.at(c.route->worker);
    return s.frame_load.decoding_cores(worker.info.id) >= std::max(1U, worker.info.cores);
  };
  if (!std::ranges::all_of(candidates, would_starve_decoders)) {
    std::erase_if(candidates, would_starve_decoders);
  }
  double total_rate = 0;
  double best_rate = 0;
  for (const Candidate& c : candidates) {
    total_rate += 1 / c.compute_ms;
    best_rate = std::max(best_rate, 1 / c.compute_ms);
  }
  const double min_rate =
      std::min(best_rate / tuning::kHarmlessSlowdown, total_rate * tuning::kMinShareOfFrames);
  std::erase_if(candidates, [&](const Candidate& c) { return 1 / c.compute_ms < min_rate; });
  return candidates;
}

bool is_free_in(const State& s, const PlanState& plan, const Worker& worker, double ms) {
  const bool has_frame = std::ranges::any_of(worker.credits.queue(), [&](const auto& queued) {
    return queued.is_live && queued.task.plan == plan.id;
  });
  return !has_frame || worker.credits.backlog_ms(s.now.steady) <= ms;
}

bool is_hungry(const State& s, const PlanState& plan, const Job& frame,
               const Candidate& candidate) {
  const Worker& worker = s.workers.at(candidate.route->worker);
  const double transfer =
      1000 * planning::transfer_s(worker.device, static_cast<double>(frame.image_bytes()));
  return is_free_in(s, plan, worker,
                    std::max(transfer, worker.credits.round_trip_ms()) + tuning::kPrefetchMs);
}

}  // namespace

const protocol::Route* choose_route_for_frame(const State& s, const Task& task) {
  const auto usable = camera_workers(s, task.plan(), task.job().may_use_accelerators());
  for (const Candidate& c : rank(s, task)) {
    if (c.has_credit && std::ranges::count(usable, c.route, &Candidate::route) > 0 &&
        is_hungry(s, task.plan(), task.job(), c))
      return c.route;
  }
  return nullptr;
}

std::int64_t count_hungry_workers(const State& s, const PlanState& plan, const Job& frame) {
  return std::ranges::count_if(camera_workers(s, plan),
                               [&](const Candidate& c) { return is_hungry(s, plan, frame, c); });
}

std::int64_t count_workers_free_in(const State& s, const PlanState& plan, double ms) {
  std::int64_t count = 0;
  for (const Candidate& c : camera_workers(s, plan)) {
    const Worker& worker = s.workers.at(c.route->worker);
    const double lead_ms = ms + worker.credits.round_trip_ms();
    if (!is_free_in(s, plan, worker, lead_ms)) continue;
    const double frames = (lead_ms - worker.credits.backlog_ms(s.now.steady)) / c.compute_ms;
    count += abilities_of(worker).queues_tasks
                 ? std::lround(std::clamp(frames, 1.0, tuning::kMaxFramesAhead))
                 : 1;
  }
  return count;
}

std::int64_t max_running_frames(const PlanState& plan) {
  if (plan.policy.admission == planning::Policy::Admission::regions) {
    const auto workers = std::ssize(plan.routes_of(plan.plan.partitions[1].name));
    return 1 + workers / initial_weight(plan);
  }
  if (!plan.policy.overlaps_frames) return 1;
  std::set<WorkerId> workers;
  std::set<WorkerId> with_copies;
  for (const auto& [partition, routes] : plan.routes) {
    for (const auto& route : routes) {
      (&route == &routes.front() ? workers : with_copies).insert(route.worker);
    }
  }
  return std::max<std::int64_t>(1, std::ssize(workers) + std::ssize(with_copies));
}

}  // namespace hyps::hub
