#include "services/hub/jobs/dead_letters.hpp"

#include "common/messaging/parcel.hpp"
#include "services/hub/jobs/accept.hpp"
#include "services/hub/storage/json_text.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

namespace {

bool is_kept(const Job& job, const std::string& tensor) {
  if (job.intermediates.contains(tensor)) return false;
  const JobState outcome = outcome_of(job.summary);
  const bool is_input = tensor == partition::kImageTensor;
  return outcome == JobState::done || (outcome == JobState::failed && is_input);
}

}  // namespace

std::set<std::string> intermediates_of(const PlanState& plan, const Job& job) {
  std::set<std::string> names;
  for (const auto& [tensor, producer] : plan.producer) {
    const auto stored = job.stored.find(tensor);
    // A late vote may still be compared with a stored output.
    if (stored != job.stored.end() && stored->second.bytes > bus::kSmallTensorBytes &&
        !plan.plan.partitions[producer].replication.votes()) {
      names.insert(tensor);
    }
  }
  for (const auto& output : plan.declared().back().inputs) names.erase(output.name);
  return names;
}

void delete_unkept(const Job& job, store::Batch& batch) {
  if (is_internal(job.summary)) return;  // they may show who has lied
  if (outcome_of(job.summary) == JobState::superseded && !job.tasks.empty()) {
    // A checkpoint may be written already, but not yet counted as stored.
    batch.delete_prefixes = {feature_maps_of(job.summary.id), feature_map_refs_of(job.summary.id)};
    return;
  }
  for (const auto& [tensor, ref] : job.stored) {
    if (is_kept(job, tensor)) continue;
    batch.deletes.push_back(feature_map_key(job.summary.id, tensor));
    batch.deletes.push_back(feature_map_ref_key(job.summary.id, tensor));
  }
}

std::int64_t kept_bytes(const Job& job) {
  std::int64_t bytes = 0;
  for (const auto& [tensor, ref] : job.stored) {
    if (is_kept(job, tensor)) bytes += static_cast<std::int64_t>(ref.bytes);
  }
  return bytes;
}

namespace {

void answer(State& s, const Peer& peer, const protocol::Replay& replay, const ModelName& model) {
  JsonText told;
  told.open('{').key("job").add(replay.as.text).key("model").add(model.text);
  told.key("replay_of").add(replay.job.text).close('}');
  s.io.send(peer, protocol::Reply{replay.request, told.take()});
}

Status check(const State& s, const protocol::Replay& replay) {
  if (s.jobs.find(replay.job) != nullptr) {
    return Error{ErrorKind::invalid, "job " + replay.job.text + " is not finished yet"};
  }
  const auto* job = s.finished.find(replay.job);
  if (job == nullptr) {
    return Error{ErrorKind::not_found, "no job is called '" + replay.job.text + "'"};
  }
  if (!job->has_feature_maps) {
    return Error{ErrorKind::not_found,
                 "the input of job " + replay.job.text +
                     " is not kept any more (the hub's keep_failed_jobs, keep_feature_maps)"};
  }
  if (!is_valid_name(replay.as.text)) {
    return Error{ErrorKind::invalid, "'" + replay.as.text + "' is not a valid job name"};
  }
  return {};
}

void accept_input(State& s, const Peer& peer, const protocol::Replay& replay, const JobSummary& old,
                  const Result<Blob>& input) {
  if (!input.ok()) return s.io.refuse(peer, replay.request, input.error());
  if (digest_of(input->bytes()) != old.image) {
    return s.io.refuse(peer, replay.request,
                       {ErrorKind::corrupt, "the stored input of job " + replay.job.text +
                                                " is damaged; send the input again"});
  }
  const UserInput again{old.model, *input, replay.as.text, {}, {}, old.source, "all"};
  const auto then = [&s, peer, replay, model = old.model](const Status& accepted) {
    if (!accepted.ok()) return s.io.refuse(peer, replay.request, accepted.error());
    answer(s, peer, replay, model);
  };
  accept_replay(s, again, "replay of " + replay.job.text, then);
}

}  // namespace

void on_replay(State& s, const Peer& peer, const protocol::Replay& replay) {
  // The same request again, because its answer is late or was lost.
  const JobSummary* old = s.find_summary(replay.job);
  const JobSummary* known = s.find_summary(replay.as);
  if (old != nullptr && known != nullptr && known != old) {
    const bool same = known->model == old->model && known->image == old->image;
    if (same && known->is_promised) return answer(s, peer, replay, old->model);
  }
  if (known != nullptr) {
    return s.io.refuse(
        peer, replay.request,
        {ErrorKind::invalid, "there is a job called '" + replay.as.text + "' already"});
  }
  if (const Status status = check(s, replay); !status.ok()) {
    return s.io.refuse(peer, replay.request, status.error());
  }
  s.io.read(feature_map_key(replay.job, partition::kImageTensor),
            [&s, peer, replay, summary = *old](const Result<Blob>& input) {
              accept_input(s, peer, replay, summary, input);
            });
}

}  // namespace hyps::hub
