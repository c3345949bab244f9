#include "services/cli/cluster/old_cluster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "common/cluster/protocol/compat.hpp"
#include "common/cluster/protocol/large_models.hpp"
#include "common/vision/answer/families.hpp"

namespace hyps::cli {

namespace {

using nlohmann::json;

bool has_capability(const json& node, const char* name) {
  return protocol::Capabilities{node.value("capabilities", std::vector<std::string>())}.has(name);
}

// "the hub", "w1, w2"; empty: nobody who would have to know more.
Result<std::string> those_of_0_1_0(Client& client) {
  HYPS_TRY(const json status, client.query("status"));
  if (!status.contains("release")) return std::string("the hub");
  HYPS_TRY(const json reply, client.query("workers"));
  std::string old;
  for (const json& worker : reply.at("workers")) {
    const bool is_old = protocol::has_base_protocol_only(worker.value("arithmetic", ""));
    if (!is_old || worker.value("zone", "") != "safe" || !worker.value("online", false)) continue;
    old += (old.empty() ? "" : ", ") + worker.value("id", "");
  }
  return old;
}

// The hub or a safe-zone worker that runs a release before 0.3.0; empty if there is none.
Result<std::string> node_before_0_3_0(Client& client) {
  HYPS_TRY(const json status, client.query("status"));
  if (!status.contains("capabilities")) return std::string("the hub");
  HYPS_TRY(const json reply, client.query("workers"));
  for (const json& worker : reply.at("workers")) {
    if (worker.value("zone", "") != "safe" || !worker.value("online", false)) continue;
    // Fusion and the tasks belong to the same release.
    if (!has_capability(worker, protocol::capability::kFusion)) return worker.value("id", "");
  }
  return std::string();
}

Status limit_to_0_2_0(Client& client, Model& model) {
  if (answer::is_known_to_0_2_0(model.reader)) return {};
  HYPS_TRY(const std::string old, node_before_0_3_0(client));
  if (old.empty()) return {};
  const bool is_table = model.reader.task == answer::Task::tensors;
  if (!model.recognised && !is_table) {
    return Error{
        ErrorKind::unsupported,
        fmt::format("the settings in {} need hyps 0.3.0; upgrade {} first", model.yaml_name, old)};
  }
  fmt::print(stderr,
             "{} runs a release before 0.3.0, so results hold {}; upgrade it and deploy this model "
             "again\n",
             old, is_table ? "a meaningless 'top'" : "only tensors");
  model.reader.detector.reset();
  model.reader.task.reset();
  return {};
}

Status check_known_to_0_4_0(Client& client, const Model& model) {
  if (answer::is_known_to_0_4_0(model.reader, model.graph.outputs)) return {};
  HYPS_TRY(const json reply, client.query("workers"));
  for (const json& worker : reply.at("workers")) {
    // Large models and these settings belong to the same release.
    if (worker.value("zone", "") != "safe" || !worker.value("online", false) ||
        has_capability(worker, protocol::capability::kLargeModels))
      continue;
    return Error{ErrorKind::unsupported,
                 fmt::format("the settings in {} need hyps 0.5.0; upgrade {} first",
                             model.yaml_name, worker.value("id", ""))};
  }
  return {};
}

// A layout that was only guessed must not keep a model from a cluster that ran it before.
Status limit_layout_to_0_3_0(Client& client, Model& model) {
  const auto& detector = model.reader.detector;
  if (detector ? !answer::has_new_layout(*detector) : answer::is_known_to_0_3_0(model.reader)) {
    return {};
  }
  HYPS_TRY(const json reply, client.query("workers"));
  for (const json& worker : reply.at("workers")) {
    if (worker.value("zone", "") != "safe" || !worker.value("online", false)) continue;
    // Scaled decoding and the layouts belong to the same release.
    if (!protocol::lacks_scaled_jpeg(worker.value("arithmetic", ""))) continue;
    const std::string old = worker.value("id", "");
    if (!model.recognised || !detector) {
      return Error{ErrorKind::unsupported,
                   fmt::format("the settings in {} need hyps 0.4.0; upgrade {} first",
                               model.yaml_name, old)};
    }
    fmt::print(stderr,
               "{} runs a release before 0.4.0, so results hold only tensors; upgrade it and "
               "deploy this model again\n",
               old);
    model.reader.detector.reset();
    std::erase_if(model.guessed,
                  [](const auto& key) { return key == "detector" || key == "anchors"; });
    break;
  }
  return {};
}

// Scaled decoding is only an optimisation, so it is not worth excluding a worker for.
Status limit_to_0_3_0(Client& client, Model& model) {
  if (!model.preprocess.scales_jpeg) return {};
  HYPS_TRY(const json reply, client.query("workers"));
  // A worker that is offline will return, and the first one to join may be old.
  std::vector<bool> is_old;
  for (const json& worker : reply.at("workers")) {
    if (worker.value("zone", "") != "safe") continue;
    is_old.push_back(protocol::lacks_scaled_jpeg(worker.value("arithmetic", "")));
  }
  model.preprocess.scales_jpeg =
      !is_old.empty() && std::count(is_old.begin(), is_old.end(), true) == 0;
  return {};
}

}  // namespace

Model as_of_0_1_0(Model model) {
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

Status ask_no_more_than_known(Client& client, Model& model) {
  HYPS_CHECK(check_known_to_0_4_0(client, model));
  HYPS_CHECK(limit_layout_to_0_3_0(client, model));
  HYPS_CHECK(limit_to_0_3_0(client, model));
  HYPS_CHECK(limit_to_0_2_0(client, model));
  if (uploaded_reading(model) == uploaded_reading(as_of_0_1_0(model))) return {};
  HYPS_TRY(const std::string old, those_of_0_1_0(client));
  if (old.empty()) return {};
  fmt::print(stderr,
             "{} still run{} hyps 0.1.0: photos are not turned upright{} until this model is "
             "deployed again\n",
             old, old.find(',') == std::string::npos ? "s" : "",
             model.recognised ? ", and detectors return only tensors," : "");
  model = as_of_0_1_0(std::move(model));
  return {};
}

Result<bool> cluster_takes_large_models(Client& client) {
  const auto takes_them = [](const json& node) {
    return has_capability(node, protocol::capability::kLargeModels);
  };
  HYPS_TRY(const json status, client.query("status"));
  HYPS_TRY(const json reply, client.query("workers"));
  const json& workers = reply.at("workers");
  return takes_them(status) && std::all_of(workers.begin(), workers.end(), takes_them);
}

Status check_cluster_has_regions(Client& client) {
  const auto has_regions = [](const json& node) {
    return has_capability(node, protocol::capability::kRegions);
  };
  HYPS_TRY(const json status, client.query("status"));
  HYPS_TRY(const json reply, client.query("workers"));
  std::string old;
  bool has_new = false;
  for (const json& worker : reply.at("workers")) {
    if (worker.value("zone", "") != "safe" || !worker.value("online", false)) continue;
    if (!has_regions(worker)) old += (old.empty() ? "" : ", ") + worker.value("id", "");
    has_new = has_new || has_regions(worker);
  }
  if (!has_regions(status) || (!has_new && !old.empty())) {
    return Error{ErrorKind::unsupported,
                 fmt::format("windows and --then need hyps 0.4.0; upgrade {} first",
                             has_regions(status) ? old : "the hub")};
  }
  if (!old.empty()) fmt::print(stderr, "these workers need hyps 0.4.0 to take part: {}\n", old);
  return {};
}

Result<bool> hub_takes_options(Client& client, const std::string& durability) {
  HYPS_TRY(const json status, client.query("status"));
  if (has_capability(status, protocol::capability::kModelOptions)) return true;
  if (durability != "none") return false;
  return Error{ErrorKind::unsupported,
               "--durability none needs hyps 0.3.0 on the hub; upgrade the hub first"};
}

}  // namespace hyps::cli
