// A group's core, and a hub that answers it at once.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <set>

#include "services/group/core.hpp"

namespace hyps::group::testing {

using nlohmann::json;

inline const ModelName kModel("part-1");
inline constexpr worker::Serial kSerial = 7;

inline bundle::Manifest manifest() {
  return {
      "vertical", "v01", {{"x", cnn::DType::f32, {1, 2}}}, {{"y", cnn::DType::f32, {1, 3}}}, 4096};
}

class World {
 public:
  World() { step(Connected{}); }

  void step(const Event& event) {
    for (const Effect& effect : core.step(event, now)) take(effect);
  }
  void wait(int ms) {
    for (const Milliseconds end = now.steady + Milliseconds(ms); now.steady < end;) {
      now.steady += Milliseconds(100);
      step(Tick{});
    }
  }
  void load() { step(Load{kSerial, kModel, manifest()}); }
  // Deployed, and ready.
  void load_whole() {
    load();
    if (!models.contains(kModel.text)) step(Uploaded{kModel, {{"model.onnx", 10, {1, 2}}}});
    models[kModel.text] = {"ready", ""};
    wait(300);
    told.clear();
  }
  void compute(worker::TaskId task, const std::string& job = "j1") {
    const float values[]{1, 2};
    const Blob data = Blob::copy_of(std::as_bytes(std::span(values)));
    step(worker::Compute{kSerial, {{task, {{"x", data}}, JobId(job)}}});
  }
  void answer(const JobId& job, const std::string& state) {
    step(Answered{Blob::of(json{{"job", job.text}, {"state", state}, {"error", "why"}}.dump())});
  }
  void refuse(std::uint64_t request, ErrorKind kind) {
    step(Received{protocol::Refused{request, {}, 0, to_string(kind), "so"}});
  }

  template <typename T>
  std::vector<T> told_of() const {
    std::vector<T> found;
    for (const worker::Event& event : told) {
      if (const T* it = std::get_if<T>(&event)) found.push_back(*it);
    }
    return found;
  }

  struct Record {
    std::string state;
    std::string problem;
    std::string waits_for = {};
  };
  std::map<std::string, Record> models;
  json workers = json::array();
  bool hub_answers = true;

  Now now{Milliseconds(1000), 1'000'000};
  Core core{{"cluster 1", {}}};
  std::vector<worker::Event> told;
  std::vector<Submit> jobs;
  std::vector<ModelName> uploads;
  std::vector<protocol::Deploy> deploys;
  std::vector<protocol::OutputGet> outputs;
  std::vector<protocol::Query> questions;  // about jobs

 private:
  void take(const Effect& effect) {
    if (const auto* tell = std::get_if<Tell>(&effect)) told.push_back(tell->event);
    if (const auto* submit = std::get_if<Submit>(&effect)) jobs.push_back(*submit);
    if (const auto* upload = std::get_if<Upload>(&effect)) uploads.push_back(upload->model);
    if (const auto* publish = std::get_if<Publish>(&effect)) take(publish->message);
  }
  void take(const protocol::Message& message) {
    if (!hub_answers) return;
    if (const auto* deploy = std::get_if<protocol::Deploy>(&message)) {
      deploys.push_back(*deploy);
      models[deploy->model.text] = {"waiting", "waits for a manager to plan it", "plan"};
    } else if (const auto* remove = std::get_if<protocol::Remove>(&message)) {
      models.erase(remove->model.text);
    } else if (const auto* get = std::get_if<protocol::OutputGet>(&message)) {
      outputs.push_back(*get);
    } else if (const auto* query = std::get_if<protocol::Query>(&message)) {
      if (query->what == "models") reply(*query, {{"models", records()}});
      if (query->what == "workers") reply(*query, {{"workers", workers}});
      if (query->what == "job") questions.push_back(*query);
    }
  }
  [[nodiscard]] json records() const {
    json all = json::array();
    for (const auto& [name, record] : models) {
      all.push_back({{"name", name},
                     {"state", record.state},
                     {"problem", record.problem},
                     {"waits_for", record.waits_for}});
    }
    return all;
  }
  void reply(const protocol::Query& query, const json& said) {
    const auto effects = core.step(Received{protocol::Reply{query.request, said.dump()}}, now);
    for (const Effect& effect : effects) take(effect);
  }
};

}  // namespace hyps::group::testing
