// Core: the parts that the parent gives, as models of the own hub.
#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/units.hpp"
#include "common/protocol/codec.hpp"
#include "services/group/core.hpp"

namespace hyps::group {

using nlohmann::json;

namespace {

constexpr const char* kPrefix = "part-";    // of the models that a group deploys
constexpr Milliseconds kPatience{3000};     // for room below
constexpr Milliseconds kPlanning{300'000};  // for a plan
constexpr Milliseconds kUnwanted{60'000};   // until a model goes
// With what a message and an archive add, one picture of what a hub takes.
constexpr std::int64_t kMostInputBytes =
    static_cast<std::int64_t>(protocol::kMaxFrameBytes) - 65536;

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

}  // namespace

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
    tell(worker::ComputeFailed{job.task, false,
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
  asked_[++last_request_] = {"deploy", event.model.text};
  publish(protocol::Deploy{last_request_, event.model, event.files, {}});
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
      on(Uploaded{name, model.files});  // the order, or the model, was lost
    }
    return;
  }
  const std::string state = record->value("state", "");
  const std::string problem = record->value("problem", "");
  const Milliseconds waited = now_.steady - model.asked_at;
  if (state == "ready") {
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
  } else if (state == "failed") {
    load_failed(model, problem);
    model.state = Model::State::unknown;
    publish(protocol::Remove{++last_request_, name});
  } else if (waited >= (problem == protocol::kWaitsForPlan ? kPlanning : kPatience)) {
    load_failed(model, "its cluster " + problem);
  }
}

}  // namespace hyps::group
