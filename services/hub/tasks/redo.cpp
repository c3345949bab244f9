#include "services/hub/tasks/redo.hpp"

#include <algorithm>
#include <utility>

#include "services/hub/jobs/release.hpp"

namespace hyps::hub {

void redo_from(State& s, const TaskPlace& at, const std::string& why, TakeBack how) {
  Job& job = *at.job;
  std::set<std::string> wrong;
  std::vector<protocol::TaskKey> marked;
  for (const std::size_t i : job.plan->order) {
    const auto& partition = partition_of(job, i);
    const bool affected =
        i == at.index || std::any_of(partition.inputs.begin(), partition.inputs.end(),
                                     [&](const auto& input) { return wrong.contains(input.name); });
    if (!affected) continue;
    for (const auto& output : partition.outputs) {
      wrong.insert(output.name);
      job.stored.erase(output.name);
    }
    const protocol::TaskKey key = key_of(job, partition);
    marked.push_back(key);
    if (i != at.index) {
      release_attempts(s, {&job, i});
      close_ballot(s, key);
    } else if (Ballot* ballot = s.ballots.find(key)) {
      ballot->stored = false;
    }
    if (job.tasks[i].is(Task::State::stored)) --job.summary.stored;
    job.tasks[i].redo();
  }
  delete_feature_maps(s, job.summary.id, {wrong.begin(), wrong.end()}, std::move(marked));
  job.remade = true;
  job.held_result.reset();
  come_back(s, at, {}, why, how);
}

namespace {

void redo_all_of(State& s, Job& job, const WorkerId& worker) {
  const auto& partitions = job.plan->plan.partitions;
  const std::string why = worker.text + ", which computed it, returned a wrong result";
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    if (job.summary.state != JobState::running) return;
    Task& task = job.tasks[i];
    const protocol::TaskKey key = key_of(job, partitions[i]);
    if (task.running_on(worker) != nullptr) {
      if (s.ballots.find(key) == nullptr) take_back(s, {&job, i}, worker, why, TakeBack::moved);
      continue;
    }
    const auto maker = job.made_by.find(i);
    const bool is_its = maker != job.made_by.end() && maker->second.worker == worker;
    const bool is_made = task.is(Task::State::stored) || task.is(Task::State::storing);
    if (!is_made || !is_its || !maker->second.alone) continue;
    release_attempts(s, {&job, i});
    redo_from(s, {&job, i}, why, TakeBack::moved);
  }
}

}  // namespace

void redo_all_of_liars(State& s) {
  for (const WorkerId& worker : s.workers.take_newly_quarantined()) {
    for (auto& [sequence, job] : s.jobs.active()) {
      if (job.summary.state == JobState::running) redo_all_of(s, job, worker);
    }
  }
}

}  // namespace hyps::hub
