#include "services/hub/tasks/sources.hpp"

#include <algorithm>

namespace hyps::hub {

namespace {

constexpr std::size_t kMostSources = 64;  // of a worker
constexpr Milliseconds kStays{600'000};   // weights are a lot to send

}  // namespace

void on_sources(State& s, const WorkerId& id, const protocol::Sources& told) {
  Worker* worker = s.find_worker(id);
  if (worker == nullptr) return;
  worker->sources.clear();
  for (const std::string& source : told.sources) {
    if (worker->sources.size() < kMostSources && is_valid_name(source)) {
      worker->sources.insert(source);
    }
  }
}

void note_source(State& s, const JobSummary& job) {
  if (job.source.empty()) return;
  for (const auto& [id, worker] : s.workers) {
    if (!worker.online || !worker.sources.contains(job.source)) continue;
    const auto is_over = [&](const auto& entry) { return s.now.steady - entry.second > kStays; };
    std::erase_if(s.source_workers, is_over);
    const auto [last, is_new] = s.source_workers.try_emplace({job.model, id}, s.now.steady);
    last->second = s.now.steady;
    s.snapshot_due = s.snapshot_due || is_new;
  }
}

protocol::SourceWorkers source_workers(const State& s) {
  protocol::SourceWorkers told;
  for (const auto& [id, plan] : s.plans) {
    if (plan.plan.objective != partition::Objective::latency) continue;
    for (const auto& [which, last] : s.source_workers) {
      const bool is_fresh = s.now.steady - last <= kStays;
      if (which.first == plan.model && is_fresh) told.workers.push_back({id, which.second});
    }
  }
  return told;
}

}  // namespace hyps::hub
