#include "services/hub/storage/job_store.hpp"

#include <algorithm>

#include "common/cluster/messaging/parcel.hpp"
#include "common/plan/partition/bands.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/outbox_records.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

namespace {

void put_checkpoint(const JobId& job, const protocol::TensorRef& ref, const Blob& data,
                    store::Batch& batch) {
  batch.puts.emplace_back(feature_map_key(job, ref.tensor), data);
  batch.puts.emplace_back(feature_map_ref_key(job, ref.tensor), encode_ref(ref));
}

void delete_checkpoint(const JobId& job, const std::string& tensor, store::Batch& batch) {
  batch.deletes.push_back(feature_map_key(job, tensor));
  batch.deletes.push_back(feature_map_ref_key(job, tensor));
}

void delete_checkpoints(const JobId& job, store::Batch& batch) {
  batch.delete_prefixes.push_back(feature_maps_of(job));
  batch.delete_prefixes.push_back(feature_map_refs_of(job));
}

// Whether the tensor outlives its closing job. A failed job keeps its image, and a superseded one
// nothing. A done job drops the large feature maps that nothing can read any more. Most of those
// then never leave RocksDB's write buffer, so they are written only once, to the log.
bool outlives_job(const State& s, const Job& job, const protocol::TensorRef& ref) {
  const JobState outcome = outcome_of(job.summary());
  if (outcome != JobState::done) {
    return outcome == JobState::failed && ref.tensor == partition::kImageTensor;
  }
  const std::size_t* producer = lookup(job.plan()->producer, ref.tensor);
  // A late vote may still be compared with a stored output.
  return producer == nullptr || job.summary().keeps_checkpoints ||
         ref.bytes <= bus::kSmallTensorBytes || s.ballots.contains(job.task(*producer).key()) ||
         has_tensor(job.plan()->declared().back().inputs, ref.tensor);
}

// For each output that `report` has joined, the names of its bands, one per line.
std::map<std::string, std::string> bands_of_outputs(const Job& job) {
  std::map<std::string, std::string> bands;
  if (!job.summary().error.empty()) return bands;
  for (const cnn::Value& input : job.plan()->declared().back().inputs) {
    if (const auto band = partition::band_of(input)) bands[band->whole] += input.name + "\n";
  }
  return bands;
}

// Returns whether the latency has changed.
bool set_latency(JobRecord& job, std::int64_t ms, std::int64_t unix_ms) {
  if (job.summary.state != JobState::done || job.summary.latency_ms == ms) return false;
  // Editing the text is much cheaper than parsing it. Inside a string, the quotes would be escaped.
  const auto field = [](std::int64_t value) { return "\"latency_ms\":" + std::to_string(value); };
  const std::string old_field = field(std::exchange(job.summary.latency_ms, ms));
  const std::size_t at = job.answer.find(old_field);
  if (at != std::string::npos) job.answer.replace(at, old_field.size(), field(ms));
  job.summary.finished_unix_ms = unix_ms;
  for (TimelineEvent& event : job.timeline) {
    if (!ends_job(event.event)) continue;
    event.ms = ms;
    event.unix_ms = unix_ms;
  }
  return true;
}

}  // namespace

void read_job(const State& s, Io& io, const JobId& id,
              const std::function<void(const Result<JobRecord>&)>& then) {
  const Finished* job = s.finished.find(id);
  if (job != nullptr && !job->summary.is_durable) return then(static_cast<const JobRecord&>(*job));
  io.read(job_key(id), [&io, then](const Result<Blob>& record) {
    Result<JobRecord> stored = decode_job(record);
    const std::int64_t number = stored ? stored->summary.outbox_number : 0;
    if (number == 0) return then(stored);
    io.read(outbox_key(number),
            [then, number, whole = std::move(*stored)](const Result<Blob>& result) mutable {
              auto entry = decode_outbox_entry(number, result);
              if (!entry) return then(entry.error());
              whole.answer = std::move(entry->message.payload);
              then(std::move(whole));
            });
  });
}

void read_tensor(const State& s, Io& io, const JobId& id, const std::string& name,
                 const Io::OnRead& then) {
  if (const auto data = s.tensors.data(id, name)) return then(*data);
  io.read(feature_map_key(id, name), then);
}

