#include "services/hub/verification/voting.hpp"

#include <algorithm>

#include "common/api/replies/story.hpp"
#include "common/cluster/protocol/steps.hpp"
#include "common/cluster/security/secure_digest.hpp"
#include "common/cluster/voting/compare.hpp"
#include "services/hub/scheduler/electorate.hpp"
#include "services/hub/tasks/second_tries.hpp"
#include "services/hub/verification/check.hpp"

namespace hyps::hub {

namespace {

using Outcome = protocol::Verdict::Outcome;
using Mode = partition::Replication::Mode;

constexpr const char* kForgedDigest = "its output has the digest of other bytes";

bool may_leave_safe_zone(const State& s, const Task& task) {
  return !task.partition().safe_zone && std::ranges::any_of(s.workers, [](const auto& entry) {
    return !entry.second.info.safe_zone;
  });
}

bool is_announced(const Attempt& replica, const bus::Arrival& arrival) {
  const protocol::TensorRef output{arrival.tensor, arrival.data.size(), arrival.digest};
  return replica.done && std::ranges::count(replica.done->outputs, output) > 0;
}

// Whether the replica has voted for the outputs that are or will be the checkpoint.
bool is_taken(const Ballot& ballot, const Attempt& replica) {
  const Attempt* taken = lookup(ballot.copies, ballot.forwarded);
  return taken != nullptr && taken->done &&
         std::ranges::is_permutation(replica.done->outputs, taken->done->outputs);
}

bool has_other_decoders(const Ballot& ballot, const WorkerId& worker,
                        const std::vector<WorkerId>& quorum) {
  const auto decoders = [&](const WorkerId& id) {
    return protocol::decoders_of(ballot.copies.at(id).arithmetic);
  };
  return !quorum.empty() && std::ranges::count(quorum, decoders(worker), decoders) == 0 &&
         ballot.depends_on_decoders;
}

// It may be quarantined, or have been replaced by another machine since it was asked.
bool is_unlike_voter(const Ballot& ballot, const WorkerId& worker,
                     const std::vector<WorkerId>& quorum) {
  const auto fingerprint = [&](const WorkerId& id) { return ballot.copies.at(id).arithmetic; };
  return !ballot.fingerprint.empty() && !quorum.empty() &&
         std::ranges::count(quorum, fingerprint(worker), fingerprint) == 0;
}

bool has_checkpoints(const State& s, const JobId& job) {
  return s.jobs.contains(job) ||
         (s.finished.has_feature_maps(job) && s.finished.at(job).summary.state == JobState::done);
}

}  // namespace

Voting::Voting(State& state, JobStore& store, Lifecycle& lifecycle, Delivery& delivery,
               Replicas& replicas, Attempts& attempts, Reputations& reputations)
    : Rules(state),
      jobs_(state.jobs),
      workers_(state.workers),
      ballots_(state.ballots),
      random_(state.random),
      store_(store),
      lifecycle_(lifecycle),
      delivery_(delivery),
      replicas_(replicas),
      attempts_(attempts),
      reputations_(reputations) {}

// ---- Votes --------------------------------------------------------------------------------------

bool Voting::skips_vote(Task& task, const protocol::Route* route) {
  if (task.job().pinned(task.key().partition) != nullptr) return true;
  const auto needed = static_cast<std::uint64_t>(s_.config.trust_after);
  if (route == nullptr || ballots_.contains(task.key()) || needed == 0 ||
      !workers_.reputation(route->worker).is_trusted(needed)) {
    return false;
  }
  return !task.is_checked(
      [&] { return random_.below(static_cast<std::uint64_t>(s_.config.check_one_in)) == 0; });
}

void Voting::open_or_continue(Task& task) {
  if (Ballot* ballot = ballots_.find(task.key())) {
    if (ballot->decided && ballot->inputs == task.inputs() && take_from_next_member(task, *ballot))
      return;
    lifecycle_.close_ballot(task.key());
  }
  open_ballot(task);
}

void Voting::open_ballot(Task& task) {
  const auto asked = first_voters(s_, task);
  if (asked.empty()) return;
  task.become_voting();
  Ballot& ballot = ballots_.open(task.key());
  ballot.replication = task.partition().replication;
  ballot.wanted = ballot.replication.quorum;
  ballot.outputs = task.partition().outputs.size();
  ballot.inputs = task.inputs();
  ballot.depends_on_decoders = depends_on_decoders(task.partition());
  ballot.is_exact = needs_exact_votes(task.partition());
  if (needs_like_voters(s_, task))
    ballot.fingerprint = workers_.at(asked.front().worker).info.arithmetic;
  for (const protocol::Route& route : asked) ask(task, ballot, {route.worker, route.epoch});
}

void Voting::ask(Task& task, Ballot& ballot, Attempt attempt) {
  const Worker& worker = workers_.at(attempt.worker);
  attempt.gives_secure_digests = may_leave_safe_zone(s_, task);
  Attempt& replica = ballot.copies[worker.info.id] = attempts_.begin(task, std::move(attempt));
  delivery_.send(task, replica, Inputs::all, /*digests_only=*/true);
}

// They do not wait for credits, because two ballots could each hold what the other needs.
bool Voting::add_replicas(Task& task) {
  Ballot& ballot = *ballots_.find(task.key());
  const auto asked = further_voters(s_, task, ballot);
  for (const protocol::Route& route : asked) {
    io_.log(Log::Level::info, "vote.joined",
            {{"job", task.key().job.text},
             {"partition", task.key().partition.text},
             {"worker", route.worker.text}});
    ask(task, ballot, {.worker = route.worker, .epoch = route.epoch, .has_joined = true});
  }
  if (asked.empty()) return false;
  ballots_.note_change(ballot);
  replicas_.send_ballot(task.key());
  return true;
}

void Voting::mark_late_replicas() {
  if (!io_.is_connected()) return;
  for (const protocol::TaskKey& key : ballots_.keys()) {
    const Task* task = jobs_.find_task(key);
    if (task == nullptr || !task->is(Task::State::voting)) continue;
    Ballot& ballot = *ballots_.find(key);
    for (auto& [id, replica] : ballot.copies)
      replica.is_late =
          replica.is_late || (replica.is_awaited() && is_late(s_, *task, ballot, replica));
  }
}

bool Voting::on_vote(const WorkerId& worker, const protocol::TaskDone& done) {
  Attempt* replica = ballots_.find_replica(done.task, worker);
  if (replica == nullptr || replica->epoch != done.epoch) return false;
  Ballot& ballot = *ballots_.find(done.task);
  if (done.made_of != protocol::digest_of_inputs(ballot.inputs)) {  // It is from an earlier ballot.
    if (replica->may_ask_again(s_.now.steady)) replicas_.resend(done.task, worker);
    return false;
  }
  if (replica->done) {
    if (replica->done->outputs != done.outputs)
      accuse(done.task, worker, "it announced one result and later another");
    return true;
  }
  if (!replica->failure.empty()) return false;
  replica->report(done, s_.now.steady);
  replica->secure_digests.clear();
  for (std::size_t i = 0; i < std::min(done.outputs.size(), done.secure_digests.size()); ++i)
    replica->secure_digests[done.outputs[i].tensor] = done.secure_digests[i];
  attempts_.count_success(done.task, worker);
  ballot.rejections.erase(worker);
  if (const Worker* known = workers_.find(worker)) replica->arithmetic = known->info.arithmetic;
  // One extra output already proves a mismatch, so the rest are dropped.
  replica->done->outputs.resize(std::min(done.outputs.size(), ballot.outputs + 1));
  refute_collisions(done.task, ballot);
  // Otherwise, it would be idle whenever a slower replica holds up two of its ballots.
  if (std::ranges::any_of(ballot.copies, [](const auto& one) { return one.second.is_awaited(); }))
    workers_.credits(worker).park(done.task);
  ballots_.note_change(ballot);
  replicas_.send_ballot(done.task);
  Task* task = jobs_.find_task(done.task);
  if (ballot.replication.mode == Mode::first && task != nullptr && task->is(Task::State::voting) &&
      !workers_.is_quarantined(worker)) {
    take_outputs(*task, ballot, worker);
  }
  for (const auto rejections = ballot.rejections; const auto& [id, why] : rejections)
    replicas_.lose(done.task, id, why.message, Cause::failed);
  return true;
}

// One of a quorum is honest, so a vote that collides with all of them is forged.
void Voting::refute_collisions(const protocol::TaskKey& key, Ballot& ballot) {
  for (auto& [id, replica] : ballot.copies) {
    if (count_collisions(s_, ballot, replica) >= ballot.replication.quorum && replica.judge())
      reputations_.count_fault(id, key, kForgedDigest);
  }
}

bool Voting::is_authentic(const WorkerId& worker, const bus::Arrival& arrival) {
  Attempt* replica = ballots_.find_replica(arrival.task, worker);
  if (replica == nullptr || !is_announced(*replica, arrival) || is_safe(s_, worker)) return true;
  const Digest digest = seal::secure_digest_of(arrival.data.bytes());
  const auto [announced, is_new] = replica->secure_digests.try_emplace(arrival.tensor, digest);
  if (announced->second != digest) {
    accuse(arrival.task, worker, kForgedDigest);
    return false;
  }
  Ballot& ballot = *ballots_.find(arrival.task);
  if (count_collisions(s_, ballot, *replica) == 0) return true;
  if (!is_new) return replica->failure.empty();
  // Either it or the other replica is faulty.
  refute_collisions(arrival.task, ballot);
  ballots_.note_change(ballot);
  replicas_.send_ballot(arrival.task);
  replicas_.lose(arrival.task, worker, kForgedDigest, Cause::failed);
  return false;
}

void Voting::on_replica_failed(const WorkerId& worker, const protocol::TaskFailure& failed) {
  Ballot& ballot = *ballots_.find(failed.task);
  Task* task = jobs_.find_task(failed.task);
  // An input that still awaits its verdict may be the cause.
  const auto is_unconfirmed = [&](const protocol::TaskKey& key) {
    return ballots_.is_undecided(key) && !ballots_.at(key).forwarded.empty();
  };
  const bool counts = task != nullptr && ballot.copies.at(worker).is_awaited() &&
                      !workers_.is_quarantined(worker) &&
                      std::ranges::none_of(ballots_.keys(failed.task.job), is_unconfirmed);
  if (counts && failed.is_permanent() && !ballot.decided) {
    ballot.rejections[worker] = failed;
    if (std::ssize(ballot.rejections) >= ballot.replication.quorum)
      return lifecycle_.fail(task->job(), final_failure(s_, worker, failed));
    // The others may reject it too, so the ballot stays open until one of them votes.
    if (std::ranges::none_of(ballot.copies, [](auto& one) { return one.second.done.has_value(); }))
      return;
  } else if (counts && failed.code != FailureCode::no_memory) {
    attempts_.count_failure(*task, worker, failed.message);
  }
  replicas_.lose(failed.task, worker, failed.message, Cause::failed);
}

void Voting::take_outputs(Task& task, Ballot& ballot, const WorkerId& worker) {
  ballot.forwarded = worker;
  Attempt& attempt = task.become_dispatched(ballot.copies.at(worker));
  for (auto& [id, replica] : ballot.copies) replica.received.clear();
  attempt.given = attempt.done_at = s_.now.steady;
  attempt.as_suspect = false;
  attempt.lease.begin(s_.now.steady);
  if (!attempt.is_complete()) delivery_.send(task, attempt, Inputs::none);
}

// Returns false if no member of the quorum is left.
bool Voting::take_from_next_member(Task& task, Ballot& ballot) {
  while (!ballot.members.empty()) {
    const WorkerId member = ballot.members.front();
    ballot.members.erase(ballot.members.begin());
    const Worker* worker = workers_.find(member);
    if (worker == nullptr || !worker->online || !ballot.copies.at(member).failure.empty()) continue;
    take_outputs(task, ballot, member);
    return true;
  }
  return false;
}

void Voting::on_stored(const protocol::TaskKey& key) {
  Ballot* ballot = ballots_.find(key);
  if (ballot == nullptr) return;
  ballot->stored = true;
  ballot->doubted = s_.now.steady;
  for (const auto& [worker, replica] : ballot->copies) {
    if (replica.shown && !replica.doubted && is_taken(*ballot, replica))
      send_stored_values(key, replica);
  }
  if (Attempt* taken = lookup(ballot->copies, ballot->forwarded))
    lifecycle_.release_replica(key, *taken);
  replicas_.settle(key);
}

// ---- Verdicts -----------------------------------------------------------------------------------

void Voting::on_verdict(const protocol::Verdict& verdict) {
  const auto outcome = static_cast<Outcome>(verdict.outcome);
  Ballot* ballot = ballots_.find(verdict.task);
  // Later votes do not change which values are needed.
  if (ballot != nullptr && outcome == Outcome::values && verdict.number > ballot->opened &&
      verdict.number <= ballot->number) {
    request_values(*ballot, verdict);
    ballot = ballots_.find(verdict.task);
  }
  if (ballot == nullptr || ballot->number != verdict.number) return;
  const auto has_voted = [&](const WorkerId& id) {
    const Attempt* replica = lookup(ballot->copies, id);
    return replica != nullptr && replica->done;
  };
  if (!std::ranges::all_of(verdict.members, has_voted)) return;
  ballot->answered = verdict.number;
  if (outcome == Outcome::agreed && !verdict.members.empty()) on_agreed(*ballot, verdict);
  if (outcome == Outcome::split) on_split(*ballot, verdict);
}

void Voting::on_agreed(Ballot& ballot, const protocol::Verdict& verdict) {
  const protocol::TaskKey& key = verdict.task;
  const bool is_first = !ballot.decided;
  if (judge(ballot, verdict) || is_first) record_verdict(verdict, is_first);
  // A vote that neither agrees nor differs is compared by value while the job continues.
  ballot.doubted = s_.now.steady;
  for (auto& [id, replica] : ballot.copies) {
    if (!workers_.contains(id)) continue;
    replica.doubted = replica.done && replica.failure.empty() && !replica.judged;
    if (replica.doubted || (is_first && replica.is_awaited())) defer_vote(key, replica);
  }
  if (!is_first) return replicas_.settle(key);
  ballot.decided = due_.schedule = true;
  ballot.members = verdict.members;
  // The outputs are fetched from the member that is the hardest to doubt.
  std::ranges::stable_sort(ballot.members, {}, [&](const WorkerId& id) {
    return std::tuple(workers_.is_quarantined(id), !is_safe(s_, id),
                      ballot.copies.at(id).secure_digests.empty());
  });
  if (ballot.replication.mode == Mode::first) store_.confirm(key);
  Task* task = jobs_.find_task(key);
  if (task == nullptr) return replicas_.settle(key);
  for (const auto& [id, why] : ballot.rejections) {
    if (why.code != FailureCode::no_memory) attempts_.count_failure(*task, id, why.message);
  }
  if (task->is(Task::State::voting)) {
    if (!take_from_next_member(*task, ballot))
      replicas_.abort_vote(*task, "all workers that agreed are gone", Cause::lost);
  } else if (std::ranges::count(verdict.members, ballot.forwarded) == 0 &&
             task->job().is(JobState::running)) {
    attempts_.redo(*task,
                   key.partition.text + " of " + ballot.forwarded.text +
                       " was forwarded, but the quorum agreed on a different result",
                   Cause::moved);
  }
  replicas_.settle(key);
}

// While a replica is missing, a split is no failure: the task waits for that vote. The same workers
// try again now and then, because a fault may pass.
Cause Voting::cause_of_split(Task& task, const Ballot& ballot) {
  constexpr Milliseconds kFirstPause{1000};
  constexpr std::int64_t kMaxDoublings = 6;
  constexpr std::int64_t kMaxTies = 20;  // They take 16 minutes, far longer than a reboot.
  const std::int64_t votes = std::ranges::count_if(ballot.copies, [this](const auto& entry) {
    const Worker* worker = workers_.find(entry.first);
    return !workers_.is_quarantined(entry.first) &&
           (entry.second.done || (worker != nullptr && worker->online));
  });
  const std::int64_t possible_votes = std::ranges::count_if(
      workers_.devices(), [&](const Worker& worker) { return may_run(worker, task.partition()); });
  const std::int64_t replicas = std::clamp<std::int64_t>(
      std::ssize(task.routes()), ballot.replication.replicas, ballot.replication.max_votes());
  if (votes >= std::min(replicas, possible_votes) || task.tie().count >= kMaxTies)
    return Cause::failed;
  task.count_tie(votes,
                 s_.now.steady + kFirstPause * (1 << std::min(task.tie().count, kMaxDoublings)));
  due_.status = true;
  return Cause::excused;
}

void Voting::on_split(Ballot& ballot, const protocol::Verdict& verdict) {
  Task* task = jobs_.find_task(verdict.task);
  if (task == nullptr || ballot.decided) return;
  // A replica that has contradicted itself is faulty even without a quorum.
  const bool has_culprit = judge(ballot, verdict);
  ballot.wanted = ballot.replication.max_votes();
  const bool goes_on = task->is(Task::State::voting) && add_replicas(*task);
  if (has_culprit || !goes_on) record_verdict(verdict, /*is_first=*/!goes_on);
  if (goes_on) return;
  const std::string why = "no quorum of its replicas agrees: " + verdict.reason;
  const Cause cause = cause_of_split(*task, ballot);
  if (task->is(Task::State::voting) || task->is(Task::State::dispatched)) {
    return replicas_.abort_vote(*task, why, cause);
  }
  lifecycle_.close_ballot(verdict.task);
  // Its first output has been used, and will never be confirmed.
  if (task->job().is(JobState::running)) attempts_.redo(*task, why, cause);
}

// Each vote counts once towards its worker's reputation. Returns whether any was new.
bool Voting::judge(Ballot& ballot, const protocol::Verdict& verdict) {
  bool has_news = false;
  const auto is_new = [&](const WorkerId& worker) {
    Attempt* replica = lookup(ballot.copies, worker);
    const bool found = replica != nullptr && replica->done && replica->judge();
    has_news = has_news || found;
    return found;
  };
  for (const WorkerId& worker : verdict.members) {
    if (is_new(worker)) reputations_.count_agreement(worker, verdict.task);
  }
  for (const WorkerId& worker : verdict.liars) {
    if (is_new(worker) && !has_other_decoders(ballot, worker, verdict.members) &&
        !is_unlike_voter(ballot, worker, verdict.members))
      reputations_.count_fault(worker, verdict.task, verdict.reason);
  }
  return has_news;
}

void Voting::record_verdict(const protocol::Verdict& verdict, bool is_first) {
  const bool is_split = static_cast<Outcome>(verdict.outcome) == Outcome::split;
  if (is_first) ++(is_split ? tally_.split : tally_.agreed);
  ballots_.add_verdict(
      {s_.now.unix_ms, verdict.task, verdict.members, verdict.liars, verdict.reason});
  io_.log(verdict.liars.empty() ? Log::Level::info : Log::Level::warn, "verdict",
          {{"job", verdict.task.job.text},
           {"partition", verdict.task.partition.text},
           {"agree", names_of(verdict.members)},
           {"differ", names_of(verdict.liars)},
           {"why", verdict.reason}});
  Task* task = jobs_.find_task(verdict.task);
  if (task == nullptr) return;
  if (is_first) task->job().count_verdict();
  const EventFacts facts{list_of(verdict.members), list_of(verdict.liars), {}};
  lifecycle_.record(task->job(),
                    {.event = EventKind::vote,
                     .partition = verdict.task.partition.text,
                     .detail = reply::vote_detail({.agree = facts.agree, .differ = facts.differ}),
                     .facts = facts});
}

// The vote can no longer change the outcome. It is still judged, but holds no credit.
void Voting::defer_vote(const protocol::TaskKey& key, Attempt& replica) {
  if (replica.release_credit()) workers_.release_credit(replica.worker, key);
  workers_.set_vote_late(replica.worker, key, true);
}

void Voting::accuse(const protocol::TaskKey& key, const WorkerId& worker, const std::string& why) {
  Attempt* replica = ballots_.find_replica(key, worker);
  if (replica == nullptr || !replica->failure.empty()) return;
  replica->judge();
  reputations_.count_fault(worker, key, why);
  replicas_.lose(key, worker, why);
}

// ---- The voter ----------------------------------------------------------------------------------

// Votes with different numerics fingerprints can be compared only by value.
void Voting::request_values(Ballot& ballot, const protocol::Verdict& verdict) {
  for (const WorkerId& worker : verdict.members) {
    Attempt* replica = lookup(ballot.copies, worker);
    if (replica == nullptr || !replica->done) continue;
    replica->shown = true;
    if (ballot.stored && is_taken(ballot, *replica)) {
      if (!has_checkpoints(s_, verdict.task.job)) return replicas_.end_doubts(verdict.task);
      send_stored_values(verdict.task, *replica);
    } else if (replica->failure.empty() && (!ballot.decided || replica->doubted)) {
      io_.send_worker(worker,
                      protocol::TaskAssignment{{{verdict.task, replica->epoch, ballot.inputs}}});
    }
  }
}

void Voting::send_stored_values(const protocol::TaskKey& key, const Attempt& replica) {
  if (ballots_.voters().empty()) return;
  for (const protocol::TensorRef& output : replica.done->outputs) {
    const Tensor* tensor = s_.tensors.find(key.job, output.tensor);
    if (tensor != nullptr && tensor->location == Tensor::Location::memory &&
        tensor->ref == output) {
      io_.emit(SendValue{ballots_.voter(), {key, replica.epoch, output.tensor, tensor->data}});
    } else {
      io_.emit(SendStoredValue{ballots_.voter(), key, replica.epoch, output});
    }
  }
}

bool Voting::on_output(const WorkerId& worker, const bus::Arrival& arrival) {
  Attempt* replica = ballots_.find_replica(arrival.task, worker);
  if (replica == nullptr || !replica->shown || replica->epoch != arrival.epoch) return false;
  Ballot& ballot = *ballots_.find(arrival.task);
  if ((ballot.decided && !replica->doubted) || ballots_.voters().empty()) return false;
  // If this replica wins, its outputs need not be fetched again.
  if (!ballot.decided && ballot.forwarded.empty() && is_announced(*replica, arrival))
    replica->receive(arrival);
  io_.emit(SendValue{ballots_.voter(), arrival});
  return true;
}

void Voting::send_open_ballots() {
  for (const auto& [key, ballot] : ballots_) {
    const auto has_voted = [](const auto& entry) { return entry.second.done.has_value(); };
    if (std::ranges::any_of(ballot.copies, has_voted)) replicas_.send_ballot(key);
  }
}

void Voting::on_voter_hello(const Peer& voter, bool again) {
  constexpr std::size_t kMaxVoters = 16;
  if (again && std::ranges::count(ballots_.voters(), voter.id) > 0) return;
  ballots_.remove_voter(voter.id);
  if (ballots_.voters().size() >= kMaxVoters) return;
  ballots_.add_voter(voter.id);
  due_.status = true;
  send_open_ballots();
}

void Voting::on_voter_offline(const Peer& voter) {
  if (ballots_.voters().empty()) return;
  const bool was_deciding = ballots_.voters().back() == voter.id;
  ballots_.remove_voter(voter.id);
  due_.status = true;
  if (was_deciding) send_open_ballots();
}

}  // namespace hyps::hub
