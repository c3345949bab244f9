#include "services/hub/dispatch/collector.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/cluster/messaging/parcel.hpp"
#include "services/hub/scheduler/objections.hpp"
#include "services/hub/tuning.hpp"
#include "services/hub/workers/telemetry.hpp"

namespace hyps::hub {

namespace {

// The fence: a message counts only from the worker of an attempt, and in its epoch.
Attempt* find_running(Task* task, const WorkerId& worker, Epoch epoch) {
  Attempt* attempt = task == nullptr ? nullptr : task->running_on(worker);
  return attempt != nullptr && attempt->epoch == epoch ? attempt : nullptr;
}

Attempt* find_chained(Task* task, const WorkerId& worker, Epoch epoch) {
  Attempt* attempt =
      task != nullptr && task->job().is(JobState::running) ? task->chained() : nullptr;
  return attempt != nullptr && attempt->worker == worker && attempt->epoch == epoch ? attempt
                                                                                    : nullptr;
}

bool has_chained_outputs(const Task& task) {
  return task.chained() != nullptr && task.chained()->is_complete();
}

bool is_as_announced(const Attempt::Received& received, const protocol::TensorRef& ref) {
  return received.data.size() == ref.bytes && received.digest == ref.digest;
}

bool are_the_outputs(const partition::Partition& partition,
                     const std::vector<protocol::TensorRef>& refs) {
  return refs.size() == partition.outputs.size() &&
         std::ranges::all_of(partition.outputs, [&](const cnn::Value& output) {
           return std::ranges::count(refs, output.name, &protocol::TensorRef::tensor) == 1;
         });
}

std::vector<CheckpointNote> checkpoint_notes(const Task& task) {
  std::vector<CheckpointNote> notes;
  for (const protocol::TensorRef& ref : task.attempts().front().done->outputs) {
    if (!task.job().is_durable() || ref.tensor == partition::kAnswerTensor) continue;
    cnn::Value value = *std::ranges::find(task.partition().outputs, ref.tensor, &cnn::Value::name);
    // The plan knows no shape for encoded data, such as a list of regions.
    if (const auto bytes = static_cast<std::int64_t>(ref.bytes); value.bytes() != bytes)
      value = {ref.tensor, cnn::DType::u8, {bytes}};
    notes.push_back({std::move(value), ref.digest});
  }
  return notes;
}

// A fused task gives one event for each stage. Its times are attributed to the network.
std::vector<TimelineEvent> stored_events(const Task& task) {
  const Attempt& attempt = task.attempts().front();
  const Milliseconds accepted_at = task.job().accepted_at();
  const std::vector<PartitionName> stages = task.stages();
  const PartitionName& main_stage = stages[stages.size() / 2];
  std::vector<TimelineEvent> events;
  for (const PartitionName& stage : stages) {
    TimelineEvent event{
        .event = EventKind::stored, .partition = stage.text, .worker = attempt.worker.text};
    if (attempt.sent) event.sent_at = (*attempt.sent - accepted_at).count();
    if (attempt.told) event.computed_at = (*attempt.told - accepted_at).count();
    event.compute_ms =
        stage == main_stage ? static_cast<double>(attempt.done->compute_us) / 1000 : 0;
    event.load_ms = stage == main_stage ? static_cast<double>(attempt.done->load_us) / 1000 : 0;
    if (stages.size() > 1) event.detail = "fused";
    events.push_back(std::move(event));
  }
  events.back().checkpoints = checkpoint_notes(task);
  return events;
}

}  // namespace

Collector::Collector(State& state, JobStore& store, Publisher& publisher, Lifecycle& lifecycle,
                     Delivery& delivery, Attempts& attempts, Voting& voting,
                     Accelerators& accelerators, SecondTries& second_tries, Checker& checker)
    : Rules(state),
      jobs_(state.jobs),
      workers_(state.workers),
      plans_(state.plans),
      models_(state.models),
      suspects_(state.suspects),
      store_(store),
      publisher_(publisher),
      lifecycle_(lifecycle),
      delivery_(delivery),
      attempts_(attempts),
      voting_(voting),
      accelerators_(accelerators),
      second_tries_(second_tries),
      checker_(checker) {}

void Collector::on_task_done(const WorkerId& worker, const protocol::TaskDone& done) {
  if (checker_.on_done(worker, done)) return;
  update_costs(worker, done);
  Task* task = jobs_.find_task(done.task);
  if (Attempt* chained = find_chained(task, worker, done.epoch)) {
    chained->report(done, s_.now.steady);
    return adopt_chained(task->job());
  }
  Attempt* attempt = find_running(task, worker, done.epoch);
  if (attempt == nullptr) {
    const Attempt* replica = s_.ballots.find_replica(done.task, worker);
    const bool is_new = replica != nullptr && replica->is_awaited();
    if (!voting_.on_vote(worker, done)) return drop_stale(worker, done.task);
    return is_new ? plans_.count_own_run(done.task, worker) : void();
  }
  if (done.made_of != attempt->made_of) {
    // The worker renews its lease with an older assignment, so the current one may have been lost.
    if (attempt->may_ask_again(s_.now.steady)) delivery_.send(*task, *attempt, Inputs::all);
    return drop_stale(worker, done.task);
  }
  const Attempt* vote = s_.ballots.find_replica(done.task, worker);
  if (vote != nullptr && vote->done && vote->done->outputs != done.outputs) {
    return reject(*task, worker, "the outputs differ from those that the worker announced");
  }
  const bool is_first = attempt->report(done, s_.now.steady);
  delivery_.on_computed(*task, worker);
  // A repeated report means that the request for the outputs may have been lost.
  bool must_ask = !is_first && attempt->may_ask_again(s_.now.steady);
  // An output that arrived before the report may stem from other inputs.
  for (const protocol::TensorRef& ref : done.outputs) {
    const Attempt::Received* early = lookup(attempt->received, ref.tensor);
    if (!is_first || early == nullptr || is_as_announced(*early, ref)) continue;
    attempt->received.erase(ref.tensor);
    ++tally_.stale_results;
    must_ask = true;
  }
  if (must_ask) delivery_.send(*task, *attempt, Inputs::none);
  store_if_complete(*task, *attempt);
}

void Collector::on_tensor(const WorkerId& worker, const bus::Arrival& arrival) {
  if (checker_.on_tensor(worker, arrival)) return;
  Task* task = jobs_.find_task(arrival.task);
  if (task != nullptr && !has_tensor(task->partition().outputs, arrival.tensor)) task = nullptr;
  Attempt* chained = find_chained(task, worker, arrival.epoch);
  if (chained != nullptr && arrival.data.size() <= bus::kSmallTensorBytes) {
    chained->receive(arrival);
    return adopt_chained(task->job());
  }
  delivery_.on_stream_ended(worker, arrival);
  if (!voting_.is_authentic(worker, arrival)) {
    if (Task* forged = jobs_.find_task(arrival.task);
        find_running(forged, worker, arrival.epoch) != nullptr)
      attempts_.fail(*forged, worker, "output " + arrival.tensor + " has a forged digest");
    return;
  }
  Attempt* attempt = find_running(task, worker, arrival.epoch);
  if (attempt != nullptr) {
    plans_.note_traffic(arrival.task, arrival.tensor, Way::result,
                        {worker, arrival.data.size(), arrival.wire_bytes});
    attempt->receive(arrival);
    store_if_complete(*task, *attempt);
  }
  // This comes last, because the worker may just have been found faulty.
  if (!voting_.on_output(worker, arrival) && attempt == nullptr) ++tally_.stale_results;
}

// The winner's outputs are here already if the voter has compared their values.
void Collector::on_verdict(const protocol::Verdict& verdict) {
  if (checker_.on_verdict(verdict)) return;
  voting_.on_verdict(verdict);
  Task* task = jobs_.find_task(verdict.task);
  const Ballot* ballot = s_.ballots.find(verdict.task);
  const Attempt* attempt =
      task == nullptr || ballot == nullptr ? nullptr : task->running_on(ballot->forwarded);
  if (attempt != nullptr && attempt->is_complete()) store_if_complete(*task, *attempt);
}

void Collector::on_task_failed(const WorkerId& worker, protocol::TaskFailure failed) {
  if (checker_.on_failed(worker, failed)) return;
  failed.message = failed.message.substr(0, 1000);
  Task* task = jobs_.find_task(failed.task);
  const Attempt* replica = s_.ballots.find_replica(failed.task, worker);
  if (find_running(task, worker, failed.epoch) != nullptr) {
    // A replica cannot fail a job by itself.
    const bool decides = replica == nullptr && abilities_of(workers_.at(worker)).is_exact;
    if (!failed.is_permanent() || !decides) return attempts_.fail(*task, worker, failed.message);
    return second_tries_.on_rejected(*task, worker, failed);
  }
  if (replica == nullptr || replica->epoch != failed.epoch) return drop_stale(worker, failed.task);
  voting_.on_replica_failed(worker, failed);
}

void Collector::update_costs(const WorkerId& id, const protocol::TaskDone& done) {
  const double ms = static_cast<double>(done.compute_us) / 1000;
  if (!workers_.note_computed(id, done.task, ms, s_.now.steady)) return;
  due_.schedule = true;
  const PlanState* plan = plans_.find(done.task.plan);
  const auto index = plan == nullptr ? std::nullopt : index_of(*plan, done.task.partition);
  if (!index || !abilities_of(workers_.at(id)).is_predictable) return;
  const planning::Device& device = workers_.at(id).device;
  CostModel& costs = plans_.costs(plan->id);
  const double sustained_ms = std::min(ms, costs.compute_ms(*index, device, s_.now.steady));
  // A slow worker's frame has often been superseded by now.
  const JobSummary* job = s_.find_summary(done.task.job);
  costs.add_compute(*index, device, ms, s_.now.steady, job != nullptr && job->keeps_newest);
  // Short tasks on a throttled worker never reach straggler_after_ms, but need help just as much.
  const double limit_ms =
      static_cast<double>(s_.config.straggler_factor) * costs.healthy_ms(*index, device);
  if (sustained_ms <= limit_ms + tuning::kNoticeableMs) return;
  workers_.note_slow(id, s_.now.steady);
  if (s_.config.help_after_ms > 0) attempts_.request_backup(done.task);
}

void Collector::drop_stale(const WorkerId& worker, const protocol::TaskKey& key) {
  ++tally_.stale_results;
  io_.log(Log::Level::info, "result.stale",
          {{"worker", worker.text}, {"job", key.job.text}, {"partition", key.partition.text}});
  if (workers_.contains(worker) && !is_awaited(s_, worker, key))
    io_.send_worker(worker, protocol::Forget{key});
}

// The report contradicts the outputs or the plan, which proves the worker faulty if it was a vote.
void Collector::reject(Task& task, const WorkerId& worker, const std::string& why) {
  voting_.accuse(task.key(), worker, why);
  attempts_.fail(task, worker, why);
}

// A chained attempt counts once its inputs are stored, if those are the ones that it has used.
void Collector::adopt_chained(Job& job) {
  if (s_.ballots.has_unconfirmed(job.id())) return;
  for (Task& task : job.tasks()) {
    if (!has_chained_outputs(task) || !task.is_ready()) continue;
    Attempt chained = task.unchain();
    const protocol::Route* route = task.route_to(chained.worker);
    // The report is handled again, now that it counts.
    const protocol::TaskDone done = *std::exchange(chained.done, std::nullopt);
    if (route == nullptr || route->epoch != chained.epoch || task.is_replicated() ||
        done.made_of != protocol::digest_of_inputs(task.inputs()) ||
        objection_to_partition(s_, task.plan(), task.partition(), chained.worker, As::alone) !=
            Objection::none) {
      continue;
    }
    Attempt& attempt = task.become_dispatched(attempts_.begin(task, std::move(chained)));
    attempt.given -= Milliseconds(done.compute_us / 1000);
    attempt.made_of = done.made_of;
    // A second try replaces the job's tasks.
    const bool is_last = has_tensor(task.partition().outputs, partition::kAnswerTensor);
    on_task_done(WorkerId(attempt.worker), done);
    if (is_last) return;
  }
}

void Collector::store_if_complete(Task& task, const Attempt& attempt) {
  if (!attempt.done) return;
  if (!are_the_outputs(task.partition(), attempt.done->outputs)) {
    return reject(task, WorkerId(attempt.worker),
                  "the worker reported outputs that do not match the plan");
  }
  for (const protocol::TensorRef& ref : attempt.done->outputs) {
    if (attempt.kept.contains(ref.tensor)) continue;
    const Attempt::Received* received = lookup(attempt.received, ref.tensor);
    if (received == nullptr) return;
    if (is_as_announced(*received, ref)) continue;
    return reject(task, WorkerId(attempt.worker),
                  "output " + ref.tensor + " is not what was announced");
  }
  const auto is_doubtful = [&](const auto& output) {
    return needs_second_opinion(task.job().summary(), output.second.data);
  };
  if (!abilities_of(workers_.at(attempt.worker)).is_exact &&
      std::ranges::any_of(attempt.received, is_doubtful))
    return attempts_.ask_second_opinion(task, WorkerId(attempt.worker));
  store_outputs(task, attempt);
}

void Collector::store_outputs(Task& task, const Attempt& attempt) {
  const protocol::TaskKey& key = task.key();
  const auto outputs = std::make_shared<Outputs>();
  std::shared_ptr<nlohmann::json> result;
  for (const protocol::TensorRef& ref : attempt.done->outputs) {
    if (attempt.kept.contains(ref.tensor)) {
      outputs->push_back({ref});
      continue;
    }
    const Attempt::Received& received = attempt.received.at(ref.tensor);
    outputs->push_back({ref, received.data, received.pieces});
    if (ref.tensor != partition::kAnswerTensor) continue;
    result = std::make_shared<nlohmann::json>(parse_json_or_discard(received.data.text()));
    if (!result->is_object()) {
      return lifecycle_.fail(
          task.job(),
          {FailureCode::internal_error, key.partition.text + ": the result is not a JSON object"});
    }
  }
  const Worker& worker = workers_.at(attempt.worker);
  const bool is_alone = !s_.ballots.contains(key);
  accelerators_.on_computed(task, attempt);
  checker_.on_computed(task, attempt);
  if (is_alone && abilities_of(worker).is_predictable) {
    const auto elapsed_ms = static_cast<double>((s_.now.steady - attempt.given).count());
    const double compute_ms = static_cast<double>(attempt.done->compute_us) / 1000;
    plans_.costs(key.plan).add_overhead(task.index(), elapsed_ms - attempt.queued_ms - compute_ms);
  }
  attempts_.count_success(key, worker.info.id);
  lifecycle_.release_attempts(task, /*except=*/worker.info.id);
  task.become_storing({worker.info.id, worker.info.incarnation, is_alone});
  if (!result) return write(task, outputs, nullptr);
  workers_.credits(worker.info.id).park(key);
  // The result may wait for an older frame, which needs the credits of the other replicas too.
  if (const Ballot* ballot = s_.ballots.find(key)) {
    for (const auto& [id, replica] : ballot->copies) {
      if (replica.holds_credit) workers_.credits(id).park(key);
    }
  }
  suspects_.clear(key);
  // Whatever resets or destroys the task also ends the hold.
  lifecycle_.in_frame_order(task.job(),
                            [this, &task, outputs, result] { write(task, outputs, result.get()); });
}

void Collector::write(Task& task, const std::shared_ptr<const Outputs>& outputs,
                      nlohmann::json* result) {
  Job& job = task.job();
  std::vector<TimelineEvent> events = stored_events(task);
  for (TimelineEvent& event : events) {
    event = lifecycle_.note(job, event);
    job.set_pending(event, true);
  }
  if (result != nullptr) lifecycle_.succeed(job, std::move(*result));
  store_.write_outputs(
      task, outputs, /*is_followed=*/std::ranges::any_of(job.tasks(), has_chained_outputs),
      [this, events = std::move(events)](Task& written) { on_stored(written, events); });
}

void Collector::on_stored(Task& task, const std::vector<TimelineEvent>& events) {
  Job& job = task.job();
  const protocol::TaskKey& key = task.key();
  const WorkerId id = task.maker()->worker;
  const std::uint64_t compute_us = task.attempts().front().done->compute_us;
  task.become_stored();
  suspects_.clear(key);
  plans_.count_run(key.plan, task.index());
  if (task.maker()->alone) plans_.count_own_run(key, id);
  tally_.models[job.model()].computed += std::ssize(events);
  for (const cnn::Value& output : task.partition().outputs) {
    if (!job.is_durable()) break;
    const std::uint64_t bytes = job.tensors().at(output.name).ref.bytes;
    ++tally_.checkpoints;
    tally_.checkpoint_bytes += static_cast<std::int64_t>(bytes);
    models_.demand(job.model()).add_checkpoint(bytes);
  }
  const Worker* worker = workers_.find(id);
  if (worker != nullptr) {
    workers_.note_stored(id, static_cast<std::int64_t>(compute_us));
    note_run(workers_, plans_, due_, task, *worker, static_cast<double>(compute_us) / 1e6,
             s_.now.steady);
  }
  // Until a verdict, the worker keeps its outputs as a replica.
  if (!s_.ballots.is_undecided(key)) {
    workers_.release_credit(id, key);
    if (worker == nullptr || worker->straggles_with != key) io_.acknowledge(id, key);
  }
  voting_.on_stored(key);
  for (const TimelineEvent& event : events) {
    job.set_pending(event, false);
    publisher_.publish_event(job.summary(), event);
  }
  due_.schedule = due_.status = true;
  if (!has_tensor(task.partition().outputs, partition::kAnswerTensor)) return adopt_chained(job);
  lifecycle_.in_frame_order(job, [this, id = job.id()] { lifecycle_.finish(id); });
}

}  // namespace hyps::hub
