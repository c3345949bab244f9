#include "services/cli/cluster/old_cluster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "common/cluster/protocol/compat.hpp"
#include "common/cluster/protocol/large_models.hpp"
#include "common/vision/answer/families.hpp"

namespace hyps::cli {

namespace {

// The names of the online workers in the safe zone that pass the test.
std::string safe_workers(const Peers& peers,
                         const std::function<bool(const reply::Worker&)>& test) {
  std::string names;
  for (const reply::Worker& worker : peers.workers) {
    if (worker.is_safe() && worker.online && test(worker))
      names += (names.empty() ? "" : ", ") + worker.id;
  }
  return names;
}

std::string lacking(const Peers& peers, const char* capability) {
  return safe_workers(peers, [=](const auto& worker) { return !worker.can(capability); });
}

bool is_before_0_4_0(const reply::Worker& worker) {
  return protocol::lacks_scaled_jpeg(worker.arithmetic);
}

Error needs_upgrade(const Model& model, const char* release, const std::string& old) {
  return {ErrorKind::unsupported, fmt::format("the settings in {} need hyps {}; upgrade {} first",
                                              model.yaml_name, release, old)};
}

Status limit_to_0_2_0(const Peers& peers, Model& model) {
  if (answer::is_known_to_0_2_0(model.reader)) return {};
  // Fusion and the tasks belong to the same release.
  const std::string old =
      peers.hub.capabilities.empty() ? "the hub" : lacking(peers, protocol::capability::kFusion);
  if (old.empty()) return {};
  const bool is_table = model.reader.task == answer::Task::tensors;
  if (!model.recognised && !is_table) return needs_upgrade(model, "0.3.0", old);
  fmt::print(stderr,
             "{} runs a release before 0.3.0, so results hold {}; upgrade it and deploy this model "
             "again\n",
             old.substr(0, old.find(',')), is_table ? "a meaningless 'top'" : "only tensors");
  model.reader.detector.reset();
  model.reader.task.reset();
  return {};
}

// A layout that was only guessed must not keep a model from a cluster that ran it before.
Status limit_layout_to_0_3_0(const Peers& peers, Model& model) {
  const auto& detector = model.reader.detector;
  if (detector ? !answer::has_new_layout(*detector) : answer::is_known_to_0_3_0(model.reader)) {
    return {};
  }
  const std::string old = safe_workers(peers, is_before_0_4_0);
  if (old.empty()) return {};
  if (!model.recognised || !detector) return needs_upgrade(model, "0.4.0", old);
  fmt::print(stderr,
             "{} runs a release before 0.4.0, so results hold only tensors; upgrade it and "
             "deploy this model again\n",
             old.substr(0, old.find(',')));
  model.reader.detector.reset();
  std::erase_if(model.guessed,
                [](const auto& key) { return key == "detector" || key == "anchors"; });
  return {};
}

}  // namespace

Model as_of_0_1_0(Model model) {
  model.reader.probability = answer::Probability::none;
  if (model.recognised) model.reader.detector.reset();
  if (model.recognised || model.reader.task == answer::Task::tensors) model.reader.task.reset();
  const auto stated =
      image::parse_preprocess(model.yaml, image::usual_preprocess(model.graph.inputs));
  if (stated && !model.reader.detector) {
    model.preprocess.rounding = stated->rounding;
    if (model.recognised || model.preprocess.resize != stated->resize) model.preprocess = *stated;
  }
  if (model.turns_unasked) model.preprocess.upright = false;
  model.recognised = model.turns_unasked = false;
  return model;
}

std::string uploaded_reading(Model model) {
  model.preprocess.scales_jpeg = false;
  return reading_of(model);
}

Status Peers::limit(Model& model) const {
  // Large models and these settings belong to the same release.
  std::string old = lacking(*this, protocol::capability::kLargeModels);
  if (!old.empty() && !answer::is_known_to_0_4_0(model.reader, model.graph.outputs))
    return needs_upgrade(model, "0.5.0", old);
  HYPS_CHECK(limit_layout_to_0_3_0(*this, model));
  // Scaled decoding is not worth excluding a worker for. One that is offline will return, and the
  // first one to join may be old.
  model.preprocess.scales_jpeg &= std::ranges::any_of(workers, &reply::Worker::is_safe) &&
                                  std::ranges::none_of(workers, [](auto& one) {
                                    return one.is_safe() && is_before_0_4_0(one);
                                  });
  HYPS_CHECK(limit_to_0_2_0(*this, model));
  if (uploaded_reading(model) == uploaded_reading(as_of_0_1_0(model))) return {};
  old = hub.release.empty() ? "the hub" : safe_workers(*this, [](const reply::Worker& worker) {
    return protocol::has_base_protocol_only(worker.arithmetic);
  });
  if (old.empty()) return {};
  fmt::print(stderr,
             "{} still run{} hyps 0.1.0: photos are not turned upright{} until this model is "
             "deployed again\n",
             old, old.find(',') == std::string::npos ? "s" : "",
             model.recognised ? ", and detectors return only tensors," : "");
  model = as_of_0_1_0(std::move(model));
  return {};
}

Result<Peers> Peers::of(Client& client) {
  HYPS_TRY(auto status, reply::ask<reply::ClusterStatus>(client));
  HYPS_TRY(auto listed, reply::list<reply::Worker>(client));
  return Peers{std::move(status), std::move(listed)};
}

bool Peers::take_large_models() const {
  const auto can = [](const auto& one) { return one.can(protocol::capability::kLargeModels); };
  return can(hub) && std::ranges::all_of(workers, can);
}

Status Peers::check_regions() const {
  using protocol::capability::kRegions;
  const std::string old = lacking(*this, kRegions);
  const std::string able = safe_workers(*this, [](const auto& one) { return one.can(kRegions); });
  if (!hub.can(kRegions) || (able.empty() && !old.empty())) {
    return Error{ErrorKind::unsupported,
                 fmt::format("windows and --then need hyps 0.4.0; upgrade {} first",
                             hub.can(kRegions) ? old : "the hub")};
  }
  if (!old.empty()) fmt::print(stderr, "these workers need hyps 0.4.0 to take part: {}\n", old);
  return {};
}

Status Peers::check_durability(const std::string& durability) const {
  if (durability != "none" || hub.can(protocol::capability::kModelOptions)) return {};
  return Error{ErrorKind::unsupported,
               "--durability none needs hyps 0.3.0 on the hub; upgrade the hub first"};
}

}  // namespace hyps::cli
