#include "services/hub/dispatch/results.hpp"

#include <algorithm>

#include "services/hub/dispatch/ahead.hpp"
#include "services/hub/dispatch/rebalance.hpp"
#include "services/hub/jobs/answers.hpp"
#include "services/hub/jobs/frame_order.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/jobs/release.hpp"
#include "services/hub/jobs/timeline.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"
#include "services/hub/tasks/delivery.hpp"
#include "services/hub/tasks/recovery.hpp"
#include "services/hub/tasks/relays.hpp"
#include "services/hub/tasks/replicas.hpp"
#include "services/hub/verification/ballots.hpp"
#include "services/hub/verification/values.hpp"
#include "services/hub/workers/telemetry.hpp"

namespace hyps::hub {

namespace {

using Outputs = std::vector<std::pair<protocol::TensorRef, Blob>>;

// A resident output has no data here.
bool is_resident(const protocol::TensorRef& ref, const Blob& data) {
  return data.size() != ref.bytes;
}

// What a message of a worker is about, if the ledger agrees that the worker has this task.
struct Running : TaskPlace {
  Attempt& given;
};

std::optional<Running> dispatched_task(State& s, const WorkerId& worker,
                                       const protocol::TaskKey& key, Epoch epoch) {
  const auto at = s.jobs.find_task(key);
  Attempt* given = at ? at->task().running_on(worker) : nullptr;
  if (given == nullptr || given->epoch != epoch) return std::nullopt;
  return Running{*at, *given};
}

// A result nobody waits for. The worker may forget the task, unless it has or will have it by a
// newer order, or its result is just being stored.
void drop_stale(State& s, const WorkerId& worker, const protocol::TaskKey& key) {
  ++s.tally.stale_results;
  s.io.log(Log::Level::info, "result.stale",
           {{"worker", worker.text}, {"job", key.job.text}, {"partition", key.partition.text}});
  if (s.workers.find(worker) == nullptr || is_awaited(s, worker, key)) return;
  s.io.send_worker(worker, protocol::Forget{key});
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
                     [&](const auto& ref) { return has_tensor(partition.outputs, ref.tensor); });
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

// Not so once a result that waited for the disk was taken back, and another one waits in its place.
bool is_being_stored(const Task& task, const Outputs& outputs) {
  if (!task.is(Task::State::storing) || task.attempts().empty()) return false;
  const auto& done = task.attempts().front().done;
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
    s.models.demand(job.model).add_checkpoint(ref.bytes);
  }
}

void on_stored(State& s, const protocol::TaskKey& key, const Outputs& outputs,
               const std::vector<TimelineEvent>& events) {
  const auto found = s.jobs.find_task(key);
  if (!found) return;
  Job& job = *found->job;
  Task& task = job.tasks[found->index];
  if (!is_being_stored(task, outputs)) return;
  for (const auto& [ref, data] : outputs) {
    job.stored.insert_or_assign(ref.tensor, ref);
    job.resident.erase(ref.tensor);
    if (is_resident(ref, data)) job.resident.insert(ref.tensor);
  }
  task.mark_stored();
  job.summary.stored += std::ssize(events);
  s.suspects.clear(key);
  s.plans.count_run(key.plan, found->index);
  count_stored(s, job.summary, std::ssize(events), outputs);
  const TimelineEvent& stored = events[events.size() / 2];
  if (const WorkerId worker(stored.worker); s.workers.contains(worker)) {
    s.workers.note_stored(worker, static_cast<std::int64_t>(*stored.compute_ms * 1000.0));
    note_run(s.workers, s.due, worker, job.summary.model, found->partition(), *stored.compute_ms,
             s.now.steady);
  }
  if (s.ballots.is_undecided(key)) {
    task.end_attempts();  // it is kept until the vote is over
  } else {
    release_attempts(s, *found);
  }
  on_ballot_stored(s, key);
  for (const TimelineEvent& event : events) {
    job.pending_events.erase(event.n);
    tell(s, job.summary, event);
  }
  s.due.schedule = s.due.status = true;
  const bool answered = std::any_of(outputs.begin(), outputs.end(), [](const auto& output) {
    return output.first.tensor == partition::kAnswerTensor;
  });
  if (answered) return commit_in_order(s, job, [&s, id = key.job] { finish_job(s, id); });
  adopt_ahead(s, key.job);
}

// What came before its announcement, and is not what is announced, may be of a time before this
// task had these inputs.
void judge_early_outputs(State& s, const Running& at) {
  Attempt& given = at.given;
  const auto dropped = std::erase_if(given.received, [&](const auto& received) {
    return std::any_of(
        given.done->outputs.begin(), given.done->outputs.end(),
        [&](const auto& ref) { return ref.tensor == received.first && !is(received.second, ref); });
  });
  s.tally.stale_results += static_cast<std::int64_t>(dropped);
  if (dropped > 0) send_request(s, at, given, Inputs::none);
}

bool contradicts_vote(const State& s, const WorkerId& worker, const protocol::TaskDone& done) {
  const Attempt* copy = s.ballots.find_replica(done.task, worker);
  return copy != nullptr && copy->done && copy->done->outputs != done.outputs;
}

std::optional<store::Batch> outputs_batch(State& s, const protocol::TaskKey& key,
                                          const Outputs& outputs) {
  const auto found = s.jobs.find_task(key);
  if (!found) return std::nullopt;
  Job& job = *found->job;
  if (!is_being_stored(job.tasks[found->index], outputs)) return std::nullopt;
  store::Batch batch;
  bool answered = false;
  for (const auto& [ref, data] : outputs) {
    if (is_resident(ref, data)) continue;
    batch.puts.emplace_back(feature_map_key(key.job, ref.tensor), data);
    batch.puts.emplace_back(feature_map_ref_key(key.job, ref.tensor), encode_ref(ref));
    if (s.ballots.is_undecided(key)) {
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
    s.jobs.mark_unsaved(key.job);  // it is written with what follows at once
  } else {
    batch.puts.emplace_back(job_key(key.job), encode_job(job));
  }
  return batch;
}

void write_outputs(State& s, const protocol::TaskKey& key,
                   const std::shared_ptr<const Outputs>& outputs,
                   const std::optional<Blob>& report) {
  const auto at = s.jobs.find_task(key);
  if (!at || !is_being_stored(at->task(), *outputs)) return;
  Job& job = *at->job;
  auto events = stored_events(job, at->partition(), job.tasks[at->index].attempts().front());
  for (TimelineEvent& event : events) {
    event = note(s, job, event);
    job.pending_events.insert(event.n);
  }
  if (report) close_with_answer(s, job, *report);
  s.io.persist_until_done([&s, key, outputs] { return outputs_batch(s, key, *outputs); },
                          [&s, key, outputs, events] { on_stored(s, key, *outputs, events); });
}

// All outputs are here and right.
void store_outputs(State& s, const Running& at) {
  Outputs outputs;
  std::optional<Blob> report;
  for (const auto& ref : at.given.done->outputs) {
    outputs.emplace_back(ref, at.given.resident.contains(ref.tensor)
                                  ? Blob()
                                  : at.given.received.at(ref.tensor).data);
    if (ref.tensor == partition::kAnswerTensor) report = outputs.back().second;
  }
  if (report) {
    if (const Status status = check_report(*report); !status.ok()) {
      return fail_job(s, *at.job, at.partition().name.text + ": " + status.error().message);
    }
  }
  const protocol::TaskKey key = at.key();
  at.given.received.clear();
  at.task().begin_storing();
  const Worker* worker = s.workers.find(at.given.worker);
  s.workers.note_success(at.given.worker, key);
  const bool alone = s.ballots.find(key) == nullptr;
  at.job->made_by[at.index] = {at.given.worker, worker == nullptr ? 0 : worker->info.incarnation,
                               alone};
  if (alone) {
    const auto elapsed_ms = static_cast<double>((s.now.steady - at.given.given).count());
    const double compute_ms = static_cast<double>(at.given.done->compute_us) / 1000;
    s.plans.costs(key.plan).add_overhead(at.index, elapsed_ms - at.given.queued_ms - compute_ms);
  }
  release_attempts(s, at, WorkerId(at.given.worker));
  const auto shared = std::make_shared<const Outputs>(std::move(outputs));
  const auto write = [&s, key, shared, report] { write_outputs(s, key, shared, report); };
  if (!report) return write();
  if (worker != nullptr) s.workers.credits(worker->info.id).park(key);
  s.suspects.clear(key);
  commit_in_order(s, *at.job, write);
}

void store_when_complete(State& s, const Running& at) {
  if (!at.given.done) return;
  for (const auto& ref : at.given.done->outputs) {
    if (at.given.resident.contains(ref.tensor)) continue;
    const auto received = at.given.received.find(ref.tensor);
    if (received == at.given.received.end()) return;
    if (is(received->second, ref)) continue;
    const std::string why = "output " + ref.tensor + " is not what was announced";
    const WorkerId worker = at.given.worker;  // The attempt may end.
    accuse(s, at.key(), worker, why);
    return fail_attempt(s, at, worker, why);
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
    if (at->given.may_ask_again(s.now.steady)) send_request(s, *at, at->given, Inputs::all);
    return drop_stale(s, worker, done.task);
  }
  if (contradicts_vote(s, worker, done)) {
    const std::string why = "the outputs differ from those that the worker announced";
    accuse(s, done.task, worker, why);
    return fail_attempt(s, *at, worker, why);
  }
  if (!are_the_outputs(at->partition(), done.outputs)) {
    return fail_attempt(s, *at, worker, "the worker reported outputs that do not match the plan");
  }
  if (at->given.report(done, s.now.steady)) {
    judge_early_outputs(s, *at);
  } else if (at->given.may_ask_again(s.now.steady)) {
    // It says so again and renews its lease, yet its outputs are not on their way: it may not have
    // heard that they are wanted. One that sends them already ignores the order.
    send_request(s, *at, at->given, Inputs::none);
  }
  store_when_complete(s, *at);
}

void on_tensor(State& s, const WorkerId& worker, const bus::Arrival& arrival) {
  if (take_ahead(s, worker, arrival)) return;
  on_relayed_arrival(s, worker, arrival);
  const auto at = dispatched_task(s, worker, arrival.task, arrival.epoch);
  const bool is_wanted = at && has_tensor(at->partition().outputs, arrival.tensor);
  if (is_wanted) {
    s.plans.note_traffic(arrival.task, arrival.tensor, Way::result,
                         {worker, arrival.data.size(), arrival.wire_bytes});
    at->given.receive(arrival);
    store_when_complete(s, *at);
  }
  // Afterwards: it may just have been found out that the worker lies.
  const bool shown = show_to_voter(s, worker, arrival);
  if (!is_wanted && !shown) ++s.tally.stale_results;
}

void on_task_failed(State& s, const WorkerId& worker, const protocol::TaskFailed& failed) {
  const auto at = dispatched_task(s, worker, failed.task, failed.epoch);
  const std::string why = failed.message.substr(0, 1000);
  if (!at && s.ballots.find_replica(failed.task, worker) != nullptr) {
    return lose_copy(s, failed.task, worker, why, TakeBack::failed);
  }
  if (!at) return drop_stale(s, worker, failed.task);
  if (failed.permanent) {
    return fail_job(s, *at->job, at->partition().name.text + ": " + why);
  }
  fail_attempt(s, *at, worker, why);
}

}  // namespace hyps::hub
