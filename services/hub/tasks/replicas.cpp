#include "services/hub/tasks/replicas.hpp"

#include <algorithm>

#include "common/cluster/voting/compare.hpp"
#include "services/hub/scheduler/electorate.hpp"

namespace hyps::hub {

namespace {

constexpr Milliseconds kVoterTimeout{2000};    // For the reply to a ballot.
constexpr Milliseconds kVerdictTimeout{6000};  // For a verdict, once all replicas have voted.
constexpr Milliseconds kLateVoteTimeout{60'000};
constexpr Milliseconds kDoubtTimeout{15'000};  // The voter has dropped the values by then.

// The votes that count, whether they have arrived or still can.
std::int64_t possible_votes(const State& s, const Ballot& ballot) {
  return std::ranges::count_if(ballot.copies, [&](const auto& entry) {
    const Attempt& replica = entry.second;
    return (replica.done || replica.failure.empty()) && !s.workers.is_quarantined(replica.worker);
  });
}

bool lacks_only_verdict(const Ballot& ballot) {
  return !ballot.decided && std::ranges::none_of(ballot.copies, [](const auto& entry) {
    return entry.second.is_awaited();
  });
}

}  // namespace

bool is_safe(const State& s, const WorkerId& worker) {
  return s.workers.contains(worker) && s.workers.at(worker).info.safe_zone;
}

std::ptrdiff_t count_collisions(const State& s, const Ballot& ballot, const Attempt& replica) {
  return std::ranges::count_if(ballot.copies, [&](const auto& entry) {
    return replica.collides_with(entry.second) && !s.workers.is_quarantined(entry.first);
  });
}

bool is_awaited(const State& s, const WorkerId& worker, const protocol::TaskKey& key) {
  if (s.checks.awaits(worker, key)) return true;
  const Task* task = s.jobs.find_task(key);
  // The job may be closing already, while a full disk delays the write of its result.
  if (task != nullptr && task->is(Task::State::storing) && task->with(worker) != nullptr)
    return true;
  if (const Attempt* replica = s.ballots.find_replica(key, worker)) {
    const Ballot& ballot = s.ballots.at(key);
    // A late vote may still lead to a comparison of values.
    const bool is_over = ballot.stored && ballot.decided && ballot.answered == ballot.number;
    return replica->is_open() || (replica->failure.empty() && !is_over);
  }
  if (task == nullptr || !task->job().is(JobState::running)) return false;
  // A late heartbeat or output must not cause a second Forget, which would drop resident tensors.
  if (task->is(Task::State::stored)) return task->job().has_resident(task->partition().outputs);
  // After a restart of the hub, an idle task may go to the same worker, which has begun it.
  return task->is_waiting() ? task->route_to(worker) != nullptr : task->with(worker) != nullptr;
}

void Replicas::send_ballot(const protocol::TaskKey& key) {
  Ballot* ballot = ballots_.find(key);
  if (ballot == nullptr || ballots_.voters().empty()) return;  // It is sent when a voter registers.
  ballot->shown = s_.now.steady;
  protocol::Ballot message;
  message.task = key;
  message.number = ballot->number;
  message.quorum = static_cast<std::uint32_t>(ballot->replication.quorum);
  for (const auto& [worker, replica] : ballot->copies) {
    message.outstanding += replica.is_awaited() ? 1 : 0;
    // The voter would take colliding votes for equal, so it sees only those from the safe zone.
    if (!replica.done || (count_collisions(s_, *ballot, replica) > 0 && !is_safe(s_, worker)))
      continue;
    const bool counts = !s_.workers.is_quarantined(worker);
    message.votes.push_back({worker, replica.epoch, ballot->is_exact ? "exact" : replica.arithmetic,
                             counts, replica.done->outputs});
  }
  io_.send(ballots_.voter(), std::move(message));
}

void Replicas::resend(const protocol::TaskKey& key, const WorkerId& worker) {
  Attempt* replica = ballots_.find_replica(key, worker);
  const Task* task = jobs_.find_task(key);
  if (task == nullptr || replica == nullptr || !replica->is_awaited()) return;
  // A confirmed checkpoint is not computed again, not even to find a faulty worker.
  const Ballot& ballot = ballots_.at(key);
  const bool is_written = ballot.stored || task->is(Task::State::storing);
  if ((is_written && ballot.decided) || !task->has_inputs()) return;
  if (task->inputs() != ballot.inputs)
    return dismiss(key, worker, "the task's inputs were recomputed");
  delivery_.send(*task, *replica, Inputs::all, /*digests_only=*/true);
}

void Replicas::lose(const protocol::TaskKey& key, const WorkerId& worker, const std::string& why,
                    Cause cause) {
  Attempt* replica = ballots_.find_replica(key, worker);
  if (replica == nullptr || !replica->failure.empty()) return;
  Ballot& ballot = *ballots_.find(key);
  lifecycle_.release_replica(key, *replica);
  replica->withdraw(why);
  // With fewer votes outstanding, there may be a verdict now.
  if (!replica->done) ballots_.note_change(ballot);
  Task* task = jobs_.find_task(key);
  if (task != nullptr && task->is(Task::State::voting) &&
      possible_votes(s_, ballot) + std::ssize(further_voters(s_, *task, ballot)) <
          ballot.replication.quorum) {
    return abort_vote(*task, "too few of its replicas are left; the last one: " + why, cause);
  }
  if (!replica->done) send_ballot(key);
  settle(key);
}

// A replica whose outputs are being written keeps them until that has succeeded.
void Replicas::dismiss(const protocol::TaskKey& key, const WorkerId& worker,
                       const std::string& why) {
  lose(key, worker, why);
  if (!is_awaited(s_, worker, key)) io_.send_worker(worker, protocol::Forget{key});
}

template <typename Predicate>
void Replicas::dismiss_if(const std::string& why, Predicate matches) {
  std::vector<std::pair<protocol::TaskKey, WorkerId>> found;
  for (const auto& [key, ballot] : ballots_) {
    for (const auto& [worker, replica] : ballot.copies) {
      if (matches(key, ballot, replica)) found.emplace_back(key, worker);
    }
  }
  for (const auto& [key, worker] : found) dismiss(key, worker, why);
}

void Replicas::lose_moved(const PlanState& plan) {
  dismiss_if("the partition was assigned to another worker",
             [&](const protocol::TaskKey& key, const Ballot&, const Attempt& replica) {
               return key.plan == plan.id &&
                      route_to(plan, key.partition, replica.worker) == nullptr;
             });
}

void Replicas::abort_vote(Task& task, const std::string& why, Cause cause) {
  lifecycle_.close_ballot(task.key());
  task.end_attempts();
  lifecycle_.requeue(task, {}, why, cause);
}

void Replicas::settle(const protocol::TaskKey& key) {
  Ballot* ballot = ballots_.find(key);
  if (ballot == nullptr || !ballot->decided) return;
  if (!ballot->stored && jobs_.find_task(key) != nullptr) return;
  bool is_open = false;
  for (auto& [worker, replica] : ballot->copies) {
    is_open = is_open || replica.is_open();
    if (replica.is_open()) continue;
    lifecycle_.release_replica(key, replica);
    if (replica.failure.empty()) io_.send_worker(worker, protocol::Forget{key});
    replica.withdraw("settled");
  }
  if (!is_open) lifecycle_.erase_ballot(key);
}

void Replicas::end_doubts(const protocol::TaskKey& key) {
  Ballot* ballot = ballots_.find(key);
  if (ballot == nullptr) return;
  for (auto& [worker, replica] : ballot->copies) replica.doubted = false;
  settle(key);
}

void Replicas::tick() {
  for (const protocol::TaskKey& key : ballots_.keys()) {
    const Ballot& ballot = ballots_.at(key);
    if (ballot.decided && s_.now.steady - ballot.doubted > kDoubtTimeout &&
        (ballot.stored || jobs_.find_task(key) == nullptr)) {
      end_doubts(key);
    }
  }
  for (const auto& [key, ballot] : ballots_) {
    const Milliseconds silence = s_.silence_since(ballot.shown);
    if ((silence > kVoterTimeout && ballot.number != ballot.answered) ||
        (silence > kVerdictTimeout && lacks_only_verdict(ballot))) {
      send_ballot(key);
    }
  }
  dismiss_if("it did not vote in time",
             [&](const protocol::TaskKey&, const Ballot& ballot, const Attempt& replica) {
               const Milliseconds timeout =
                   ballot.decided ? kLateVoteTimeout : Milliseconds(s_.config.task_timeout_ms);
               return replica.is_awaited() && s_.silence_since(replica.given) > timeout;
             });
}

}  // namespace hyps::hub
