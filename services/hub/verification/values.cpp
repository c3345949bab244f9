#include "services/hub/verification/values.hpp"

// Values that a voter needs to tell: outputs of replicas, from them or from the store.
#include <algorithm>

#include "common/voting/compare.hpp"
#include "services/hub/tasks/replicas.hpp"

namespace hyps::hub {

namespace {

// What was or will be taken: these outputs are the ledger's own.
bool is_taken(const Ballot& ballot, const Attempt& copy) {
  const auto taken = ballot.copies.find(ballot.forwarded);
  if (taken == ballot.copies.end() || !taken->second.done) return false;
  return std::is_permutation(copy.done->outputs.begin(), copy.done->outputs.end(),
                             taken->second.done->outputs.begin(),
                             taken->second.done->outputs.end());
}

// False: there is nothing left to compare with.
bool keeps_feature_maps(const State& s, const JobId& job) {
  if (s.jobs.find(job) != nullptr) return true;
  const auto* finished = s.finished.find(job);
  return finished != nullptr && finished->has_feature_maps &&
         finished->summary.state == JobState::done;  // of a failed job its input is kept
}

void show_stored(State& s, const protocol::TaskKey& key, const Attempt& copy) {
  if (s.ballots.voters().empty()) return;
  for (const auto& output : copy.done->outputs) {
    s.io.emit(SendStoredValue{s.ballots.voter(), key, copy.epoch, output});
  }
}

}  // namespace

// The outputs of these are needed to tell: they are sent here, and on to the voter.
void show_values(State& s, Ballot& ballot, const protocol::Verdict& verdict) {
  for (const WorkerId& worker : verdict.members) {
    const auto at = ballot.copies.find(worker);
    if (at == ballot.copies.end() || !at->second.done) continue;
    Attempt& copy = at->second;
    copy.shown = true;
    if (ballot.stored && is_taken(ballot, copy)) {
      if (!keeps_feature_maps(s, verdict.task.job)) return end_doubts(s, verdict.task);
      show_stored(s, verdict.task, copy);
    } else if (copy.failure.empty() && (!ballot.decided || copy.doubted)) {
      s.io.send_worker(worker, protocol::Run{verdict.task, copy.epoch, ballot.inputs, false});
    }
  }
}

void show_taken(State& s, const protocol::TaskKey& key, const Ballot& ballot) {
  for (const auto& [worker, copy] : ballot.copies) {
    if (copy.shown && !copy.doubted && is_taken(ballot, copy)) show_stored(s, key, copy);
  }
}

bool show_to_voter(State& s, const WorkerId& worker, const bus::Arrival& arrival) {
  const Attempt* copy = s.ballots.find_replica(arrival.task, worker);
  if (copy == nullptr || !copy->shown || copy->epoch != arrival.epoch) return false;
  Ballot& ballot = *s.ballots.find(arrival.task);
  if ((ballot.decided && !copy->doubted) || s.ballots.voters().empty()) return false;
  if (const double scale = voting::scale_of(arrival.data); scale > ballot.scale) {
    ballot.scale = scale;
    s.ballots.note_change(ballot);
    send_ballot(s, arrival.task);
  }
  s.io.emit(SendValue{s.ballots.voter(), arrival});
  return true;
}

}  // namespace hyps::hub