const CheckpointNote* find_checkpoint(const JobRecord& job, const std::string& name) {
  const CheckpointNote* found = nullptr;
  for (const TimelineEvent& event : job.timeline) {
    for (const CheckpointNote& note : event.checkpoints)
      found = note.value.name == name ? &note : found;
  }
  return found;
}

void read_checkpoint(Io& io, const JobRecord& job, const std::string& name,
                     const std::function<void(const Result<cnn::Tensor>&)>& then) {
  const std::string which = "checkpoint '" + name + "' of job " + job.summary.id.text;
  const CheckpointNote* found = find_checkpoint(job, name);
  if (found == nullptr) return then(Error{ErrorKind::not_found, "there is no " + which});
  io.read(feature_map_key(job.summary.id, name), [note = *found, which,
                                                  then](const Result<Blob>& data) {
    if (!data && data.error().kind == ErrorKind::not_found) {
      return then(
          Error{ErrorKind::not_found,
                "the " + which + " has been deleted; send the image again with --keep-outputs"});
    }
    if (!data) return then(data.error());
    if (digest_of(data->bytes()) != note.digest || std::ssize(data->bytes()) != note.value.bytes())
      return then(Error{ErrorKind::corrupt, "the " + which + " is damaged; send the image again"});
    then(cnn::Tensor{note.value.type, note.value.shape, *data});
  });
}

Job& JobStore::add(JobRecord record, const Blob& image, Io::OnStatus on_written) {
  const JobId id = record.summary.id;
  const protocol::TensorRef ref{partition::kImageTensor, image.size(), record.summary.image};
  tensors_.put(
      id, record.summary.is_durable ? Tensor{ref} : Tensor{ref, Tensor::Location::memory, image});
  Job& job = jobs_.add(std::move(record), s_.now.steady);
  if (!job.is_durable()) {
    io_.persist({}, std::move(on_written));
    return job;
  }
  store::Batch batch;
  if (garbage_.tensors.contains(id)) delete_checkpoints(id, batch);
  put_checkpoint(id, ref, image, batch);
  put_record(job, batch);
  io_.persist(std::move(batch), [this, id, then = std::move(on_written)](const Status& status) {
    if (status.ok()) {
      garbage_.records.erase(id);
      garbage_.tensors.erase(id);
    }
    then(status);
    Job* unwritten = status.ok() ? nullptr : jobs_.find(id);
    if (unwritten == nullptr) return;
    jobs_.remove(*unwritten);
    tensors_.remove(id);
  });
  return job;
}

Job& JobStore::restore(JobRecord record, const std::vector<protocol::TensorRef>& checkpoints,
                       Milliseconds accepted_at) {
  for (const protocol::TensorRef& ref : checkpoints) tensors_.put(record.summary.id, {ref});
  return jobs_.add(std::move(record), accepted_at);
}

void JobStore::put_record(const Job& job, store::Batch& batch) {
  job.check_invariants();
  batch.puts.emplace_back(job_key(job.id()), encode_job(job.record()));
  jobs_.mark_saved(job.id());
}

void JobStore::put_outcome(const Job& job, store::Batch& batch) {
  batch.sync = true;  // An outcome that has been published must not be lost.
  put_record(job, batch);
  for (auto& [output, bands] : bands_of_outputs(job)) {
    batch.puts.emplace_back(feature_map_key(job.id(), output), Blob::of(std::move(bands)));
  }
  // A failure has closed the ballots. A result may leave some open, on outputs that were recomputed
  // although it no longer needed them.
  for (const Task& task : job.tasks()) {
    if (task.is_replicated() && (!job.summary().error.empty() || s_.ballots.contains(task.key()))) {
      batch.deletes.push_back(unconfirmed_key(job.id(), task.key().partition));
    }
  }
  if (is_internal(job.summary())) return;  // The checkpoints of a spot check are its evidence.
  if (outcome_of(job.summary()) == JobState::superseded && job.plan() != nullptr) {
    delete_checkpoints(job.id(), batch);  // One may be written without being in the table yet.
  } else {
    std::set<std::string>& deleted = deleted_[job.id()] = {};
    for (const auto& [name, tensor] : job.tensors()) {
      if (outlives_job(s_, job, tensor.ref)) continue;
      delete_checkpoint(job.id(), name, batch);
      deleted.insert(name);
    }
  }
  batch.puts.emplace_back(unannounced_key(job.id()), Blob{});
  batch.puts.emplace_back(totals_key(job.model()),
                          encode_totals(s_.models.usage(job.model()).totals));
}

