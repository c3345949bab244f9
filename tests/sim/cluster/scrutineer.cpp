#include "scrutineer.hpp"

#include <algorithm>
#include <variant>

#include "model.hpp"
#include "services/hub/scheduler/electorate.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::sim {

namespace {

const hub::Attempt* find_copy(const hub::State& state, const protocol::TaskKey& task,
                              const WorkerId& worker) {
  const auto* ballot = state.ballots.find(task);
  if (ballot == nullptr) return nullptr;
  const auto copy = ballot->copies.find(worker);
  return copy == ballot->copies.end() ? nullptr : &copy->second;
}

bool is_quarantined(const hub::State& state, const WorkerId& worker) {
  const auto known = state.workers.reputations().find(worker);
  return known != state.workers.reputations().end() && known->second.quarantined;
}

bool has_lied(const hub::State& state, const WorkerId& worker) {
  const auto known = state.workers.reputations().find(worker);
  return known != state.workers.reputations().end() && known->second.lies > 0;
}

// Whether the task makes the job's result, although a stored output still awaits its verdict.
bool is_early_report(const hub::State& state, const protocol::TaskKey& task) {
  const auto* part = unfused_partition_of(task);
  return part != nullptr && part->kind == partition::Kind::report &&
         std::ranges::any_of(state.ballots.keys(task.job), [&](const protocol::TaskKey& key) {
           return key != task && state.ballots.is_undecided(key) && state.ballots.at(key).stored;
         });
}

// Whether the task is being voted on, and a trusted holder of its partition has not been asked.
bool can_be_joined(const hub::State& state, const hub::Task& task) {
  return task.is(hub::Task::State::voting) &&
         std::ranges::any_of(task.routes(), [&](const auto& route) {
           return find_copy(state, task.key(), route.worker) == nullptr &&
                  !is_quarantined(state, route.worker) &&
                  hub::objection_to_task(state, task, route.worker, hub::As::replica) >=
                      hub::Objection::busy;
         });
}

Scrutineer::Made made_of(const std::vector<protocol::TensorRef>& outputs) {
  Scrutineer::Made made;
  for (const auto& output : outputs) made[output.tensor] = output.digest;
  return made;
}

}  // namespace

// ---- verdicts -----------------------------------------------------------------------------------

void Scrutineer::before(const hub::State& state, const hub::Event& event) {
  const auto* message = std::get_if<hub::FromPeer>(&event);
  if (message == nullptr) return;
  const auto* verdict = std::get_if<protocol::Verdict>(&message->message);
  if (verdict == nullptr) return;
  note_verdict(state, *verdict);
  note_tie(state, *verdict);
}

// A replica that was late at two ticks must have been replaced by now.
void Scrutineer::check_late_replicas(const hub::State& state) {
  std::set<protocol::TaskKey> waiting;
  for (const protocol::TaskKey& key : state.ballots.keys()) {
    const hub::Ballot& ballot = state.ballots.at(key);
    const hub::Task* task = state.jobs.find_task(key);
    if (task == nullptr || !can_be_joined(state, *task) || !state.io.is_connected()) continue;
    const auto on_time = std::ranges::count_if(ballot.copies, [&](const auto& entry) {
      return !entry.second.is_awaited() || !hub::is_late(state, *task, ballot, entry.second);
    });
    if (on_time >= ballot.replication.quorum) continue;
    waiting.insert(key);
    if (waits_for_late_.contains(key))
      world_.violate("the vote on " + key.partition.text +
                     " waits for a late replica, although another is free");
  }
  waits_for_late_ = std::move(waiting);
}

void Scrutineer::note_tie(const hub::State& state, const protocol::Verdict& verdict) {
  const hub::Task* task = state.jobs.find_task(verdict.task);
  if (verdict.outcome != static_cast<std::uint32_t>(protocol::Verdict::Outcome::split) ||
      task == nullptr || !can_be_joined(state, *task))
    return;
  const hub::Ballot& ballot = state.ballots.at(verdict.task);
  if (ballot.number == verdict.number && std::ssize(ballot.copies) < ballot.replication.max_votes())
    must_go_on_ = verdict.task;
}

// What the partition was made of, if it is still there.
std::optional<std::map<std::string, Blob>> Scrutineer::inputs_of(
    const hub::State& state, const protocol::TaskKey& task,
    const partition::Partition& part) const {
  const auto* job = state.jobs.find(task.job);
  if (job == nullptr) return std::nullopt;
  const auto& stored = job->tensors();
  std::map<std::string, Blob> inputs;
  for (const auto& input : part.inputs) {
    const auto ref = stored.find(input.name);
    const auto data = world_.disk.now().get(hub::feature_map_key(task.job, input.name));
    if (ref == stored.end() || !data.ok()) return std::nullopt;
    if (digest_of(data->bytes()) != ref->second.ref.digest) return std::nullopt;
    inputs[input.name] = *data;
  }
  return inputs;
}

