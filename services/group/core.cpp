#include "services/group/core.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/api/replies/replies.hpp"
#include "common/base/json.hpp"
#include "common/base/units.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/model/cnn/npy.hpp"
#include "common/model/npz/npz.hpp"

namespace hyps::group {

using nlohmann::json;

namespace {

constexpr Milliseconds kLook{5000};  // at models and workers, while nothing is awaited
constexpr Milliseconds kLookOften{200};
constexpr Milliseconds kWorkers{1000};
constexpr Milliseconds kSilence{4000};  // of the hub, or about a job
constexpr Milliseconds kSilentOutputs{15'000};

constexpr const char* kPrefix = "part-";    // of the models that a group deploys
constexpr Milliseconds kPatience{3000};     // for room below
constexpr Milliseconds kPlanning{300'000};  // for a plan
constexpr Milliseconds kUnwanted{60'000};   // until a model goes
// With what a message and an archive add, one picture of what a hub takes.
constexpr std::int64_t kMostInputBytes =
    static_cast<std::int64_t>(protocol::kMaxFrameBytes) - 65536;

constexpr int kMostAttempts = 4;
constexpr Milliseconds kRestoreTimeout{300'000};

std::int64_t bytes_of(const std::vector<cnn::Value>& values) {
  std::int64_t bytes = 0;
  for (const cnn::Value& value : values) bytes += value.bytes();
  return bytes;
}

const json* find_record(const json& records, const ModelName& name) {
  const auto found = std::find_if(records.begin(), records.end(), [&](const json& record) {
    return record.value("name", "") == name.text;
  });
  return found == records.end() ? nullptr : &*found;
}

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

Effects Core::step(const Event& event, Now now) {
  now_ = now;
  // Replies to a former life may still be on their way.
  if (last_request_ == 0) last_request_ = static_cast<std::uint64_t>(now.unix_ms);
  effects_.clear();
  std::visit([this](const auto& e) { on(e); }, event);
  return std::exchange(effects_, {});
}

void Core::query(const std::string& what, const std::string& name) {
  asked_[++last_request_] = {what, name};
  publish(protocol::Query{last_request_, what, name});
  while (asked_.size() > kMostRemembered) asked_.erase(asked_.begin());
}

// What was on its way may be lost.
void Core::on(const Connected&) {
  asked_.clear();
  models_asked_ = workers_asked_ = Milliseconds(0);
  for (auto& [id, job] : jobs_) job.is_done ? fetch(id, job) : submit(id, job);
}

void Core::on(const Received& event) {
  if (const auto* refused = std::get_if<protocol::Refused>(&event.message)) {
    return on_refused(*refused);
  }
  const auto* reply = std::get_if<protocol::Reply>(&event.message);
  if (reply == nullptr) return;
  const auto asked = asked_.extract(reply->request);
  if (asked.empty()) return;
  const json said = parse_json_or_discard(reply->json);
  if (!said.is_object()) return;
  const auto& [what, name] = asked.mapped();
  if (what == "models") on_models(said);
  if (what == "workers") on_workers(said);
  if (what == "job") on_job(JobId(name), said);
}

void Core::on_refused(const protocol::Refused& refused) {
  const auto asked = asked_.extract(refused.request);
  if (asked.empty()) return;
  const auto& [what, name] = asked.mapped();
  const bool is_unknown = refused.kind == to_string(ErrorKind::not_found);
  const auto job = jobs_.find(JobId(name));
  if (what == "job" && job != jobs_.end() && is_unknown) submit(job->first, job->second);
  if (what == "output" && job != jobs_.end()) begin_again(job);
  const auto model = models_.find(ModelName(name));
  if (what != "deploy" || model == models_.end()) return;
  model->second.state = Model::State::unknown;
  if (!is_unknown) load_failed(model->second, refused.message);  // else its files have gone
}

void Core::on_workers(const json& reply) {
  const Workers workers = workers_of(reply, config_.arithmetic);
  if (workers.is_own_worker && !is_own_worker_) {
    log(Log::Level::error, "parent.is_self",
        {{"why",
          "the parent's broker is this cluster's own: set parent_host and parent_port to the "
          "parent cluster's broker"}});
  }
  is_own_worker_ = workers.is_own_worker;
  workers_told_ = now_.steady;
  standing_.see(workers.capacity, now_.steady);
}

void Core::on(const Tick&) {
  const bool is_loading = std::any_of(models_.begin(), models_.end(), [](const auto& entry) {
    return !entry.second.loading.empty();
  });
  if (now_.steady - models_asked_ >= (is_loading ? kLookOften : kLook)) {
    models_asked_ = now_.steady;
    query("models");
  }
  if (now_.steady - workers_asked_ >= kWorkers) {
    workers_asked_ = now_.steady;
    query("workers");
  }
  if (workers_told_ && now_.steady - *workers_told_ > kSilence) {
    standing_.see(std::nullopt, now_.steady);
  }
  for (auto& [id, job] : jobs_) {
    if (now_.steady - job.heard < (job.is_done ? kSilentOutputs : kSilence)) continue;
    if (job.is_done) {
      fetch(id, job);
    } else {
      job.heard = now_.steady;
      query("job", id.text);
    }
  }
}

void Core::log(Log::Level level, std::string_view event, runtime::Fields fields) {
  effects_.emplace_back(Log{level, std::string(event), std::move(fields)});
}

void Core::on(const Load& event) {
  const std::int64_t bytes = bytes_of(event.manifest.inputs);
  if (bytes > kMostInputBytes) {
    return tell(worker::LoadFailed{event.serial, "the partition needs input feature maps of " +
                                                     format_bytes(bytes) +
                                                     ", but a nested cluster accepts at most " +
                                                     format_bytes(kMostInputBytes) + " at a time"});
  }
  Model& model = models_[event.model];
  model.manifest = event.manifest;
  model.loading.insert(event.serial);
  model.asked_at = model.wanted_at = now_.steady;
  model_of_[event.serial] = event.model;
  models_asked_ = now_.steady;
  query("models");
}

void Core::on(const worker::Unload& event) {
  const auto name = model_of_.extract(event.serial);
  if (name.empty()) return;
  Model& model = models_[name.mapped()];
  model.loading.erase(event.serial);
  model.loaded.erase(event.serial);
  if (!model.loading.empty() || !model.loaded.empty()) return;
  std::erase_if(jobs_, [&](const auto& entry) {
    const Job& job = entry.second;
    if (job.model != name.mapped()) return false;
    tell(worker::ComputeFailed{job.task, protocol::FailureCode::task_failed,
                               "the partition is no longer assigned to this cluster"});
    return true;
  });
  remove(name.mapped());
}

void Core::on(const Left&) {
  jobs_.clear();
  model_of_.clear();
  for (auto& [name, model] : models_) {
    model.loading.clear();
    model.loaded.clear();
  }
}

void Core::on(const Uploaded& event) {
  const auto model = models_.find(event.model);
  if (model == models_.end()) return;
  model->second.state = Model::State::uploaded;
  model->second.files = event.files;
  model->second.spec = event.spec;
  asked_[++last_request_] = {"deploy", event.model.text};
  publish(protocol::Deploy{last_request_, event.model, event.files, event.spec});
}

void Core::on(const NotUploaded& event) {
  const auto model = models_.find(event.model);
  if (model == models_.end()) return;
  model->second.state = Model::State::unknown;
  load_failed(model->second, event.message);
}

void Core::load_failed(Model& model, const std::string& why) {
  for (const worker::Serial serial : std::exchange(model.loading, {})) {
    tell(worker::LoadFailed{serial, why});
  }
}

void Core::on_models(const json& reply) {
  const json records = reply.value("models", json::array());
  for (const json& record : records) {
    const std::string name = record.value("name", "");
    if (!name.starts_with(kPrefix)) continue;
    // One of a former life has a minute, too.
    const auto [model, is_new] = models_.try_emplace(ModelName(name));
    if (is_new) model->second.wanted_at = now_.steady;
  }
  std::vector<ModelName> unwanted;
  for (auto& [name, model] : models_) {
    if (!model.loading.empty() || !model.loaded.empty()) {
      model.wanted_at = now_.steady;
      look_after(name, model, find_record(records, name));
    } else if (now_.steady - model.wanted_at >= kUnwanted) {
      unwanted.push_back(name);
    }
  }
  for (const ModelName& name : unwanted) remove(name);
}

// What is not removed now, for it has jobs, is found again in the hub's list.
void Core::remove(const ModelName& name) {
  models_.erase(name);
  publish(protocol::Cancel{++last_request_, {}, name});
  publish(protocol::Remove{++last_request_, name});
}

void Core::look_after(const ModelName& name, Model& model, const json* record) {
  if (record == nullptr) {
    if (model.state == Model::State::unknown) {
      model.state = Model::State::uploading;
      effects_.emplace_back(Upload{name});
    } else if (model.state == Model::State::uploaded) {
      on(Uploaded{name, model.files, model.spec});  // the order, or the model, was lost
    }
    return;
  }
  const auto state = enum_named<protocol::ModelState>(record->value("state", ""));
  const std::string problem = record->value("problem", "");
  const auto waits_for = record->value("waits_for", protocol::ModelWait::nothing);
  // A model also waits for workers between its plan and its routes.
  const bool is_under_way =
      waits_for == protocol::ModelWait::plan || waits_for == protocol::ModelWait::workers;
  const Milliseconds waited = now_.steady - model.asked_at;
  if (state == protocol::ModelState::ready) {
    for (const worker::Serial serial : std::exchange(model.loading, {})) {
      model.loaded.insert(serial);
      const auto bytes = static_cast<std::uint64_t>(model.manifest.memory_bytes);
      worker::Loaded loaded{serial, bytes, static_cast<std::uint64_t>(waited.count()) * 1000};
      // The workers below share their memory among all that they have: nothing has to go for
      // others.
      loaded.needs.weights = loaded.needs.streamable = bytes;
      loaded.gains_from_batches = true;
      tell(loaded);
    }
  } else if (state == protocol::ModelState::failed) {
    load_failed(model, problem);
    model.state = Model::State::unknown;
    publish(protocol::Remove{++last_request_, name});
  } else if (waited >= (is_under_way ? kPlanning : kPatience)) {
    load_failed(model, "its cluster " + problem);
  }
}

void Core::on(const worker::Compute& event) {
  const auto name = model_of_.find(event.serial);
  for (const worker::Compute::Item& item : event.items) {
    if (name == model_of_.end()) {
      tell(worker::ComputeFailed{item.task, protocol::FailureCode::task_failed,
                                 "the partition is not loaded"});
      continue;
    }
    auto input = input_of(models_[name->second].manifest, item);
    if (!input) {
      tell(worker::ComputeFailed{item.task, protocol::FailureCode::bad_input,
                                 input.error().message});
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
    return tell(worker::ComputeFailed{job.task, protocol::FailureCode::task_failed,
                                      "the nested cluster's hub does not keep outputs"});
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
  const auto outcome = reply::read<reply::Outcome>(answer);
  if (!outcome) return fail(found, outcome.error().message);
  if (outcome->is_done()) {
    job.is_done = true;
    fetch(id, job);
  } else if (outcome->error_code == protocol::FailureCode::unknown_model &&
             now_.steady - job.begun < kRestoreTimeout) {
    // The model has been removed. The next list of models restores it, and the job is sent again.
    query("models");
  } else if (outcome->state == protocol::JobState::failed ||
             outcome->state == protocol::JobState::refused) {
    fail(found, outcome->error);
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
  tell(worker::ComputeFailed{task, protocol::FailureCode::task_failed, "nested cluster: " + why});
}

}  // namespace hyps::group
