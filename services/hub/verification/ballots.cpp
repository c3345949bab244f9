#include "services/hub/verification/ballots.hpp"

// A round: replicas are asked, they vote, a verdict says whose outputs are taken.

#include <algorithm>

#include "services/hub/jobs/release.hpp"
#include "services/hub/jobs/timeline.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/scheduler/owed_votes.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/tasks/assignment.hpp"
#include "services/hub/tasks/delivery.hpp"
#include "services/hub/tasks/recovery.hpp"
#include "services/hub/tasks/redo.hpp"
#include "services/hub/tasks/replicas.hpp"
#include "services/hub/verification/reputations.hpp"
#include "services/hub/verification/values.hpp"

namespace hyps::hub {

namespace {

using Outcome = protocol::Verdict::Outcome;
using partition::Replication;

// Who can be asked now; empty: not enough of them, or one has no room yet. Nobody waits for a
// worker that owes votes which do not matter any more: it is slow, and asked again when it has
// caught up. Nor is it asked about what is made of a result it owes a vote on, unless the others
// are too few or do not agree: then that vote is forgone.
std::vector<protocol::Route> electorate(const State& s, const PlanState& plan, const Job& job,
                                        std::size_t index) {
  const auto& partition = plan.plan.partitions[index];
  std::vector<protocol::Route> asked;
  std::vector<protocol::Route> reserve;
  int counting = 0;
  for (const protocol::Route& route : plan.routes_of(partition.name)) {
    const Objection objection = objection_to_task(s, plan, job, index, route.worker, As::replica);
    const bool owes_vote =
        owed_votes_on_inputs(s, job.summary.id, plan, partition, route.worker) != OwedVotes::none;
    if (objection != Objection::none) {
      if (passes_by_itself(objection) && !owes_vote) return {};
      continue;
    }
    (owes_vote ? reserve : asked).push_back(route);
    counting += owes_vote || s.workers.is_quarantined(route.worker) ? 0 : 1;
  }
  const bool enough = counting >= partition.replication.quorum && job.tasks[index].failures() == 0;
  if (!enough) {
    for (const auto& route : reserve) counting += s.workers.is_quarantined(route.worker) ? 0 : 1;
    asked.insert(asked.end(), reserve.begin(), reserve.end());
  }
  if (counting < partition.replication.quorum) asked.clear();
  return asked;
}

void open_ballot(State& s, const TaskPlace& at) {
  const auto asked = electorate(s, at.plan(), *at.job, at.index);
  if (asked.empty()) return;
  at.task().begin_vote();
  Ballot& ballot = s.ballots.open(at.key());
  ballot.replication = at.partition().replication;
  ballot.outputs = at.partition().outputs.size();
  ballot.inputs = inputs_of(*at.job, at.partition());
  for (const protocol::Route& route : asked) {
    Attempt& replica = ballot.copies[route.worker] = begin_attempt(s, at, route);
    send_request(s, at, replica, Inputs::all, /*digests_only=*/true);
  }
}

// The outputs of this replica are what its partition made, as far as is known.
void take_outputs(State& s, const TaskPlace& at, Ballot& ballot, const WorkerId& worker) {
  ballot.forwarded = worker;
  Attempt& attempt = at.task().dispatch(ballot.copies.at(worker));
  attempt.given = attempt.done_at = s.now.steady;
  attempt.as_suspect = false;
  attempt.lease.begin(s.now.steady);
  send_request(s, at, attempt, Inputs::none);
}

// False: none of the members is left.
bool take_from_next_member(State& s, const TaskPlace& at, Ballot& ballot) {
  while (!ballot.members.empty()) {
    const WorkerId member = ballot.members.front();
    ballot.members.erase(ballot.members.begin());
    const Worker* worker = s.workers.find(member);
    if (worker == nullptr || !worker->online || !ballot.copies.at(member).failure.empty()) continue;
    take_outputs(s, at, ballot, member);
    return true;
  }
  return false;
}

// The worker's vote is still judged, but no longer holds a credit.
void defer_vote(State& s, const protocol::TaskKey& key, Attempt& replica) {
  if (replica.release_credit()) s.workers.release_credit(replica.worker, key);
  s.workers.set_vote_late(replica.worker, key, true);
}

// What is owed now can no longer change the answer; but it is still worth knowing who lies.
void mark_late(State& s, const protocol::TaskKey& key, Ballot& ballot) {
  for (auto& [id, copy] : ballot.copies) {
    if (copy.is_awaited() && s.workers.contains(id)) defer_vote(s, key, copy);
  }
  s.due.schedule = true;
}

void note_verdict(State& s, const protocol::Verdict& verdict, bool first) {
  const bool is_split = static_cast<Outcome>(verdict.outcome) == Outcome::split;
  if (first) ++(is_split ? s.tally.split : s.tally.agreed);
  s.ballots.add_verdict(
      {s.now.unix_ms, verdict.task, verdict.members, verdict.liars, verdict.reason});
  s.io.log(verdict.liars.empty() ? Log::Level::info : Log::Level::warn, "verdict",
           {{"job", verdict.task.job.text},
            {"partition", verdict.task.partition.text},
            {"agree", names_of(verdict.members)},
            {"differ", names_of(verdict.liars)},
            {"why", verdict.reason}});
  const auto at = s.jobs.find_task(verdict.task);
  if (!at) return;
  at->job->summary.votes += first ? 1 : 0;
  TimelineEvent vote;
  vote.event = "vote";
  vote.partition = verdict.task.partition.text;
  vote.detail = names_of(verdict.members) + " agree";
  if (!verdict.liars.empty()) vote.detail += "; " + names_of(verdict.liars) + " differs";
  note_and_tell(s, *at->job, std::move(vote));
}

// Once for each vote. A vote that was judged may be judged worse later, never better.
bool judge(State& s, Ballot& ballot, const protocol::Verdict& verdict) {
  bool news = false;
  for (const WorkerId& worker : verdict.members) {
    const auto copy = ballot.copies.find(worker);
    if (copy == ballot.copies.end() || !copy->second.done || !copy->second.judge()) continue;
    news = true;
    count_agreement(s, worker);
  }
  for (const WorkerId& worker : verdict.liars) {
    const auto copy = ballot.copies.find(worker);
    if (copy == ballot.copies.end() || !copy->second.done || !copy->second.judge()) continue;
    news = true;
    count_lie(s, worker, verdict.task, verdict.reason);
  }
  return news;
}

// What was forwarded before the verdict is as good as any from now on.
void confirm(State& s, const protocol::TaskKey& key, const Ballot& ballot) {
  if (ballot.replication.mode != Replication::Mode::first) return;
  // Should this be lost, the partition is computed again.
  s.io.erase({unconfirmed_key(key.job, key.partition)});
  s.due.schedule = true;
}

bool agrees(const protocol::Verdict& verdict, const WorkerId& worker) {
  return std::find(verdict.members.begin(), verdict.members.end(), worker) != verdict.members.end();
}

// Votes that neither agree nor differ: their values are looked at while the job goes on.
void note_doubts(State& s, const protocol::TaskKey& key, Ballot& ballot) {
  ballot.doubted = s.now.steady;
  for (auto& [id, copy] : ballot.copies) {
    copy.doubted = copy.done && copy.failure.empty() && !copy.judged && s.workers.contains(id);
    if (copy.doubted) defer_vote(s, key, copy);
  }
}

void on_agreed(State& s, Ballot& ballot, const protocol::Verdict& verdict) {
  const bool first_time = !ballot.decided;
  if (judge(s, ballot, verdict) || first_time) note_verdict(s, verdict, first_time);
  note_doubts(s, verdict.task, ballot);
  if (!first_time) return settle_ballot(s, verdict.task);
  ballot.decided = true;
  ballot.members = verdict.members;
  mark_late(s, verdict.task, ballot);
  confirm(s, verdict.task, ballot);
  const auto at = s.jobs.find_task(verdict.task);
  if (!at) return settle_ballot(s, verdict.task);
  if (at->task().is(Task::State::voting)) {
    if (!take_from_next_member(s, *at, ballot)) {
      end_vote(s, *at, "all workers that agreed are gone", TakeBack::lost);
    }
  } else if (!agrees(verdict, ballot.forwarded) && at->is_running()) {
    redo_from(s, *at,
              verdict.task.partition.text + " of " + ballot.forwarded.text +
                  " was forwarded, but the quorum agreed on a different result",
              TakeBack::moved);
  }
  settle_ballot(s, verdict.task);
}

}  // namespace

void open_or_continue(State& s, const TaskPlace& at) {
  if (Ballot* ballot = s.ballots.find(at.key())) {
    const bool holds = ballot->decided && ballot->inputs == inputs_of(*at.job, at.partition());
    if (holds && take_from_next_member(s, at, *ballot)) return;
    close_ballot(s, at.key());
  }
  open_ballot(s, at);
}

bool on_vote(State& s, const WorkerId& worker, const protocol::TaskDone& done) {
  Attempt* copy = s.ballots.find_replica(done.task, worker);
  if (copy == nullptr || copy->epoch != done.epoch) return false;
  Ballot& ballot = *s.ballots.find(done.task);
  if (done.made_of != protocol::digest_of_inputs(ballot.inputs)) {  // said in a round before
    const bool asks = copy->is_awaited() && copy->may_ask_again(s.now.steady);
    if (asks) resend_copy(s, done.task, worker);
    return false;
  }
  if (copy->done) {
    if (copy->done->outputs != done.outputs) {
      accuse(s, done.task, worker, "it announced one result and later another");
    }
    return true;
  }
  if (!copy->failure.empty()) return false;
  copy->report(done, s.now.steady);
  if (const Worker* voter = s.workers.find(worker)) {
    copy->arithmetic = voter->info.arithmetic;
  }
  // One too many differs as much as a million: only so much of a wrong announcement is kept.
  copy->done->outputs.resize(std::min(done.outputs.size(), ballot.outputs + 1));
  s.ballots.note_change(ballot);
  send_ballot(s, done.task);
  const auto at = s.jobs.find_task(done.task);
  const bool take_first = ballot.replication.mode == Replication::Mode::first && at &&
                          at->task().is(Task::State::voting) && !s.workers.is_quarantined(worker);
  if (take_first) take_outputs(s, *at, ballot, worker);
  return true;
}

void on_verdict(State& s, const protocol::Verdict& verdict) {
  Ballot* ballot = s.ballots.find(verdict.task);
  if (ballot == nullptr) return;
  const bool asks = static_cast<Outcome>(verdict.outcome) == Outcome::values;
  const bool of_this_round = verdict.number > ballot->opened && verdict.number <= ballot->number;
  if (asks && of_this_round) show_values(s, *ballot, verdict);  // more votes change nothing of it
  ballot = s.ballots.find(verdict.task);
  if (ballot == nullptr) return;
  if (ballot->number != verdict.number) return;  // a newer one is on its way
  const bool sane =
      std::all_of(verdict.members.begin(), verdict.members.end(), [&](const auto& id) {
        const auto copy = ballot->copies.find(id);
        return copy != ballot->copies.end() && copy->second.done.has_value();
      });
  if (!sane) return;
  ballot->answered = verdict.number;
  switch (static_cast<Outcome>(verdict.outcome)) {
    case Outcome::open:
      return;
    case Outcome::agreed:
      if (!verdict.members.empty()) on_agreed(s, *ballot, verdict);
      return;
    case Outcome::values:
      return;
    case Outcome::split:
      break;
  }
  const auto at = s.jobs.find_task(verdict.task);
  if (!at || ballot->decided) return;
  judge(s, *ballot, verdict);  // forgers are known even so
  note_verdict(s, verdict, true);
  const std::string why = "no quorum of its replicas agrees: " + verdict.reason;
  const Task::State state = at->task().state();
  if (state == Task::State::voting || state == Task::State::dispatched) {
    return end_vote(s, *at, why, TakeBack::failed);
  }
  close_ballot(s, verdict.task);
  if (!at->is_running()) return;
  redo_from(s, *at, why, TakeBack::failed);  // forwarded at once, and never confirmed
}

namespace {

void send_open_ballots(State& s) {
  for (const auto& [key, ballot] : s.ballots) {
    const bool voted = std::any_of(ballot.copies.begin(), ballot.copies.end(),
                                   [](const auto& copy) { return copy.second.done.has_value(); });
    if (voted) send_ballot(s, key);
  }
}

}  // namespace

void on_voter_hello(State& s, const Peer& voter, bool again) {
  constexpr std::size_t kMaxVoters = 16;
  if (again && std::ranges::count(s.ballots.voters(), voter.id) > 0) return;
  s.ballots.remove_voter(voter.id);
  if (s.ballots.voters().size() >= kMaxVoters) return;
  s.ballots.add_voter(voter.id);
  s.due.status = true;
  send_open_ballots(s);
}

void on_voter_status(State& s, const Peer& voter, bool online) {
  if (online || s.ballots.voters().empty()) return;
  const bool was_asked = s.ballots.voters().back() == voter.id;
  s.ballots.remove_voter(voter.id);
  s.due.status = true;
  if (was_asked) send_open_ballots(s);
}

void accuse(State& s, const protocol::TaskKey& key, const WorkerId& worker,
            const std::string& why) {
  Attempt* copy = s.ballots.find_replica(key, worker);
  if (copy == nullptr || !copy->failure.empty()) return;
  copy->judge();
  count_lie(s, worker, key, why);
  lose_copy(s, key, worker, why);
}

void on_ballot_stored(State& s, const protocol::TaskKey& key) {
  Ballot* ballot = s.ballots.find(key);
  if (ballot == nullptr) return;
  ballot->stored = true;
  ballot->doubted = s.now.steady;
  show_taken(s, key, *ballot);
  const auto forwarded = ballot->copies.find(ballot->forwarded);
  if (forwarded != ballot->copies.end())
    release_replica(s, key, forwarded->first, forwarded->second);
  settle_ballot(s, key);
}

}  // namespace hyps::hub