// While a write waits for the disk, its task may be reset, and may then store other outputs.
Task* JobStore::find_storing(const protocol::TaskKey& key, const Outputs& outputs) {
  Task* task = jobs_.find_task(key);
  if (task == nullptr || !task->is(Task::State::storing)) return nullptr;
  const auto& announced = task->attempts().front().done->outputs;
  return std::ranges::equal(outputs, announced, {}, &TaskOutput::ref) ? task : nullptr;
}

void JobStore::add_to_table(const Task& task, const Outputs& outputs) {
  const Worker* worker = s_.workers.find(task.maker()->worker);
  for (const auto& [ref, data, pieces] : outputs) {
    Tensor tensor{.ref = ref, .maker = task.maker()->worker};
    if (ref.tensor == partition::kPictureTensor) tensor.data = data.value_or(Blob());
    if (!task.job().is_durable()) {
      tensor.location = data ? Tensor::Location::memory : Tensor::Location::worker;
      tensor.data = data.value_or(Blob());
    }
    if (worker != nullptr && keeps_output(s_, ref.bytes)) tensor.holder = task.maker();
    tensors_.put(task.key().job, tensor);
  }
}

void JobStore::write_outputs(const Task& task, const std::shared_ptr<const Outputs>& outputs,
                             bool is_followed, std::function<void(Task&)> then) {
  const protocol::TaskKey& key = task.key();
  auto on_written = [this, key, outputs, then = std::move(then)] {
    Task* storing = find_storing(key, *outputs);
    if (storing == nullptr) return;
    add_to_table(*storing, *outputs);
    then(*storing);
  };
  if (!task.job().is_durable()) return io_.defer(std::move(on_written));
  const auto build = [this, key, outputs, is_followed]() -> std::optional<store::Batch> {
    const Task* storing = find_storing(key, *outputs);
    if (storing == nullptr) return std::nullopt;
    store::Batch batch;
    for (const auto& [ref, data, pieces] : *outputs) {
      put_checkpoint(key.job, ref, data.value(), batch);
      if (!pieces.empty()) batch.pieces[feature_map_key(key.job, ref.tensor)] = pieces;
    }
    if (s_.ballots.is_undecided(key)) {
      batch.puts.emplace_back(unconfirmed_key(key.job, key.partition), Blob{});
    }
    if (has_tensor(storing->partition().outputs, partition::kAnswerTensor)) {
      put_outcome(storing->job(), batch);
    } else if (!is_followed) {
      put_record(storing->job(), batch);
    }
    return batch;
  };
  io_.persist_until_done(build, std::move(on_written));
}

void JobStore::write_failure(const Job& job, std::function<void()> then) {
  if (!job.is_durable()) return io_.defer(std::move(then));
  const auto build = [this, id = job.id(),
                      sequence = job.summary().sequence]() -> std::optional<store::Batch> {
    // Before a retry, the job may have been refused, and its ID used again.
    const Job* closing = s_.jobs.find(id);
    if (closing == nullptr || closing->summary().sequence != sequence) return std::nullopt;
    store::Batch batch;
    put_outcome(*closing, batch);
    return batch;
  };
  io_.persist_until_done(build, std::move(then));
}

void JobStore::discard(const Job& job, const std::set<std::string>& tensors,
                       std::vector<protocol::TaskKey> marked) {
  for (const std::string& name : tensors) tensors_.erase(job.id(), name);
  if (!job.is_durable()) return;
  // A full disk may delay this. What has been stored or marked again by then must stay.
  const auto build = [this, id = job.id(), tensors,
                      marked = std::move(marked)]() -> std::optional<store::Batch> {
    store::Batch batch;
    // After a power cut, a corrupt checkpoint would be found again, but not one that lost a vote.
    batch.sync = !marked.empty();
    for (const std::string& name : tensors) {
      if (s_.tensors.find(id, name) == nullptr) delete_checkpoint(id, name, batch);
    }
    for (const auto& key : marked) {
      if (!s_.ballots.is_undecided(key))
        batch.deletes.push_back(unconfirmed_key(id, key.partition));
    }
    return batch.empty() ? std::nullopt : std::optional(std::move(batch));
  };
  io_.persist_until_done(build, [] {});
}