// All have voted and a quorum agrees: whoever has announced something else is to be named.
void Scrutineer::note_verdict(const hub::State& state, const protocol::Verdict& verdict) {
  const auto* ballot = state.ballots.find(verdict.task);
  const auto* part = unfused_partition_of(verdict.task);
  const bool agreed =
      verdict.outcome == static_cast<std::uint32_t>(protocol::Verdict::Outcome::agreed);
  if (!agreed || part == nullptr || ballot == nullptr) return;
  if (ballot->number != verdict.number) return;
  const auto inputs = inputs_of(state, verdict.task, *part);
  if (!inputs) return;
  std::vector<Vote> votes;
  std::map<WorkerId, Made> honest;
  for (const auto& [worker, copy] : ballot->copies) {
    if (copy.is_awaited()) return;
    if (!copy.done) continue;
    votes.push_back({worker, copy.done->outputs, !is_quarantined(state, worker),
                     std::ranges::count(verdict.liars, worker) > 0, !copy.failure.empty()});
    for (const auto& [name, data] : compute(*part, *inputs, workers_.at(worker).arithmetic)) {
      honest[worker][name] = digest_of(data.bytes());
    }
  }
  note_lies(verdict.task.job, votes, static_cast<std::size_t>(ballot->replication.quorum), honest);
}

void Scrutineer::note_lies(const JobId& job, const std::vector<Vote>& votes, std::size_t quorum,
                           const std::map<WorkerId, Made>& honest) {
  const auto counting = static_cast<std::size_t>(
      std::count_if(votes.begin(), votes.end(), [](const Vote& vote) { return vote.counts; }));
  if (counting >= 2 * quorum) return;  // two quorums may contradict each other
  for (const Vote& vote : votes) {
    const Made made = made_of(vote.outputs);
    if (made == honest.at(vote.worker)) continue;
    const auto contradicts = [&](const Vote& other) {
      return other.counts && !other.is_named && made_of(other.outputs) == honest.at(other.worker) &&
             workers_.at(other.worker).arithmetic == workers_.at(vote.worker).arithmetic;
    };
    const auto of_its_kind =
        static_cast<std::size_t>(std::count_if(votes.begin(), votes.end(), contradicts));
    const bool tolerable = std::any_of(made.begin(), made.end(), [&](const auto& output) {
      return world_.tolerable_lies.contains(output.second);
    });
    if (of_its_kind >= quorum) must_be_named_.insert(vote.worker);
    if (all_is_well_ && !tolerable && !vote.is_lost) will_be_named_.emplace(vote.worker, job);
  }
}

void Scrutineer::after(const hub::State& state, const hub::Event& event) {
  // Lateness depends on the hub's lag, which the tick has just updated.
  if (std::holds_alternative<hub::Tick>(event)) check_late_replicas(state);
  for (const auto& [worker, reputation] : state.workers.reputations()) {
    const auto known = workers_.find(worker);
    const bool honest = known == workers_.end() || known->second.lies == 0;
    const bool accused = reputation.lies > 0 || reputation.quarantined;
    if (honest && accused) world_.violate(worker.text + " is honest, and accused of lying");
  }
  for (const WorkerId& worker : must_be_named_) {
    if (has_lied(state, worker)) continue;
    world_.violate(worker.text + " has lied to a quorum of its own arithmetic, and is not named");
  }
  must_be_named_.clear();
  if (const auto tied = std::exchange(must_go_on_, std::nullopt);
      tied && !state.ballots.contains(*tied))
    world_.violate("a tie ends the vote on " + tied->partition.text +
                   ", although a further replica could break it");
  // A vote in doubt is not checked any further once the outputs to compare it with are deleted.
  std::erase_if(will_be_named_, [&](const auto& lie) {
    const hub::Job* job = state.jobs.find(lie.second);
    return job != nullptr && job->has_recomputed();
  });
}

std::string Scrutineer::unnamed(const hub::State& state) const {
  for (const auto& [worker, job] : will_be_named_) {
    const auto* known = state.workers.find(worker);
    const bool there = known != nullptr && known->online;
    if (there && !has_lied(state, worker)) return worker.text + " has lied, and is not named";
  }
  return {};
}

// ---- what goes out ------------------------------------------------------------------------------

