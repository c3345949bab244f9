// Core: what the parent has computed, as jobs of the own hub.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/json.hpp"
#include "common/cnn/npy.hpp"
#include "common/npz/npz.hpp"
#include "services/group/core.hpp"

namespace hyps::group {

using nlohmann::json;

namespace {

constexpr int kMostAttempts = 4;  // at outputs that are not kept
constexpr const char* kNoSuchModel = "no model is called";
constexpr Milliseconds kRestoreTimeout{300'000};

Digest digest_of_inputs(const ModelName& model, const worker::Compute::Item& item) {
  std::string text = model.text + " " + item.job.text;
  for (const worker::NamedBlob& input : item.inputs) {
    text += " " + digest_of(input.data.bytes()).hex();
  }
  return digest_of(text);
}

JobId name_of(const Digest& inputs, int attempt) {
  return JobId(digest_of(inputs.hex() + std::to_string(attempt)).hex());
}

// As a user sends it.
Result<Blob> input_of(const bundle::Manifest& manifest, const worker::Compute::Item& item) {
  npz::Arrays arrays;
  for (const cnn::Value& value : manifest.inputs) {
    const auto given = std::find_if(item.inputs.begin(), item.inputs.end(),
                                    [&](const auto& input) { return input.name == value.name; });
    if (given == item.inputs.end() || std::cmp_not_equal(given->data.size(), value.bytes())) {
      return Error{ErrorKind::invalid,
                   "input '" + value.name + "' is missing or has the wrong size"};
    }
    arrays.emplace(value.name, cnn::Tensor{value.type, value.shape, given->data});
  }
  if (arrays.size() == 1) return Blob::of(cnn::to_npy(arrays.begin()->second));
  HYPS_TRY(std::string archive, npz::to_npz(arrays));
  return Blob::of(std::move(archive));
}

}  // namespace

void Core::on(const worker::Compute& event) {
  const auto name = model_of_.find(event.serial);
  for (const worker::Compute::Item& item : event.items) {
    if (name == model_of_.end()) {
      tell(worker::ComputeFailed{item.task, false, "the partition is not loaded"});
      continue;
    }
    auto input = input_of(models_[name->second].manifest, item);
    if (!input) {
      tell(worker::ComputeFailed{item.task, true, input.error().message});
      continue;
    }
    Job job;
    job.task = item.task;
    job.above = item.job;
    job.model = name->second;
    job.inputs = digest_of_inputs(job.model, item);
    job.input = std::move(*input);
    if (const auto tried = attempts_.find(job.inputs); tried != attempts_.end()) {
      job.attempt = tried->second;
    }
    job.begun = now_.steady;
    begin(std::move(job));
  }
}

void Core::begin(Job job) {
  const JobId id = name_of(job.inputs, job.attempt);
  log(Log::Level::info, "given.below", {{"job", job.above.text}, {"as", id.text}});
  submit(id, jobs_.insert_or_assign(id, std::move(job)).first->second);
}

void Core::begin_again(Jobs::iterator found) {
  Job job = std::move(found->second);
  jobs_.erase(found);
  job.is_done = false;
  job.outputs.clear();
  attempts_[job.inputs] = ++job.attempt;
  if (attempts_.size() > kMostRemembered) attempts_.erase(attempts_.begin());
  if (job.attempt % kMostAttempts == 0) {
    return tell(
        worker::ComputeFailed{job.task, false, "the nested cluster's hub does not keep outputs"});
  }
  begin(std::move(job));
}

void Core::submit(const JobId& id, Job& job) {
  job.heard = now_.steady;
  effects_.emplace_back(Submit{id, job.model, job.input});
}

void Core::on(const Answered& event) {
  const json answer = parse_json_or_discard(event.text.text());
  if (answer.is_object()) on_job(JobId(answer.value("job", "")), answer);
}

void Core::on_job(const JobId& id, const json& answer) {
  const auto found = jobs_.find(id);
  if (found == jobs_.end() || found->second.is_done) return;
  Job& job = found->second;
  const std::string state = answer.value("state", "");
  if (state == "done") {
    job.is_done = true;
    fetch(id, job);
  } else if (state == "refused" && answer.value("error", "").starts_with(kNoSuchModel) &&
             now_.steady - job.begun < kRestoreTimeout) {
    // The model has been removed. The next list of models restores it, and the job is sent again.
    query("models");
  } else if (state == "failed" || state == "refused") {
    fail(found, answer.value("error", ""));
  }
}

void Core::fetch(const JobId& id, Job& job) {
  job.heard = now_.steady;
  for (const cnn::Value& output : models_[job.model].manifest.outputs) {
    if (!job.outputs.contains(output.name)) fetch(id, output.name);
  }
}

void Core::fetch(const JobId& id, const std::string& tensor) {
  asked_[++last_request_] = {"output", id.text};
  publish(protocol::OutputGet{last_request_, id, tensor});
}

void Core::on(const OutputLost& event) {
  if (jobs_.contains(event.job)) fetch(event.job, event.tensor);
}

void Core::on(const OutputArrived& event) {
  const auto found = jobs_.find(event.job);
  if (found == jobs_.end()) return;
  found->second.heard = now_.steady;
  found->second.outputs.emplace(event.tensor, event.data);
  finish_when_fetched(found);
}

void Core::finish_when_fetched(Jobs::iterator found) {
  const Job& job = found->second;
  worker::Computed computed;
  computed.task = job.task;
  for (const cnn::Value& output : models_[job.model].manifest.outputs) {
    const auto data = job.outputs.find(output.name);
    if (data == job.outputs.end()) return;
    if (std::cmp_not_equal(data->second.size(), output.bytes())) {
      return fail(found, "'" + output.name + "' was returned with the wrong size");
    }
    const Blob& bytes = data->second;
    computed.outputs.push_back({{output.name, bytes.size(), digest_of(bytes.bytes())}, bytes});
  }
  computed.compute_us =
      static_cast<std::uint64_t>(std::max<std::int64_t>((now_.steady - job.begun).count(), 1)) *
      1000;
  jobs_.erase(found);
  tell(std::move(computed));
}

// The same inputs will be another job, should they come again.
void Core::fail(Jobs::iterator found, const std::string& why) {
  attempts_[found->second.inputs] = found->second.attempt + 1;
  if (attempts_.size() > kMostRemembered) attempts_.erase(attempts_.begin());
  const worker::TaskId task = found->second.task;
  jobs_.erase(found);
  tell(worker::ComputeFailed{task, false, "nested cluster: " + why});
}

}  // namespace hyps::group