void JobStore::confirm(const protocol::TaskKey& task) {
  const JobSummary* job = s_.find_summary(task.job);
  // If this write is lost, the task is computed again.
  if (job != nullptr && job->is_durable) io_.erase({unconfirmed_key(task.job, task.partition)});
}

Finished JobStore::finish(Job& job) {
  std::int64_t kept_bytes = 0;
  std::vector<Tensor> in_memory;
  // A ballot may have closed since the outcome was written, but what stayed then is on the disk.
  const auto deleted = deleted_.extract(job.id());
  for (const auto& [name, tensor] : job.tensors()) {
    if (deleted ? deleted.mapped().contains(name) : !outlives_job(s_, job, tensor.ref)) continue;
    kept_bytes += static_cast<std::int64_t>(tensor.ref.bytes);
    if (tensor.location == Tensor::Location::memory) in_memory.push_back(tensor);
  }
  if (!job.is_durable()) {
    for (auto& [output, bands] : bands_of_outputs(job)) {
      in_memory.push_back({{output, 0, {}}, Tensor::Location::memory, Blob::of(std::move(bands))});
    }
  }
  const std::int64_t latency_ms = job.age_ms(s_.now.steady);
  Finished finished{jobs_.finish(job), s_.now.steady};
  const JobSummary& summary = finished.summary;
  finished.has_feature_maps = summary.state != JobState::superseded;
  finished.feature_map_bytes = kept_bytes;
  tensors_.remove(summary.id);
  for (const Tensor& tensor : in_memory) tensors_.put(summary.id, tensor);
  finished.is_unsaved = set_latency(finished, latency_ms, s_.now.unix_ms);
  return finished;
}

void JobStore::evict(Job& job) {
  const JobId id = job.id();
  jobs_.remove(job);
  tensors_.remove(id);
}

void JobStore::forget(Job& job) {
  deleted_.erase(job.id());
  const JobSummary summary = job.summary();
  jobs_.remove(job);
  delete_tensors(summary);
  delete_record(summary);
}

void JobStore::mark_announced(const std::vector<JobId>& jobs) {
  std::vector<std::string> markers;
  for (const JobId& id : jobs) {
    if (s_.finished.at(id).summary.is_durable) markers.push_back(unannounced_key(id));
  }
  // If this write is lost, the results are published again after a restart.
  if (!markers.empty()) io_.erase(std::move(markers));
}

void JobStore::delete_tensors(const JobSummary& job) {
  tensors_.remove(job.id);
  if (!job.is_durable) return;
  garbage_.tensors.insert(job.id);
  new_garbage_.tensors.insert(job.id);
}

void JobStore::save_hour(std::string record) { io_.put(kHour, Blob::of(std::move(record))); }

void JobStore::delete_record(const JobSummary& job) {
  if (!job.is_durable) return;
  // Otherwise, the outbox deletes the result once its subscribers have it.
  if (job.outbox_number != 0 && job.outbox_number <= s_.outbox.trimmed) {
    io_.persist_until_done(
        [key = outbox_key(job.outbox_number)] {
          return store::Batch{{}, {key}, {}};
        },
        [] {});
  }
  garbage_.records.insert(job.id);
  new_garbage_.records.insert(job.id);
}

void JobStore::flush() {
  store::Batch records;
  for (const JobId& id : jobs_.take_unsaved()) {
    const Job* job = s_.jobs.find(id);
    // A job that is closing is written with its outcome.
    if (job != nullptr && !job->is(JobState::closing)) put_record(*job, records);
  }
  if (!records.empty()) io_.persist(std::move(records));
  if (new_garbage_.records.empty() && new_garbage_.tensors.empty()) return;
  const auto doomed = std::make_shared<const Garbage>(std::exchange(new_garbage_, {}));
  // On a full disk, these deletions are what makes space, so they are retried.
  io_.persist_until_done(
      [this, doomed] {
        store::Batch batch;
        for (const JobId& id : doomed->records) {
          if (garbage_.records.contains(id)) batch.deletes.push_back(job_key(id));
        }
        for (const JobId& id : doomed->tensors) {
          if (garbage_.tensors.contains(id)) delete_checkpoints(id, batch);
        }
        return batch;
      },
      [this, doomed] {
        for (const JobId& id : doomed->records) garbage_.records.erase(id);
        for (const JobId& id : doomed->tensors) garbage_.tensors.erase(id);
      });
}

}  // namespace hyps::hub
