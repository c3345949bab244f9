#include "services/hub/jobs/release.hpp"

#include <algorithm>

#include "services/hub/scheduler/shared_inputs.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

void release_attempts(State& s, const TaskPlace& at, const WorkerId& except) {
  const protocol::TaskKey key = at.key();
  for (const WorkerId& id : at.task().workers()) {
    if (id == except) continue;
    at.task().end_attempt(id);
    s.workers.release_credit(id, key);
    const Worker* worker = s.workers.find(id);
    if (worker != nullptr && worker->straggles_with == key) continue;
    if (at.task().is(Task::State::stored)) {
      s.io.acknowledge(id, key);
    } else {
      s.io.send_worker(id, protocol::Forget{key});
    }
  }
  s.due.schedule = true;
}

void release_replica(State& s, const protocol::TaskKey& key, const WorkerId& id, Attempt& replica) {
  s.workers.set_vote_late(id, key, false);
  if (replica.release_credit()) s.workers.release_credit(id, key);
  replica.doubted = false;
  s.due.schedule = true;
}

void erase_ballot(State& s, const protocol::TaskKey& key) {
  const auto is_shown = [](const auto& entry) { return entry.second.shown; };
  if (std::ranges::any_of(s.ballots.at(key).copies, is_shown)) s.io.emit(StopValues{key});
  s.ballots.remove(key);
}

void close_ballot(State& s, const protocol::TaskKey& key) {
  Ballot* ballot = s.ballots.find(key);
  if (ballot == nullptr) return;
  for (auto& [worker, replica] : ballot->copies) {
    release_replica(s, key, worker, replica);
    s.io.send_worker(worker, protocol::Forget{key});
  }
  erase_ballot(s, key);
}

void drop_tasks(State& s, Job& job) {
  for (TaskPlace at{&job, 0}; at.index < job.tasks.size(); ++at.index) {
    Task& task = at.task();
    if (!task.is(Task::State::stored) || s.ballots.is_undecided(at.key()))
      close_ballot(s, at.key());
    if (task.is(Task::State::idle) || task.is(Task::State::stored)) continue;
    release_attempts(s, at);
    task.reset();
  }
  s.due.schedule = true;
}

void release_kept_results(State& s, const Job& job) {
  for (const auto& [index, maker] : job.made_by) {
    const Worker* worker = s.workers.find(maker.worker);
    if (worker == nullptr || worker->info.incarnation != maker.incarnation) continue;
    const partition::Partition& partition = job.plan->plan.partitions[index];
    const bool keeps =
        std::any_of(partition.outputs.begin(), partition.outputs.end(), [&](const auto& output) {
          const auto stored = job.stored.find(output.name);
          return stored != job.stored.end() && keeps_result(s, *worker, stored->second.bytes);
        });
    if (keeps) s.io.send_worker(maker.worker, protocol::Forget{key_of(job, partition)});
  }
}

void delete_feature_maps(State& s, const JobId& id, std::vector<std::string> tensors,
                         std::vector<protocol::TaskKey> marked) {
  const auto build = [&s, id, tensors = std::move(tensors),
                      marked = std::move(marked)]() -> std::optional<store::Batch> {
    const Job* job = s.jobs.find(id);
    store::Batch batch;
    // Should it be lost in a power cut, feature maps count as stored again, and damage is found
    // again. What a vote has found wrong is not: the ballot is lost too.
    batch.sync = !marked.empty();
    for (const auto& tensor : tensors) {
      if (job != nullptr && job->stored.contains(tensor)) continue;
      batch.deletes.push_back(feature_map_key(id, tensor));
      batch.deletes.push_back(feature_map_ref_key(id, tensor));
    }
    for (const auto& key : marked) {
      if (s.ballots.is_undecided(key)) continue;
      batch.deletes.push_back(unconfirmed_key(key.job, key.partition));
    }
    if (batch.deletes.empty()) return std::nullopt;
    return batch;
  };
  s.io.persist_until_done(build, [] {});
}

}  // namespace hyps::hub
