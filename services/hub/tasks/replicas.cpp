#include "services/hub/tasks/replicas.hpp"

// What ends a ballot, or a replica's part in it.
#include <algorithm>

#include "common/voting/compare.hpp"
#include "services/hub/jobs/release.hpp"
#include "services/hub/tasks/delivery.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kShowAgain{2000};    // to a voter that says nothing
constexpr Milliseconds kVerdictLost{6000};  // or nothing more, although all have voted
constexpr Milliseconds kLateVotes{60'000};  // that long it is worth knowing who lied
constexpr Milliseconds kDoubts{15'000};  // once the result is stored: the voter has forgotten them

// Votes that have come or may still come, and count.
int possible_votes(const State& s, const Ballot& ballot) {
  return static_cast<int>(
      std::count_if(ballot.copies.begin(), ballot.copies.end(), [&](const auto& entry) {
        const Attempt& copy = entry.second;
        return (copy.done || copy.failure.empty()) && !s.workers.is_quarantined(entry.first);
      }));
}

protocol::Ballot message_of(const State& s, const protocol::TaskKey& key, const Ballot& ballot) {
  protocol::Ballot message;
  message.task = key;
  message.number = ballot.number;
  message.quorum = static_cast<std::uint32_t>(ballot.replication.quorum);
  const voting::Tolerance tolerance = voting::tolerance_at(ballot.scale);
  message.atol = tolerance.atol;
  message.rtol = tolerance.rtol;
  for (const auto& [worker, copy] : ballot.copies) {
    message.outstanding += copy.is_awaited() ? 1 : 0;
    if (!copy.done) continue;
    message.votes.push_back({worker, copy.epoch, copy.arithmetic, !s.workers.is_quarantined(worker),
                             copy.done->outputs});
  }
  return message;
}

bool is_voting(const TaskPlace& at) { return at.task().is(Task::State::voting); }

// Whose result is being written keeps it until that has succeeded.
void tell_to_forget(State& s, const protocol::TaskKey& key, const WorkerId& worker) {
  if (!is_awaited(s, worker, key)) s.io.send_worker(worker, protocol::Forget{key});
}

}  // namespace

void send_ballot(State& s, const protocol::TaskKey& key) {
  Ballot* ballot = s.ballots.find(key);
  if (ballot == nullptr || s.ballots.voters().empty()) return;  // sent when a voter says hello
  ballot->shown = s.now.steady;
  s.io.send(s.ballots.voter(), message_of(s, key, *ballot));
}

void end_vote(State& s, const TaskPlace& at, const std::string& why, TakeBack how) {
  close_ballot(s, at.key());
  at.task().end_attempts();
  come_back(s, at, {}, why, how);
}

void settle_ballot(State& s, const protocol::TaskKey& key) {
  Ballot* ballot = s.ballots.find(key);
  if (ballot == nullptr || !ballot->decided) return;
  const bool over = ballot->stored || !s.jobs.find_task(key);
  if (!over) return;
  for (auto& [worker, copy] : ballot->copies) {
    if (copy.is_open()) continue;
    const bool first_time = copy.failure.empty();
    release_replica(s, key, worker, copy);
    if (first_time) s.io.send_worker(worker, protocol::Forget{key});
    copy.withdraw("settled");
  }
  const bool open = std::any_of(ballot->copies.begin(), ballot->copies.end(),
                                [](const auto& copy) { return copy.second.is_open(); });
  if (!open) erase_ballot(s, key);
}

void end_doubts(State& s, const protocol::TaskKey& key) {
  Ballot* ballot = s.ballots.find(key);
  if (ballot == nullptr) return;
  for (auto& [worker, copy] : ballot->copies) copy.doubted = false;
  settle_ballot(s, key);
}

void lose_copy(State& s, const protocol::TaskKey& key, const WorkerId& worker,
               const std::string& why, TakeBack how) {
  Attempt* copy = s.ballots.find_replica(key, worker);
  if (copy == nullptr || !copy->failure.empty()) return;
  Ballot& ballot = *s.ballots.find(key);
  release_replica(s, key, worker, *copy);
  copy->withdraw(why);
  // Fewer are outstanding: perhaps there is a verdict now.
  if (!copy->done) s.ballots.note_change(ballot);
  const auto at = s.jobs.find_task(key);
  if (at && is_voting(*at) && possible_votes(s, ballot) < ballot.replication.quorum) {
    return end_vote(s, *at, "too few of its replicas are left; the last one: " + why, how);
  }
  if (!copy->done) send_ballot(s, key);
  settle_ballot(s, key);
}

void lose_moved_copies(State& s, const PlanState& plan) {
  std::vector<std::pair<protocol::TaskKey, WorkerId>> moved;
  for (const auto& [key, ballot] : s.ballots) {
    if (key.plan != plan.id) continue;
    for (const auto& [worker, copy] : ballot.copies) {
      if (route_to(plan, key.partition, worker) == nullptr) moved.emplace_back(key, worker);
    }
  }
  for (const auto& [key, worker] : moved) {
    lose_copy(s, key, worker, "the partition was assigned to another worker");
    tell_to_forget(s, key, worker);
  }
}

namespace {

// All have voted, and there is no verdict.
bool is_due(const Ballot& ballot) {
  return !ballot.decided && std::none_of(ballot.copies.begin(), ballot.copies.end(),
                                         [](const auto& copy) { return copy.second.is_awaited(); });
}

void expire_doubts(State& s) {
  std::vector<protocol::TaskKey> settled;
  for (const auto& [key, ballot] : s.ballots) {
    if (!ballot.decided || s.now.steady - ballot.doubted <= kDoubts) continue;
    if (!ballot.stored && s.jobs.find_task(key)) continue;
    settled.push_back(key);
  }
  for (const auto& key : settled) end_doubts(s, key);
}

}  // namespace

void expire_ballots(State& s) {
  if (!s.io.is_connected()) return;
  expire_doubts(s);
  for (const auto& [key, ballot] : s.ballots) {
    const bool unanswered = ballot.number != ballot.answered;
    const Milliseconds since = s.silence_since(ballot.shown);
    if (since > kShowAgain && (unanswered || (since > kVerdictLost && is_due(ballot)))) {
      send_ballot(s, key);
    }
  }
  std::vector<std::pair<protocol::TaskKey, WorkerId>> overdue;
  for (const auto& [key, ballot] : s.ballots) {
    const Milliseconds patience =
        ballot.decided ? kLateVotes : Milliseconds(s.config.task_timeout_ms);
    for (const auto& [worker, copy] : ballot.copies) {
      const bool late = copy.is_awaited() && s.silence_since(copy.given) > patience;
      if (late) overdue.emplace_back(key, worker);
    }
  }
  for (const auto& [key, worker] : overdue) {
    lose_copy(s, key, worker, "it did not vote in time");
    tell_to_forget(s, key, worker);
  }
}

void resend_copy(State& s, const protocol::TaskKey& key, const WorkerId& worker) {
  Attempt* copy = s.ballots.find_replica(key, worker);
  const auto at = s.jobs.find_task(key);
  if (!at || copy == nullptr || !copy->is_awaited()) return;
  // What is stored and confirmed is not computed again, not even to find out who lies.
  const Ballot& ballot = *s.ballots.find(key);
  if (ballot.stored && ballot.decided) return;
  const auto& partition = at->partition();
  if (!inputs_stored(*at->job, partition)) return;  // lost, and being made again
  if (inputs_of(*at->job, partition) != ballot.inputs) {
    lose_copy(s, key, worker, "the task's inputs were recomputed");
    return tell_to_forget(s, key, worker);
  }
  send_request(s, *at, *copy, Inputs::all, /*digests_only=*/true);
}

}  // namespace hyps::hub
