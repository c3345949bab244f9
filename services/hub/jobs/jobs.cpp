#include "services/hub/jobs/jobs.hpp"

#include <algorithm>

#include "common/bus/topics.hpp"
#include "common/partition/bands.hpp"
#include "services/hub/clients/home_assistant.hpp"
#include "services/hub/jobs/accept.hpp"
#include "services/hub/jobs/answers.hpp"
#include "services/hub/jobs/dead_letters.hpp"
#include "services/hub/jobs/newest.hpp"
#include "services/hub/jobs/recompute.hpp"
#include "services/hub/jobs/retention.hpp"
#include "services/hub/records/keys.hpp"
#include "services/hub/tasks/recovery.hpp"
#include "services/hub/tasks/shared_inputs.hpp"
#include "services/hub/tasks/suspects.hpp"
#include "services/hub/votes/spot_checks.hpp"

namespace hyps::hub {

namespace {

std::map<std::uint64_t, Job>& home_of(State& s, const JobSummary& job) {
  const bool waits = job.state == JobState::accepting || job.state == JobState::waiting;
  return waits ? s.waiting[job.model] : s.jobs;
}

std::int64_t since_acceptance(const State& s, const Job& job) {
  return std::max<std::int64_t>(0, (s.now.steady - job.accepted_at).count());
}

// Once on the output topic, and on the response topic of each who named one.
void publish_to_all(State& s, const JobId& id, Finished& job) {
  job.published = true;
  Asker anybody;
  for (const Asker& asker : job.askers) {
    if (asker.response_topic.empty()) anybody = asker;
  }
  publish_answer(s, id, job.summary.model, job.answer, anybody);
  for (const Asker& asker : job.askers) {
    // A job that an earlier release accepted may name a topic that is reserved now.
    if (!is_answer_topic(s.config, asker.response_topic)) continue;
    publish_answer(s, id, job.summary.model, job.answer, asker);
  }
}

std::int64_t volatile_bytes(const Job& job) {
  return job.summary.is_durable
             ? 0
             : static_cast<std::int64_t>(job.stored.at(partition::kImageTensor).bytes);
}

void close(State& s, Job& job) {
  set_state(s, job, JobState::closing);
  job.held_result.reset();
  job.summary.ended = s.next_sequence++;
  job.summary.finished_unix_ms = s.now.unix_ms;
  job.summary.latency_ms = since_acceptance(s, job);
  s.schedule_due = s.status_due = true;
  if (is_internal(job.summary)) return;
  Totals& totals = s.totals[job.summary.model];
  const JobState outcome = outcome_of(job.summary);
  if (outcome == JobState::done) ++totals.done;
  if (outcome == JobState::failed) ++totals.failed;
  if (outcome == JobState::superseded) ++totals.superseded;
}

}  // namespace

Job& add_job(State& s, Job job) {
  if (!job.summary.is_durable) s.effects.emplace_back(KeepInMemory{job.summary.id});
  s.volatile_queued_bytes += volatile_bytes(job);
  auto& home = home_of(s, job.summary);
  job.place = job.summary.sequence;
  const std::uint64_t place = job.place;
  Job& here = home.emplace(place, std::move(job)).first->second;
  s.unfinished.emplace(here.summary.id, &here);
  if (&home != &s.jobs) s.queues[here.summary.model].add(here.summary.source, place);
  return here;
}

void set_state(State& s, Job& job, JobState state) {
  auto& from = home_of(s, job.summary);
  job.summary.state = state;
  auto& to = home_of(s, job.summary);
  if (&from == &to) return;
  FairQueue& queue = s.queues[job.summary.model];
  queue.remove(job.summary.source, job.place);
  auto node = from.extract(job.place);
  // Running jobs get workers in the order in which they started. In order of acceptance, another
  // source's backlog would keep overtaking them.
  node.key() = job.place = state == JobState::waiting ? job.summary.sequence : s.next_sequence++;
  to.insert(std::move(node));
  if (state == JobState::waiting) return queue.add(job.summary.source, job.place);
  leave_line(s, job.summary);
}

const JobSummary* find_summary(const State& s, const JobId& id) {
  if (const auto job = s.unfinished.find(id); job != s.unfinished.end())
    return &job->second->summary;
  const auto finished = s.finished.find(id);
  return finished == s.finished.end() ? nullptr : &finished->second.summary;
}

void erase_job(State& s, const JobId& id) {
  const auto job = s.unfinished.find(id);
  s.volatile_queued_bytes -= volatile_bytes(*job->second);
  s.queues[job->second->summary.model].remove(job->second->summary.source, job->second->place);
  home_of(s, job->second->summary).erase(job->second->place);
  s.unfinished.erase(job);
}

namespace {

// With its last job a plan is needed no more, if its model has another.
void let_go_of_plan(State& s, const JobSummary& job) {
  const auto* model = s.find_model(job.model);
  s.plans_due = s.plans_due || model == nullptr || model->plan != job.plan;
}

}  // namespace

void forget_job(State& s, Job& job) {
  const JobId id = job.summary.id;
  let_go_of_plan(s, job.summary);
  drop_tasks(s, job);
  release_kept_results(s, job);
  leave_line(s, job.summary);
  erase_job(s, id);
  forget_suspects(s, id);
  s.schedule_due = s.status_due = true;
  s.forgotten.insert(id);
  s.persist_until_done(
      [&s, id]() -> std::optional<store::Batch> {
        if (!s.forgotten.contains(id)) return std::nullopt;  // the id was used again
        store::Batch batch;
        batch.deletes = {job_key(id)};
        batch.delete_prefixes = {feature_maps_of(id), feature_map_refs_of(id)};
        return batch;
      },
      [&s, id] { s.forgotten.erase(id); });
}

std::map<ModelName, JobCounts> count_jobs(const State& s) {
  std::map<ModelName, JobCounts> counts;
  for (const auto& [model, jobs] : s.waiting) counts[model].waiting = std::ssize(jobs);
  for (const auto& [sequence, job] : s.jobs) ++counts[job.summary.model].running;
  const auto exclude = [&](const JobId& id) {
    const auto internal = s.unfinished.find(id);
    if (internal == s.unfinished.end()) return;
    const JobSummary& job = internal->second->summary;
    --(job.state == JobState::waiting ? counts[job.model].waiting : counts[job.model].running);
  };
  for (const auto& [model, id] : s.spot_checks.running) exclude(id);
  for (const auto& [original, recomputation] : s.recomputations) exclude(recomputation.job);
  return counts;
}

TimelineEvent note(State& s, Job& job, TimelineEvent event) {
  event.n = job.next_event++;
  event.unix_ms = s.now.unix_ms;
  event.ms = since_acceptance(s, job);
  // When it is full the beginning stays, and the second oldest makes room.
  if (job.timeline.size() >= static_cast<std::size_t>(s.config.max_timeline_events)) {
    job.timeline.erase(job.timeline.begin() + 1);
  }
  job.timeline.push_back(event);
  return event;
}

void tell(State& s, const JobSummary& job, const TimelineEvent& event) {
  if (is_internal(job) || !job.is_promised) return;
  s.publish_line(bus::events_topic(job.model), to_line(job, event));
}

bool is_outcome(const TimelineEvent& event) {
  return event.event == "answered" || event.event == "failed" || event.event == "superseded";
}

void note_and_tell(State& s, Job& job, TimelineEvent event) {
  // That a partition was begun is written with what comes of it.
  if (event.event != "started") s.unsaved.insert(job.summary.id);
  tell(s, job.summary, note(s, job, std::move(event)));
}

void save_timelines(State& s) {
  store::Batch batch;
  for (const JobId& id : std::exchange(s.unsaved, {})) {
    const Job* job = s.find_job(id);
    // One that is closing is written with its outcome.
    if (job == nullptr || job->summary.state == JobState::closing) continue;
    batch.puts.emplace_back(job_key(id), encode_job(*job));
  }
  if (!batch.puts.empty()) s.persist(std::move(batch), [](const Status&) {});
}

bool inputs_stored(const Job& job, const partition::Partition& partition) {
  return std::all_of(partition.inputs.begin(), partition.inputs.end(),
                     [&](const auto& input) { return job.stored.contains(input.name); });
}

std::vector<protocol::TensorRef> inputs_of(const Job& job, const partition::Partition& partition) {
  std::vector<protocol::TensorRef> inputs;
  for (const auto& input : partition.inputs) inputs.push_back(job.stored.at(input.name));
  return inputs;
}

bool outputs_stored(const Job& job, const partition::Partition& partition) {
  return std::all_of(partition.outputs.begin(), partition.outputs.end(),
                     [&](const auto& output) { return job.stored.contains(output.name); });
}

protocol::TaskKey key_of(const Job& job, const partition::Partition& partition) {
  return {job.summary.id, job.summary.plan, partition.name};
}

void bind_plan(Job& job, const PlanState& plan) {
  job.summary.plan = plan.id;
  job.summary.partitions = std::ssize(plan.declared());
  job.is_fused = false;
  job.summary.stored = 0;
  job.tasks.assign(plan.plan.partitions.size(), {});
  job.made_by.clear();
  for (std::size_t i = 0; i < job.tasks.size(); ++i) {
    if (!outputs_stored(job, plan.plan.partitions[i])) continue;
    job.tasks[i].state = Task::State::stored;
    ++job.summary.stored;
  }
}

void fail_job(State& s, Job& job, const std::string& message) {
  if (job.summary.state == JobState::closing) return;
  drop_tasks(s, job);
  job.summary.error = message.empty() ? "failed for an unknown reason" : message;
  close(s, job);
  const char* outcome = to_string(outcome_of(job.summary));
  job.answer = failed_answer(job.summary, outcome, job.summary.error);
  TimelineEvent failed;
  failed.event = outcome;
  failed.detail = job.summary.error;
  note(s, job, std::move(failed));
  s.persist_until_done(
      [&s, id = job.summary.id]() -> std::optional<store::Batch> {
        const Job* failing = s.find_job(id);
        if (failing == nullptr) return std::nullopt;
        store::Batch batch;
        add_closing_records(s, *failing, batch);

        return batch;
      },
      [&s, id = job.summary.id] { finish_job(s, id); });
}

void close_with_answer(State& s, Job& job, const Blob& report) {
  close(s, job);
  write_answer(s, job, report);
  job.intermediates = intermediates_of(s.plans.at(job.summary.plan), job);
  if (job.is_fused) job.fused_deployment = deployment_of(s, job.summary.plan);
  TimelineEvent answered;
  answered.event = "answered";
  note(s, job, std::move(answered));
}

// Votes may be open on what was computed again although the answer no longer needed it.
void drop_marks(const State& s, const JobId& id, store::Batch& batch) {
  const protocol::TaskKey first{id, {}, {}};
  for (auto at = s.ballots.lower_bound(first); at != s.ballots.end() && at->first.job == id; ++at) {
    batch.deletes.push_back(unconfirmed_key(id, at->first.partition));
  }
}

// Of outputs that report joined: in which bands they are stored (clients/outputs.cpp).
void add_outputs_in_bands(const State& s, const Job& job, store::Batch& batch) {
  const auto plan = s.plans.find(job.summary.plan);
  if (plan == s.plans.end() || !job.summary.error.empty()) return;
  std::map<std::string, std::string> names;  // by output
  for (const cnn::Value& input : plan->second.declared().back().inputs) {
    if (const auto band = partition::band_of(input)) names[band->whole] += input.name + "\n";
  }
  for (auto& [output, bands] : names) {
    batch.puts.emplace_back(feature_map_key(job.summary.id, output), Blob::of(std::move(bands)));
  }
}

void add_closing_records(const State& s, const Job& job, store::Batch& batch) {
  const JobSummary& summary = job.summary;
  batch.sync = summary.is_durable;  // an outcome that was told must not be forgotten
  batch.puts.emplace_back(job_key(summary.id), encode_job(job));
  add_outputs_in_bands(s, job, batch);
  drop_marks(s, summary.id, batch);
  delete_unkept(job, batch);
  if (is_internal(summary)) return;
  batch.puts.emplace_back(unannounced_key(summary.id), Blob{});
  if (!summary.is_durable) return;
  if (!job.last_answer.empty()) {
    batch.puts.emplace_back(last_answer_key(summary.model, summary.source),
                            Blob::copy_of(std::string_view(job.last_answer)));
  }
  const auto totals = s.totals.find(summary.model);
  if (totals != s.totals.end()) {
    batch.puts.emplace_back(totals_key(summary.model), encode_totals(totals->second));
  }
}

namespace {

void count_outcome(ModelTally& tally, const JobSummary& job) {
  if (job.state == JobState::failed) ++tally.failed;
  if (job.state == JobState::superseded) ++tally.superseded;
  if (job.state != JobState::done) return;
  ++tally.answered;
  tally.latencies.add(job.latency_ms);
}

// The latency includes the wait for the disk, so the synced record cannot hold it yet.
void record_final_latency(State& s, Job& job) {
  const std::int64_t ms = since_acceptance(s, job);
  if (job.summary.state != JobState::done || ms == job.summary.latency_ms) return;
  set_latency(job, ms);
  job.summary.finished_unix_ms = s.now.unix_ms;
  const auto answered = std::find_if(job.timeline.rbegin(), job.timeline.rend(), is_outcome);
  if (answered != job.timeline.rend()) {
    answered->ms = ms;
    answered->unix_ms = s.now.unix_ms;
  }
  store::Batch batch;
  batch.puts.emplace_back(job_key(job.summary.id), encode_job(job));
  s.persist(std::move(batch), [](const Status&) {});
}

// A verdict may have been noted since.
void tell_outcome(State& s, const Job& job) {
  const auto outcome = std::find_if(job.timeline.rbegin(), job.timeline.rend(), is_outcome);
  if (outcome != job.timeline.rend()) tell(s, job.summary, *outcome);
}

}  // namespace

void finish_job(State& s, const JobId& id) {
  Job* job = s.find_job(id);
  if (job == nullptr || job->summary.state != JobState::closing) return;
  if (is_spot_check(job->summary)) return end_spot_check(s, id);
  if (is_internal(job->summary)) return end_recomputation(s, *job);
  let_go_of_plan(s, job->summary);
  drop_tasks(s, *job);
  release_kept_results(s, *job);
  job->summary.state = outcome_of(job->summary);
  record_final_latency(s, *job);
  count_outcome(s.tally.models[job->summary.model], job->summary);
  tell_outcome(s, *job);
  s.log(log_level_of(job->summary), "job.finished",
        {{"job", id.text},
         {"model", job->summary.model.text},
         {"state", to_string(job->summary.state)},
         {"latency_ms", std::to_string(job->summary.latency_ms)},
         {"error", job->summary.error}});
  Finished finished;
  finished.summary = job->summary;
  finished.since = s.now.steady;
  finished.has_feature_maps = job->summary.state != JobState::superseded;
  finished.feature_map_bytes = kept_bytes(*job);
  finished.askers = std::move(job->askers);
  finished.answer = std::move(job->answer);
  tell_last_answer(s, line_of(job->summary), std::move(job->last_answer));
  erase_job(s, id);
  forget_suspects(s, id);
  publish_to_all(s, id, remember(s, std::move(finished)));
  s.unannounced.insert(id);
  s.prune_due = s.schedule_due = s.status_due = true;
}

void publish_answer(State& s, const JobId& job, const ModelName& model, const std::string& answer,
                    const Asker& asker) {
  std::string topic =
      asker.response_topic.empty() ? bus::output_topic(model) : asker.response_topic;
  const auto finished = s.finished.find(job);
  if (finished != s.finished.end()) ++finished->second.under_way;
  s.effects.emplace_back(Publish{std::move(topic), answer, false, asker.correlation, job});
}

void on_answer_sent(State& s, const JobId& id, bool sent) {
  const auto job = s.finished.find(id);
  if (job == s.finished.end()) return;
  job->second.under_way = std::max(0, job->second.under_way - 1);
  if (!sent) job->second.published = false;
}

void announce(State& s) {
  if (!s.connected || s.unannounced.empty()) return;
  std::multimap<std::uint64_t, JobId> unpublished;  // Results must keep their order.
  for (const JobId& id : s.unannounced) {
    const Finished& job = s.finished.at(id);
    if (!job.published) unpublished.emplace(job.summary.ended, id);
  }
  for (const auto& [sequence, id] : unpublished) publish_to_all(s, id, s.finished.at(id));
  store::Batch batch;
  std::erase_if(s.unannounced, [&](const JobId& id) {
    Finished& job = s.finished.at(id);

    if (job.under_way > 0) return false;
    job.askers.clear();
    job.answer = {};
    batch.deletes.push_back(unannounced_key(id));
    return true;
  });
  if (batch.deletes.empty()) return;
  s.prune_due = true;
  // Should this write be lost, the answers are published once more after a restart.
  s.persist(std::move(batch), [](const Status&) {});
}

}  // namespace hyps::hub
