#include "services/hub/jobs/jobs.hpp"

#include <algorithm>

#include "common/partition/bands.hpp"
#include "services/hub/jobs/answers.hpp"
#include "services/hub/jobs/dead_letters.hpp"
#include "services/hub/jobs/publishing.hpp"
#include "services/hub/jobs/recompute.hpp"
#include "services/hub/jobs/release.hpp"
#include "services/hub/jobs/timeline.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

namespace {

void close(State& s, Job& job) {
  s.jobs.close(job);
  job.summary.finished_unix_ms = s.now.unix_ms;
  job.summary.latency_ms = since_acceptance(s, job);
  s.due.schedule = s.due.status = true;
  if (!is_internal(job.summary)) s.models.count_outcome(job.summary.model, outcome_of(job.summary));
}

// Takes the job out of the table, and frees what it holds.
Job remove_job(State& s, Job& job) {
  const auto* model = s.models.find(job.summary.model);
  // With its last job a plan is needed no more, if its model has another.
  s.due.plans = s.due.plans || model == nullptr || model->plan != job.summary.plan;
  s.due.schedule = s.due.status = true;
  drop_tasks(s, job);
  release_kept_results(s, job);
  s.suspects.clear(job.summary.id);
  return s.jobs.remove(job.summary.id);
}

}  // namespace

Job& add_job(State& s, Job job) {
  if (!job.summary.is_durable) s.io.emit(KeepInMemory{job.summary.id});
  return s.jobs.add(std::move(job));
}

void enqueue(State& s, Job& job) {
  Job* older = s.jobs.enqueue(job);
  if (older != nullptr) supersede(s, *older, s.jobs.newest().at(line_of(job.summary)));
}

void supersede(State& s, Job& job, const JobId& by) {
  job.summary.superseded_by = by;
  fail_job(s, job, "superseded by " + by.text);
}

void forget_job(State& s, Job& job) {
  const JobId id = remove_job(s, job).summary.id;
  s.jobs.add_tombstone(id);
  s.io.persist_until_done(
      [&s, id]() -> std::optional<store::Batch> {
        if (!s.jobs.has_tombstone(id)) return std::nullopt;  // the id was used again
        store::Batch batch;
        batch.deletes = {job_key(id)};
        batch.delete_prefixes = {feature_maps_of(id), feature_map_refs_of(id)};
        return batch;
      },
      [&s, id] { s.jobs.remove_tombstone(id); });
}

void fail_job(State& s, Job& job, const std::string& message) {
  if (job.summary.state == JobState::closing) return;
  drop_tasks(s, job);
  job.summary.error = message.empty() ? "failed for an unknown reason" : message;
  close(s, job);
  const char* outcome = to_string(outcome_of(job.summary));
  job.answer = failed_answer(job.summary, outcome, job.summary.error);
  note(s, job, {.event = outcome, .detail = job.summary.error});
  s.io.persist_until_done(
      [&s, id = job.summary.id]() -> std::optional<store::Batch> {
        const Job* failing = s.jobs.find(id);
        if (failing == nullptr) return std::nullopt;
        store::Batch batch;
        add_closing_records(s, *failing, batch);
        return batch;
      },
      [&s, id = job.summary.id] { finish_job(s, id); });
}

void close_with_answer(State& s, Job& job, const Blob& report) {
  close(s, job);
  write_answer(job, report);
  job.intermediates = intermediates_of(*job.plan, job);
  if (job.is_fused) job.fused_deployment = deployment_of(s, job.summary.plan);
  note(s, job, {.event = "answered"});
  s.notices.push_back({Notice::Kind::answered, job.summary.id});
}

// Of outputs that report joined: in which bands they are stored (outputs.cpp).
void add_outputs_in_bands(const Job& job, store::Batch& batch) {
  if (job.plan == nullptr || !job.summary.error.empty()) return;
  std::map<std::string, std::string> names;  // by output
  for (const cnn::Value& input : job.plan->declared().back().inputs) {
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
  add_outputs_in_bands(job, batch);
  // Votes may be open on what was computed again although the answer no longer needed it.
  for (const auto& key : s.ballots.keys(summary.id)) {
    batch.deletes.push_back(unconfirmed_key(key.job, key.partition));
  }
  delete_unkept(job, batch);
  if (is_internal(summary)) return;
  batch.puts.emplace_back(unannounced_key(summary.id), Blob{});
  if (!summary.is_durable) return;
  batch.puts.emplace_back(totals_key(summary.model),
                          encode_totals(s.models.usage(summary.model).totals));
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
  s.io.put(job_key(job.summary.id), encode_job(job));
}

// A verdict may have been noted since.
void tell_outcome(State& s, const Job& job) {
  const auto outcome = std::find_if(job.timeline.rbegin(), job.timeline.rend(), is_outcome);
  if (outcome != job.timeline.rend()) tell(s, job.summary, *outcome);
}

}  // namespace

void finish_job(State& s, const JobId& id) {
  Job* closing = s.jobs.find(id);
  if (closing == nullptr || closing->summary.state != JobState::closing) return;
  if (closing->summary.known_image)
    return s.notices.push_back({Notice::Kind::spot_check_ended, id});
  if (is_internal(closing->summary)) return end_recomputation(s, *closing);
  Job job = remove_job(s, *closing);
  job.summary.state = outcome_of(job.summary);
  record_final_latency(s, job);
  count_outcome(s.tally.models[job.summary.model], job.summary);
  if (job.summary.keeps_newest && job.summary.state == JobState::done) {
    s.frame_load.note_computed(s.now.steady);
  }
  tell_outcome(s, job);
  s.io.log(log_level_of(job.summary), "job.finished",
           {{"job", id.text},
            {"model", job.summary.model.text},
            {"state", to_string(job.summary.state)},
            {"latency_ms", std::to_string(job.summary.latency_ms)},
            {"error", job.summary.error}});
  s.finished.add({.summary = job.summary,
                  .since = s.now.steady,
                  .has_feature_maps = job.summary.state != JobState::superseded,
                  .feature_map_bytes = kept_bytes(job),
                  .askers = std::move(job.askers),
                  .answer = std::move(job.answer)},
                 /*is_announced=*/false, s.now.steady);
  // An older frame may still be unpublished, after a restart or if the bus was full.
  job.summary.keeps_newest ? publish_pending(s) : publish_to_all(s, id);
  s.notices.push_back({Notice::Kind::finished, id});
  s.due.prune = true;
}

}  // namespace hyps::hub