void Scrutineer::on_send(const hub::State& state, const hub::Send& send) {
  if (const auto* ballot = std::get_if<protocol::Ballot>(&send.message)) {
    check_ballot(state, send, *ballot);
  }
  const auto* assignment = std::get_if<protocol::TaskAssignment>(&send.message);
  if (assignment == nullptr) return;
  const auto* run = &assignment->steps.front();
  const WorkerId worker(send.to.id);
  if (state.checks.awaits(worker, run->task)) return;  // It belongs to no job.
  check_unseen(state, worker, *run);
  check_standby(state, worker, *run);
  check_quorum(state, run->task);
  if (given_.emplace(run->task, worker).second && is_early_report(state, run->task))
    world_.violate("the report of job " + run->task.job.text + " begins before all verdicts");
}

void Scrutineer::check_ballot(const hub::State& state, const hub::Send& send,
                              const protocol::Ballot& ballot) {
  if (send.to.role != bus::Role::voter) {
    world_.violate("a ballot is shown to " + bus::to_string(send.to));
  }
  for (const auto& vote : ballot.votes) {
    if (!vote.counts || !is_quarantined(state, vote.worker)) continue;
    world_.violate("the vote of " + vote.worker.text + ", which is in quarantine, is counted");
  }
}

// In the mode `majority`, a task's first ballot begins with a quorum.
void Scrutineer::check_quorum(const hub::State& state, const protocol::TaskKey& key) {
  const hub::Task* task = state.jobs.find_task(key);
  if (task == nullptr || !task->is(hub::Task::State::voting) || world_.asks_all_replicas ||
      !task->partition().replication.has_reserves() || task->failures() + task->tie().count > 0)
    return;
  const hub::Ballot& ballot = state.ballots.at(key);
  const auto first_voters = std::ranges::count_if(ballot.copies, [&](const auto& entry) {
    return !entry.second.has_joined && !has_lied(state, entry.first);
  });
  if (first_voters > ballot.replication.quorum)
    world_.violate("more than a quorum computes " + key.partition.text + " without a reason");
}

// Who sees a result may repeat it.
void Scrutineer::check_unseen(const hub::State& state, const WorkerId& worker,
                              const protocol::TaskAssignment::Step& run) {
  const partition::Plan* plan = find_plan(run.task.plan);
  const hub::Attempt* here = find_copy(state, run.task, worker);
  const bool seen_before =
      here != nullptr && here->done;  // it is asked to show what it has made of it
  if (plan == nullptr || seen_before) return;
  for (const auto& part : tasks_of(*plan)) {
    for (const auto& output : part.outputs) {
      const bool shown = std::any_of(run.inputs.begin(), run.inputs.end(),
                                     [&](const auto& ref) { return ref.tensor == output.name; });
      const hub::Attempt* copy = find_copy(state, {run.task.job, run.task.plan, part.name}, worker);
      if (!shown || copy == nullptr || !copy->is_awaited()) continue;
      world_.violate(worker.text + " is shown " + output.name + " of job " + run.task.job.text +
                     " before it has voted on it");
    }
  }
}

// Who stands by is not asked for what the one before it, which has nothing to do, is late with
// nothing and has not failed at it lately, is there for.
void Scrutineer::check_standby(const hub::State& state, const WorkerId& worker,
                               const protocol::TaskAssignment::Step& run) {
  const auto* part = unfused_partition_of(run.task);
  const auto* plan = state.plans.find(run.task.plan);
  if (part == nullptr || plan == nullptr) return;
  const bool standby = part->replication.replicas > 1 && !part->replication.votes();
  const PartitionName name = hub::declared_name(part->name);
  const auto routes = plan->routes.find(name);
  const bool again = given_.contains({run.task, worker});
  if (!standby || again || worker.text == kAccelerator || routes == plan->routes.end()) return;
  if (state.jobs.find_task(run.task)->job().pinned(name) != nullptr) return;  // It is a test.
  for (const protocol::Route& route : routes->second) {
    if (route.worker == worker) return;
    const auto* known = state.workers.find(route.worker);
    const bool idle = known != nullptr && known->online && known->assigned &&
                      known->credits.empty() && !known->straggles_with &&
                      state.tensors.expected_tasks(route.worker, run.task).empty();
    if (!idle || is_quarantined(state, route.worker)) continue;
    if (state.health.failed_at(*known, *plan, name)) continue;
    if (part->safe_zone && !known->info.safe_zone) continue;
    // The ranking may prefer a standby that is faster, or to which the camera belongs.
    const hub::Task& task = *state.jobs.find_task(run.task);
    const hub::Worker& chosen = state.workers.at(worker);
    const auto finish_ms = [&](const auto& who) {
      return hub::transfer_ms(task, who) + hub::compute_ms(state, task, who);
    };
    if (!hub::has_loaded(*known, plan->id, name) ||
        chosen.sources.contains(task.job().summary().source) ||
        finish_ms(chosen) < finish_ms(*known)) {
      continue;
    }
    world_.violate(part->name.text + " is given to " + worker.text + ", while " +
                   route.worker.text + " is there for it");
  }
}

}  // namespace hyps::sim
