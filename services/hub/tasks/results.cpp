#include "services/hub/tasks/results.hpp"

#include <algorithm>

#include "services/hub/jobs/answers.hpp"
#include "services/hub/jobs/frame_order.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/records/keys.hpp"
#include "services/hub/tasks/ahead.hpp"
#include "services/hub/tasks/orders.hpp"
#include "services/hub/tasks/quick.hpp"
#include "services/hub/tasks/rebalance.hpp"
#include "services/hub/tasks/recovery.hpp"
#include "services/hub/tasks/relays.hpp"
#include "services/hub/votes/ballot_ends.hpp"
#include "services/hub/votes/ballots.hpp"
#include "services/hub/votes/values.hpp"
#include "services/hub/workers/failures.hpp"
#include "services/hub/workers/model_paces.hpp"

namespace hyps::hub {

bool has_output(const partition::Partition& partition, const std::string& tensor) {
  return std::any_of(partition.outputs.begin(), partition.outputs.end(),
                     [&](const auto& output) { return output.name == tensor; });
}

namespace {

using Outputs = std::vector<std::pair<protocol::TensorRef, Blob>>;

// What a message of a worker is about, if the ledger agrees that the worker has this task.
struct Place {
  Job& job;
  const partition::Partition& partition;
  std::size_t index;
  Task& task;
  Attempt& given;
  [[nodiscard]] TaskPlace place() const { return {&job, index}; }
};

std::optional<Place> dispatched_task(State& s, const WorkerId& worker, const protocol::TaskKey& key,
                                     Epoch epoch) {
  const auto found = find_task(s, key);
  if (!found) return std::nullopt;
  Task& task = found->job->tasks[found->index];
  Attempt* given = task.with(worker);
  const bool same =
      task.state == Task::State::dispatched && given != nullptr && given->epoch == epoch;
  if (!same) return std::nullopt;
  const PlanState& plan = *s.find_plan(key.plan);
  return Place{*found->job, plan.plan.partitions[found->index], found->index, task, *given};
}

// A result nobody waits for. The worker may forget the task, unless it has or will have it by a
// newer order, or its result is just being stored.
void drop_stale(State& s, const WorkerId& worker, const protocol::TaskKey& key) {
  ++s.stale_results;
  s.log(Log::Level::info, "result.stale",
        {{"worker", worker.text}, {"job", key.job.text}, {"partition", key.partition.text}});
  if (s.find_worker(worker) == nullptr || is_awaited(s, worker, key)) return;
  s.send_worker(worker, protocol::Forget{key});
}

bool is(const Attempt::Received& received, const protocol::TensorRef& ref) {
  return received.data.size() == ref.bytes && received.digest == ref.digest;
}

bool are_the_outputs(const partition::Partition& partition,
                     const std::vector<protocol::TensorRef>& refs) {
  std::set<std::string> names;
  for (const auto& ref : refs) names.insert(ref.tensor);
  return refs.size() == partition.outputs.size() && names.size() == refs.size() &&
         std::all_of(refs.begin(), refs.end(),
                     [&](const auto& ref) { return has_output(partition, ref.tensor); });
}

// A fused task gives one event for each stage. Its times are attributed to the network.
std::vector<TimelineEvent> stored_events(const Job& job, const partition::Partition& partition,
                                         const Attempt& given) {
  std::vector<TimelineEvent> events;
  for (const PartitionName& stage : protocol::stages_of(partition.name)) {
    TimelineEvent& stored = events.emplace_back();
    if (given.sent) stored.sent_at = (*given.sent - job.accepted_at).count();
    if (given.told) stored.computed_at = (*given.told - job.accepted_at).count();
    stored.event = "stored";
    stored.partition = stage.text;
    stored.worker = given.worker.text;
    const bool is_main = stage == protocol::main_stage_of(partition.name);
    stored.compute_ms = is_main ? static_cast<double>(given.done->compute_us) / 1000.0 : 0;
    stored.load_ms = is_main ? static_cast<double>(given.done->load_us) / 1000.0 : 0;
    if (job.is_fused) stored.detail = "fused";
  }
  return events;
}

// Forwarded before its replicas have agreed.
bool is_unconfirmed(State& s, const protocol::TaskKey& key) {
  const Ballot* ballot = find_ballot(s, key);
  return ballot != nullptr && !ballot->decided;
}

// Not so once a result that waited for the disk was taken back, and another one waits in its place.
bool is_being_stored(const Task& task, const Outputs& outputs) {
  if (task.state != Task::State::storing || task.dispatches.empty()) return false;
  const auto& done = task.dispatches.front().done;
  return done &&
         std::equal(outputs.begin(), outputs.end(), done->outputs.begin(), done->outputs.end(),
                    [](const auto& output, const auto& ref) { return output.first == ref; });
}

void count_stored(State& s, const JobSummary& job, std::int64_t partitions,
                  const Outputs& outputs) {
  s.tally.models[job.model].computed += partitions;
  if (!job.is_durable) return;
  s.tally.checkpoints += std::ssize(outputs);
  for (const auto& [ref, data] : outputs) {
    s.tally.checkpoint_bytes += static_cast<std::int64_t>(ref.bytes);
    s.demands[job.model].add_checkpoint(ref.bytes);
  }
}

void on_stored(State& s, const protocol::TaskKey& key, const Outputs& outputs,
               const std::vector<TimelineEvent>& events) {
  const auto found = find_task(s, key);
  if (!found) return;
  Job& job = *found->job;
  Task& task = job.tasks[found->index];
  if (!is_being_stored(task, outputs)) return;
  for (const auto& [ref, data] : outputs) job.stored.insert_or_assign(ref.tensor, ref);
  task.state = Task::State::stored;
  job.summary.stored += std::ssize(events);
  s.suspects.erase(key);
  ++s.find_plan(key.plan)->runs[found->index];
  count_stored(s, job.summary, std::ssize(events), outputs);
  const TimelineEvent& stored = events[events.size() / 2];
  if (Worker* worker = s.find_worker(WorkerId(stored.worker))) {
    ++worker->done;
    worker->compute_us += static_cast<std::int64_t>(*stored.compute_ms * 1000.0);
    note_run(s, worker->info.id, job.summary.model,
             s.find_plan(key.plan)->plan.partitions[found->index], *stored.compute_ms);
  }
  if (is_unconfirmed(s, key)) {
    task.dispatches.clear();  // it is kept until the vote is over
  } else {
    release_dispatches(s, task, key);
  }
  on_ballot_stored(s, key);
  for (const TimelineEvent& event : events) {
    job.pending_events.erase(event.n);
    tell(s, job.summary, event);
  }
  s.schedule_due = s.status_due = true;
  const bool answered = std::any_of(outputs.begin(), outputs.end(), [](const auto& output) {
    return output.first.tensor == partition::kAnswerTensor;
  });
  if (answered) return commit_in_order(s, job, [&s, id = key.job] { finish_job(s, id); });
  adopt_ahead(s, key.job);
}

// What came before its announcement, and is not what is announced, may be of a time before this
// task had these inputs.
void judge_early_outputs(State& s, const Place& at) {
  Attempt& given = at.given;
  const auto dropped = std::erase_if(given.received, [&](const auto& received) {
    return std::any_of(
        given.done->outputs.begin(), given.done->outputs.end(),
        [&](const auto& ref) { return ref.tensor == received.first && !is(received.second, ref); });
  });
  s.stale_results += static_cast<std::int64_t>(dropped);
  if (dropped > 0) ask_again(s, at.place(), given.worker);
}

bool contradicts_vote(State& s, const WorkerId& worker, const protocol::TaskDone& done) {
  const Copy* copy = find_copy(s, done.task, worker);
  return copy != nullptr && copy->done && copy->done->outputs != done.outputs;
}

std::optional<store::Batch> outputs_batch(State& s, const protocol::TaskKey& key,
                                          const Outputs& outputs) {
  const auto found = find_task(s, key);
  if (!found) return std::nullopt;
  Job& job = *found->job;
  if (!is_being_stored(job.tasks[found->index], outputs)) return std::nullopt;
  store::Batch batch;
  bool answered = false;
  for (const auto& [ref, data] : outputs) {
    batch.puts.emplace_back(feature_map_key(key.job, ref.tensor), data);
    batch.puts.emplace_back(feature_map_ref_key(key.job, ref.tensor), encode_ref(ref));
    if (is_unconfirmed(s, key)) {
      batch.puts.emplace_back(unconfirmed_key(key.job, key.partition), Blob{});
    }
    answered = answered || ref.tensor == partition::kAnswerTensor;
  }
  if (answered) {
    // In the record only: it is counted once stored.
    const std::int64_t stored = std::exchange(job.summary.stored, job.summary.partitions);
    add_closing_records(s, job, batch);
    job.summary.stored = stored;
  } else if (is_ahead(job)) {
    s.unsaved.insert(key.job);  // it is written with what follows at once
  } else {
    batch.puts.emplace_back(job_key(key.job), encode_job(job));
  }
  return batch;
}

void write_outputs(State& s, const protocol::TaskKey& key,
                   const std::shared_ptr<const Outputs>& outputs,
                   const std::optional<Blob>& report) {
  const auto at = find_task(s, key);
  if (!at || !is_being_stored(at->job->tasks[at->index], *outputs)) return;
  Job& job = *at->job;
  auto events = stored_events(job, s.plans.at(key.plan).plan.partitions[at->index],
                              job.tasks[at->index].dispatches.front());
  for (TimelineEvent& event : events) {
    event = note(s, job, event);
    job.pending_events.insert(event.n);
  }
  if (report) close_with_answer(s, job, *report);
  s.persist_until_done([&s, key, outputs] { return outputs_batch(s, key, *outputs); },
                       [&s, key, outputs, events] { on_stored(s, key, *outputs, events); });
}

// All outputs are here and right.
void store_outputs(State& s, const Place& at) {
  Outputs outputs;
  std::optional<Blob> report;
  for (const auto& ref : at.given.done->outputs) {
    outputs.emplace_back(ref, at.given.received.at(ref.tensor).data);
    if (ref.tensor == partition::kAnswerTensor) report = outputs.back().second;
  }
  if (report) {
    if (const Status status = check_report(*report); !status.ok()) {
      return fail_job(s, at.job, at.partition.name.text + ": " + status.error().message);
    }
  }
  const protocol::TaskKey key = key_of(at.job, at.partition);
  at.given.received.clear();
  at.task.state = Task::State::storing;
  Worker* worker = s.find_worker(at.given.worker);
  note_success(s, at.given.worker, key);
  const bool alone = find_ballot(s, key) == nullptr;
  at.job.made_by[at.index] = {at.given.worker, worker == nullptr ? 0 : worker->info.incarnation,
                              alone};
  if (alone) {
    const auto elapsed_ms = static_cast<double>((s.now.steady - at.given.given).count());
    const double compute_ms = static_cast<double>(at.given.done->compute_us) / 1000;
    s.plans.at(key.plan).costs.add_overhead(at.index, elapsed_ms - at.given.queued_ms - compute_ms);
  }
  release_dispatches(s, at.task, key, WorkerId(at.given.worker));
  const auto shared = std::make_shared<const Outputs>(std::move(outputs));
  const auto write = [&s, key, shared, report] { write_outputs(s, key, shared, report); };
  if (!report) return write();
  if (worker != nullptr) worker->credits.park(key);
  s.suspects.erase(key);
  commit_in_order(s, at.job, write);
}

// It was this worker's fault.
void fail_task(State& s, const Place& at, const std::string& why) {
  const WorkerId worker = at.given.worker;  // it goes with the dispatch
  note_failure(s, worker, key_of(at.job, at.partition));
  take_back(s, at.place(), worker, why, TakeBack::failed);
}

void store_when_complete(State& s, const Place& at) {
  if (!at.given.done) return;
  for (const auto& ref : at.given.done->outputs) {
    const auto received = at.given.received.find(ref.tensor);
    if (received == at.given.received.end()) return;
    if (is(received->second, ref)) continue;
    const std::string why = "output " + ref.tensor + " is not what was announced";
    accuse(s, key_of(at.job, at.partition), WorkerId(at.given.worker), why);
    return fail_task(s, at, why);
  }
  store_outputs(s, at);
}

}  // namespace

void on_task_done(State& s, const WorkerId& worker, const protocol::TaskDone& done) {
  note_computed(s, worker, done);
  if (take_ahead(s, worker, done)) return;
  const auto at = dispatched_task(s, worker, done.task, done.epoch);
  if (!at) return on_vote(s, worker, done) ? void() : drop_stale(s, worker, done.task);
  if (done.made_of != at->given.made_of) {
    // It renews its lease with the old one: perhaps the order did not reach it.
    if (s.now.steady - at->given.lease.sent >= kAskAgain) send_task(s, at->place(), worker);
    return drop_stale(s, worker, done.task);
  }
  if (contradicts_vote(s, worker, done)) {
    const std::string why = "the outputs differ from those that the worker announced";
    accuse(s, done.task, worker, why);
    return fail_task(s, *at, why);
  }
  if (!are_the_outputs(at->partition, done.outputs)) {
    return fail_task(s, *at, "the worker reported outputs that do not match the plan");
  }
  if (at->given.report(done, s.now.steady)) {
    judge_early_outputs(s, *at);
  } else if (s.now.steady - at->given.lease.sent >= kAskAgain) {
    // It says so again and renews its lease, yet its outputs are not on their way: it may not have
    // heard that they are wanted. One that sends them already ignores the order.
    ask_again(s, at->place(), worker);
  }
  store_when_complete(s, *at);
}

void on_tensor(State& s, const WorkerId& worker, const bus::Arrival& arrival) {
  if (take_ahead(s, worker, arrival)) return;
  on_relayed_arrival(s, worker, arrival);
  const auto at = dispatched_task(s, worker, arrival.task, arrival.epoch);
  const bool is_wanted = at && has_output(at->partition, arrival.tensor);
  if (is_wanted) {
    note_result(s, worker, arrival);
    at->given.receive(arrival);
    store_when_complete(s, *at);
  }
  // Afterwards: it may just have been found out that the worker lies.
  const bool shown = show_to_voter(s, worker, arrival);
  if (!is_wanted && !shown) ++s.stale_results;
}

void on_task_failed(State& s, const WorkerId& worker, const protocol::TaskFailed& failed) {
  const auto at = dispatched_task(s, worker, failed.task, failed.epoch);
  const std::string why = failed.message.substr(0, 1000);
  if (!at && find_copy(s, failed.task, worker) != nullptr) {
    return lose_copy(s, failed.task, worker, why, TakeBack::failed);
  }
  if (!at) return drop_stale(s, worker, failed.task);
  if (failed.permanent) {
    return fail_job(s, at->job, at->partition.name.text + ": " + why);
  }
  fail_task(s, *at, why);
}

}  // namespace hyps::hub
