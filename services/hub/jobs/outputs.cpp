#include "services/hub/jobs/outputs.hpp"

#include <memory>
#include <optional>
#include <sstream>

#include "common/partition/bands.hpp"
#include "services/hub/jobs/answers.hpp"
#include "services/hub/jobs/recompute.hpp"
#include "services/hub/storage/job_json.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

namespace {

constexpr const char* kReport = "report";  // the partition that has seen them

Status check(const State& s, const JobId& id) {
  if (s.jobs.find(id) != nullptr) {
    return Error{ErrorKind::invalid, "job " + id.text + " is not finished yet"};
  }
  const auto* job = s.finished.find(id);
  if (job == nullptr) {
    return Error{ErrorKind::not_found, "no job is called '" + id.text + "'"};
  }
  if (job->summary.state != JobState::done) {
    return Error{ErrorKind::invalid, "job " + id.text + " has no outputs: " + job->summary.error};
  }
  if (job->has_feature_maps) return {};
  return Error{ErrorKind::not_found,
               "the outputs of job " + id.text +
                   " are not kept any more (the hub's keep_feature_maps, keep_feature_maps_hours, "
                   "keep_feature_maps_percent)"};
}

// An output of variable length is stored padded with a word that no model computes, while its
// digest covers only the values (cnn::filled_up).
Blob without_padding(const Blob& stored) {
  constexpr std::size_t kWord = 4;
  const std::string_view bytes = stored.text();
  std::string values;
  for (std::size_t at = 0; at + kWord <= bytes.size(); at += kWord) {
    const std::string_view word = bytes.substr(at, kWord);
    if (!bytes.ends_with(word)) values += word;
  }
  return Blob::of(std::move(values));
}

void send_output(State& s, const Peer& peer, const protocol::OutputGet& get,
                 const std::string& digest, Result<Blob> data) {
  if (!data.ok()) return s.io.refuse(peer, get.request, data.error());
  const auto is_intact = [&] { return digest_of(data->bytes()).hex() == digest; };
  if (!is_intact()) data = without_padding(*data);
  if (!is_intact()) {
    return s.io.refuse(
        peer, get.request,
        {ErrorKind::corrupt, "the stored '" + get.tensor + "' of job " + get.job.text +
                                 " is damaged; send the input again"});
  }
  const auto* job = s.finished.find(get.job);
  const PlanId plan = job == nullptr ? PlanId() : job->summary.plan;
  SendValue send;
  send.to = peer;
  send.value = {{get.job, plan, PartitionName(kReport)}, 0, get.tensor, *data};
  s.io.emit(std::move(send));
}

// An output that report joined is stored in bands, and under its own name their names, one a line.
struct InBands {
  JobId holder;
  Output output;
  std::vector<std::string> names;
  std::vector<cnn::Value> bands;
  std::vector<cnn::Tensor> tensors;
};

void take_bands(State& s, const Peer& peer, const protocol::OutputGet& get,
                const std::shared_ptr<InBands>& all) {
  if (all->tensors.size() == all->names.size()) {
    const auto joined = partition::join_bands(all->bands, all->tensors);
    const bool is_one = joined.size() == 1;
    return send_output(s, peer, get, all->output.digest, is_one ? joined[0].data : Blob());
  }
  const std::string& name = all->names[all->tensors.size()];
  s.io.read(feature_map_key(all->holder, name),
            [&s, peer, get, all, name](const Result<Blob>& data) {
              if (!data.ok()) return s.io.refuse(peer, get.request, data.error());
              cnn::Value band = all->output.value;
              const auto part = partition::band_named(name);
              if (part) band.shape[partition::kBandAxis] = part->rows.size();
              if (part && part->columns.size() > 0 && band.shape.size() > 3) {
                band.shape[3] = part->columns.size();
              }
              band.name = name;
              // Of another size it is damaged, and so is what is sent then.
              if (band.bytes() != std::ssize(data->bytes())) {
                return send_output(s, peer, get, all->output.digest, Blob());
              }
              all->tensors.push_back({band.type, band.shape, *data});
              all->bands.push_back(std::move(band));
              take_bands(s, peer, get, all);
            });
}

void on_output(State& s, const Peer& peer, const protocol::OutputGet& get, const JobId& holder,
               const Output& output, const Result<Blob>& data) {
  const bool in_bands = data.ok() && output.value.shape.size() > partition::kBandAxis &&
                        data->text().starts_with(get.tensor + "#") &&
                        digest_of(data->bytes()).hex() != output.digest;
  if (!in_bands) return send_output(s, peer, get, output.digest, data);
  auto all = std::make_shared<InBands>(InBands{holder, output, {}, {}, {}});
  std::istringstream lines{std::string(data->text())};
  for (std::string name; std::getline(lines, name);) all->names.push_back(name);
  take_bands(s, peer, get, all);
}

// `holder` is the job under whose keys the output is stored.
void read_output(State& s, const Peer& peer, const protocol::OutputGet& get, const JobId& holder,
                 const Output& output) {
  s.io.read(feature_map_key(holder, get.tensor),
            [&s, peer, get, holder, output](const Result<Blob>& data) {
              on_output(s, peer, get, holder, output, data);
            });
}

// With the same deployment, another processor or plan changes only the last bits.
Result<Output> recomputed_output(const State& s, const Job& original, const std::string& tensor,
                                 const Result<const Job*>& again) {
  if (!again.ok()) return again.error();
  const auto output = output_in((*again)->answer, tensor);
  if (output && (output->digest == output_in(original.answer, tensor)->digest ||
                 deployment_of(s, (*again)->summary.plan) == original.fused_deployment)) {
    return *output;
  }
  return Error{ErrorKind::not_found,
               "its model has changed; send the image again with --keep-outputs"};
}

void on_record(State& s, const Peer& peer, const protocol::OutputGet& get,
               const Result<Blob>& record) {
  const Result<Job> job = decode_job(record);
  if (!job.ok()) return s.io.refuse(peer, get.request, job.error());
  const auto output = get.tensor == partition::kImageTensor
                          ? std::optional(Output{job->summary.image.hex()})
                          : output_in(job->answer, get.tensor);
  if (!output) {
    return s.io.refuse(
        peer, get.request,
        {ErrorKind::not_found, "job " + get.job.text + " has no output '" + get.tensor + "'"});
  }
  if (job->fused_deployment.empty() || get.tensor == partition::kImageTensor) {
    return read_output(s, peer, get, get.job, *output);
  }
  recompute(s, job->summary, [&s, peer, get, original = *job](const Result<const Job*>& again) {
    const auto recomputed = recomputed_output(s, original, get.tensor, again);
    if (recomputed.ok()) return read_output(s, peer, get, (*again)->summary.id, *recomputed);
    s.io.refuse(peer, get.request,
                recomputed.error().about("cannot recompute the output of job " + get.job.text));
  });
}

}  // namespace

void on_output_get(State& s, const Peer& peer, const protocol::OutputGet& get) {
  if (const Status status = check(s, get.job); !status.ok()) {
    return s.io.refuse(peer, get.request, status.error());
  }
  s.io.read(job_key(get.job),
            [&s, peer, get](const Result<Blob>& record) { on_record(s, peer, get, record); });
}

}  // namespace hyps::hub
