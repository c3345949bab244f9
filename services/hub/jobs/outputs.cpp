#include "services/hub/jobs/outputs.hpp"

#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <sstream>

#include "common/base/json.hpp"
#include "common/model/cnn/limits.hpp"
#include "common/plan/partition/bands.hpp"

namespace hyps::hub {

namespace {

using nlohmann::json;

struct Output {  // As the result states it.
  std::string digest;
  cnn::Value value = {};
};

// Empty where the worker that made the answer has said something else.
cnn::Shape shape_in(const json& output) {
  cnn::Shape shape;
  for (const json& extent : output.value("shape", json())) {
    if (!extent.is_number_integer()) return {};
    shape.push_back(extent.get<std::int64_t>());
  }
  return cnn::shape_fault(shape, cnn::DType::f32).empty() ? shape : cnn::Shape();
}

std::optional<Output> output_in(const std::string& answer, const std::string& tensor) {
  const json parsed = parse_json_or_discard(answer);
  const auto outputs = parsed.is_object() ? parsed.find("outputs") : parsed.end();
  if (outputs == parsed.end() || !outputs->is_array()) return std::nullopt;
  for (const json& output : *outputs) {
    if (output.is_object() && output.value("name", json()) == tensor) {
      const json digest = output.value("digest", json());
      if (!digest.is_string()) return std::nullopt;
      return Output{digest.get<std::string>(), {tensor, cnn::DType::f32, shape_in(output)}};
    }
  }
  return std::nullopt;
}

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

void send_output(const State& s, Io& io, const Peer& peer, const protocol::OutputGet& get,
                 const std::string& digest, Result<Blob> data) {
  if (!data.ok()) return io.refuse(peer, get.request, data.error());
  const auto is_intact = [&] { return digest_of(data->bytes()).hex() == digest; };
  if (!is_intact()) data = without_padding(*data);
  if (!is_intact()) {
    return io.refuse(peer, get.request,
                     {ErrorKind::corrupt, "the stored '" + get.tensor + "' of job " + get.job.text +
                                              " is damaged; send the input again"});
  }
  const auto* job = s.finished.find(get.job);
  const PlanId plan = job == nullptr ? PlanId() : job->summary.plan;
  SendValue send;
  send.to = peer;
  send.value = {{get.job, plan, PartitionName(kReport)}, 0, get.tensor, *data};
  io.emit(std::move(send));
}

void send_checkpoint(Io& io, const Peer& peer, const protocol::OutputGet& get,
                     const JobRecord& job) {
  read_checkpoint(
      io, job, get.tensor,
      [&io, peer, get, plan = job.summary.plan](const Result<cnn::Tensor>& tensor) {
        if (!tensor) return io.refuse(peer, get.request, tensor.error());
        io.emit(SendValue{peer,
                          {{get.job, plan, PartitionName(kReport)}, 0, get.tensor, tensor->data}});
      });
}

// An output that report joined is stored in bands, and under its own name their names, one a line.
struct InBands {
  JobId holder;
  Output output;
  std::vector<std::string> names;
  std::vector<cnn::Value> bands;
  std::vector<cnn::Tensor> tensors;
};

void take_bands(const State& s, Io& io, const Peer& peer, const protocol::OutputGet& get,
                const std::shared_ptr<InBands>& all) {
  if (all->tensors.size() == all->names.size()) {
    const auto joined = partition::join_bands(all->bands, all->tensors);
    const bool is_one = joined.size() == 1;
    return send_output(s, io, peer, get, all->output.digest, is_one ? joined[0].data : Blob());
  }
  const std::string& name = all->names[all->tensors.size()];
  read_tensor(s, io, all->holder, name, [&s, &io, peer, get, all, name](const Result<Blob>& data) {
    if (!data.ok()) return io.refuse(peer, get.request, data.error());
    cnn::Value band = all->output.value;
    const auto part = partition::band_named(name);
    if (part) band.shape[partition::kBandAxis] = part->rows.size();
    if (part && part->columns.size() > 0 && band.shape.size() > 3) {
      band.shape[3] = part->columns.size();
    }
    band.name = name;
    // Of another size it is damaged, and so is what is sent then.
    if (band.bytes() != std::ssize(data->bytes())) {
      return send_output(s, io, peer, get, all->output.digest, Blob());
    }
    all->tensors.push_back({band.type, band.shape, *data});
    all->bands.push_back(std::move(band));
    take_bands(s, io, peer, get, all);
  });
}

void on_output(const State& s, Io& io, const Peer& peer, const protocol::OutputGet& get,
               const JobId& holder, const Output& output, const Result<Blob>& data) {
  const bool in_bands = data.ok() && output.value.shape.size() > partition::kBandAxis &&
                        data->text().starts_with(get.tensor + "#") &&
                        digest_of(data->bytes()).hex() != output.digest;
  if (!in_bands) return send_output(s, io, peer, get, output.digest, data);
  auto all = std::make_shared<InBands>(InBands{holder, output, {}, {}, {}});
  std::istringstream lines{std::string(data->text())};
  for (std::string name; std::getline(lines, name);) all->names.push_back(name);
  take_bands(s, io, peer, get, all);
}

// `holder` is the job under whose keys the output is stored.
void read_output(const State& s, Io& io, const Peer& peer, const protocol::OutputGet& get,
                 const JobId& holder, const Output& output) {
  read_tensor(s, io, holder, get.tensor,
              [&s, &io, peer, get, holder, output](const Result<Blob>& data) {
                on_output(s, io, peer, get, holder, output, data);
              });
}

// With the same deployment, another processor or plan changes only the last bits.
Result<Output> recomputed_output(const State& s, const JobRecord& original,
                                 const std::string& tensor, const Result<const Job*>& again) {
  if (!again.ok()) return again.error();
  const auto output = output_in((*again)->record().answer, tensor);
  if (output && output->value.shape != output_in(original.answer, tensor)->value.shape) {
    return Error{ErrorKind::not_found,
                 "it had another shape, as with --fast; send the image again with --keep-outputs"};
  }
  if (output && (output->digest == output_in(original.answer, tensor)->digest ||
                 deployment_of(s, (*again)->summary().plan) == original.fused_deployment)) {
    return *output;
  }
  return Error{ErrorKind::not_found,
               "its model has changed; send the image again with --keep-outputs"};
}

}  // namespace

void OutputServer::on_output_get(const Peer& peer, const protocol::OutputGet& get) {
  const Job* running = s_.jobs.find(get.job);
  if (running != nullptr && find_checkpoint(running->record(), get.tensor) != nullptr)
    return send_checkpoint(io_, peer, get, running->record());
  if (const Status status = check(s_, get.job); !status.ok()) {
    return io_.refuse(peer, get.request, status.error());
  }
  read_job(s_, io_, get.job, [this, peer, get](const Result<JobRecord>& job) {
    job.ok() ? on_record(peer, get, *job) : io_.refuse(peer, get.request, job.error());
  });
}

void OutputServer::on_record(const Peer& peer, const protocol::OutputGet& get,
                             const JobRecord& job) {
  const auto output = get.tensor == partition::kImageTensor
                          ? std::optional(Output{job.summary.image.hex()})
                          : output_in(job.answer, get.tensor);
  if (!output && find_checkpoint(job, get.tensor) != nullptr)
    return send_checkpoint(io_, peer, get, job);
  if (!output) {
    return io_.refuse(
        peer, get.request,
        {ErrorKind::not_found, "job " + get.job.text + " has no output '" + get.tensor + "'"});
  }
  if (job.fused_deployment.empty() || get.tensor == partition::kImageTensor) {
    return read_output(s_, io_, peer, get, get.job, *output);
  }
  recompute(job.summary, [this, peer, get, job](const Result<const Job*>& again) {
    const auto recomputed = recomputed_output(s_, job, get.tensor, again);
    if (recomputed.ok()) return read_output(s_, io_, peer, get, (*again)->id(), *recomputed);
    io_.refuse(peer, get.request,
               recomputed.error().about("cannot recompute the output of job " + get.job.text));
  });
}

void OutputServer::recompute(const JobSummary& original, OnRecomputed then) {
  constexpr std::size_t kMaxRecomputations = 16;
  constexpr std::size_t kMaxWaiters = 64;
  if (!s_.models.contains(original.model)) {
    return then(Error{ErrorKind::not_found, "its model was removed; deploy it again"});
  }
  const Error busy{ErrorKind::overloaded, "too many outputs are being recomputed; try again"};
  const bool is_new = !recomputations_.contains(original.id);
  if (is_new) {
    drop_if(busy, &Recomputation::is_finished);
    if (recomputations_.size() >= kMaxRecomputations) return then(busy);
  }
  Recomputation& recomputation = recomputations_[original.id];
  recomputation.last_used = s_.now.steady;
  if (recomputation.waiters.size() >= kMaxWaiters) return then(busy);
  recomputation.waiters.push_back(std::move(then));
  if (recomputation.is_finished) return end_recomputation(*jobs_.find(recomputation.job));
  if (!is_new) return;
  read_tensor(
      s_, io_, original.id, partition::kImageTensor,
      [this, original](const Result<Blob>& image) { start_recomputation(original, image); });
}

void OutputServer::start_recomputation(const JobSummary& original, const Result<Blob>& image) {
  Recomputation& recomputation = recomputations_.at(original.id);
  if (!image.ok() || digest_of(image->bytes()) != original.image) {
    return drop_if({ErrorKind::corrupt, "its stored image is damaged; send the image again"},
                   [&](const Recomputation& r) { return &r == &recomputation; });
  }
  JobSummary job;
  job.model = original.model;
  job.purpose = Purpose::recomputation;
  job.recomputes = original.id;
  job.is_durable = false;
  recomputation.job = intake_.add_internal_job(std::move(job), *image);
}

void OutputServer::end_recomputation(const Job& job) {
  Recomputation& recomputation = recomputations_.at(job.summary().recomputes);
  recomputation.is_finished = true;
  recomputation.last_used = s_.now.steady;
  const std::string& error = job.summary().error;
  for (const auto& waiter : std::exchange(recomputation.waiters, {})) {
    waiter(error.empty() ? Result<const Job*>(&job) : invalid(error));
  }
}

void OutputServer::drop_if(const Error& error,
                           const std::function<bool(const Recomputation&)>& matches) {
  std::erase_if(recomputations_, [&](const auto& entry) {
    const Recomputation& recomputation = entry.second;
    if (!matches(recomputation)) return false;
    for (const auto& waiter : recomputation.waiters) waiter(error);
    if (Job* job = jobs_.find(recomputation.job)) lifecycle_.forget(*job);
    return true;
  });
}

void OutputServer::drop_recomputations(const ModelName& model) {
  drop_if({ErrorKind::not_found, "its model was removed"}, [&](const Recomputation& r) {
    const Job* job = jobs_.find(r.job);
    return job != nullptr && job->model() == model;
  });
}

void OutputServer::tick() {
  constexpr Milliseconds kTimeout{60'000};
  constexpr Milliseconds kResultLifetime{2'000};
  drop_if({ErrorKind::overloaded, "no worker computed it in time"}, [&](const Recomputation& r) {
    return s_.now.steady - r.last_used > (r.is_finished ? kResultLifetime : kTimeout);
  });
}

}  // namespace hyps::hub
