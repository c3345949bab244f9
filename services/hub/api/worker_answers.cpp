#include "services/hub/api/worker_answers.hpp"

#include "services/hub/api/status.hpp"
#include "services/hub/workers/telemetry.hpp"

namespace hyps::hub {

namespace {

reply::Reputation reputation_reply(const State& s, const WorkerId& worker) {
  const voting::Reputation& r = s.workers.reputation(worker);
  const Checks::Passed* passed = lookup(s.checks.passed, worker);
  return {worker.text,
          r.agreements,
          r.in_a_row,
          r.lies,
          r.quarantined,
          r.quarantines,
          r.quarantined ? std::optional(r.agreements_needed()) : std::nullopt,
          passed == nullptr ? 0 : passed->count,
          passed == nullptr ? std::nullopt : std::optional(passed->unix_ms)};
}

// What it says itself, and what only the hub can see.
std::string problem_of(const State& s, const Worker& worker) {
  constexpr Milliseconds kTold{60'000};
  if (!worker.twin_heard || s.now.steady - *worker.twin_heard > kTold)
    return worker.problem.empty() ? failure_of(s, worker.info.id) : worker.problem;
  return "two processes have this name and keep disconnecting each other: give each a unique id" +
         (worker.problem.empty() ? "" : "; " + worker.problem);
}

}  // namespace

bool is_slow(const State& s, const Worker& worker) {
  constexpr Milliseconds kMemory{10'000};
  return worker.online &&
         (worker.straggles_with || (worker.slow_at && s.now.steady - *worker.slow_at < kMemory));
}

reply::Votes votes_reply(const State& s) {
  constexpr const char* kOutcomes[] = {"right", "wrong", "unfinished"};
  reply::Votes votes{.voters = Texts(s.ballots.voters().begin(), s.ballots.voters().end())};
  for (auto note = s.ballots.verdicts().rbegin(); note != s.ballots.verdicts().rend(); ++note) {
    const JobSummary* job = s.find_summary(note->task.job);
    votes.verdicts.push_back({note->unix_ms, note->task.job.text, note->task.partition.text,
                              note->detail, list_of(note->agree), list_of(note->differ),
                              job != nullptr && !is_internal(*job)});
  }
  for (auto note = s.spot_checks.notes.rbegin(); note != s.spot_checks.notes.rend(); ++note) {
    votes.spot_checks.push_back({note->unix_ms, note->model.text, note->job.text,
                                 kOutcomes[static_cast<int>(note->outcome)], note->detail,
                                 note->image, list_of(note->liars), list_of(note->took_part)});
  }
  for (const Worker& worker : s.workers.devices())
    votes.workers.push_back(reputation_reply(s, worker.info.id));
  return votes;
}

reply::Worker worker_reply(const State& s, const Worker& worker) {
  const protocol::Condition condition = worker.condition.value_or(protocol::Condition());
  reply::Worker out{
      .id = worker.info.id.text,
      .zone = worker.info.safe_zone ? "safe" : "open",
      .isa = worker.info.isa,
      .arithmetic = worker.info.arithmetic,
      .machine = worker.device.machine,
      .problem = problem_of(s, worker),
      .slow = is_slow(s, worker),
      .online = worker.online,
      .draining = worker.draining,
      .awaited = !worker.known && !worker.detector.is_silent_for(s.now.steady, kTimeToReconnect),
      .sources = Texts(worker.sources.begin(), worker.sources.end()),
      .capabilities = worker.info.capabilities,
      .cores = worker.info.cores,
      .memory_bytes = worker.info.memory_bytes,
      .resident_bytes = worker.resident_bytes,
      .arriving_bytes_per_s = worker.arriving_rate,
      .tasks = worker.credits.size(),
      .link_out_bytes_per_s = condition.sending_rate,
      .link_in_bytes_per_s = condition.arriving_rate,
      .round_trip_ms = condition.round_trip_s * 1000,
      .slowdown = condition.slowdown,
      .gflops = worker.device.gflops,
      .part_of_machine = worker.device.part_of_machine,
      .compute_ms = static_cast<double>(worker.compute_us) / 1000.0,
      .done = worker.done,
      .reputation = reputation_reply(s, worker.info.id),
      .weight_faults = worker.weight_faults};
  for (const protocol::WorkerProblem& one : worker.problems)
    out.problems.push_back({one.code, one.message, one.plan.text, one.partition.text});
  for (const auto& name : worker.loaded) {
    if (name.text.find('=') == std::string::npos) out.loaded.push_back(name.text);
  }
  for (const auto& [model, gflops] : model_gflops_of(worker)) out.model_gflops[model.text] = gflops;
  if (!worker.assigned) return out;
  for (const auto& part : worker.assigned->partitions) {
    const std::string name = part.plan.text + "/" + part.partition.text;
    const bool is_for_checks = s.checks.is_held(worker.info.id, {part.plan, part.partition});
    (is_for_checks ? out.checking : out.assigned).push_back(name);
    if (is_for_checks) std::erase(out.loaded, name);
  }
  return out;
}

}  // namespace hyps::hub
