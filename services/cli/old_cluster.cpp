#include "services/cli/old_cluster.hpp"

#include <fmt/format.h>

#include <cstdio>

namespace hyps::cli {

namespace {

using nlohmann::json;

// "the hub", "w1, w2"; empty: nobody who would have to know more.
Result<std::string> those_of_0_1_0(Client& client) {
  HYPS_TRY(const json status, client.query("status"));
  if (!status.contains("release")) return std::string("the hub");
  HYPS_TRY(const json reply, client.query("workers"));
  std::string old;
  for (const json& worker : reply.at("workers")) {
    const bool is_old = worker.value("arithmetic", "").ends_with(" 0.1.0");
    if (!is_old || worker.value("zone", "") != "safe" || !worker.value("online", false)) continue;
    old += (old.empty() ? "" : ", ") + worker.value("id", "");
  }
  return old;
}

}  // namespace

Model as_of_0_1_0(Model model) {
  if (model.recognised) {
    model.reader.detector.reset();
    if (!model.has_yaml) model.preprocess = image::usual_preprocess(model.graph.inputs);
  }
  if (model.turns_unasked) model.preprocess.upright = false;
  model.recognised = model.turns_unasked = false;
  return model;
}

Status ask_no_more_than_known(Client& client, Model& model) {
  if (!model.recognised && !model.turns_unasked) return {};
  HYPS_TRY(const std::string old, those_of_0_1_0(client));
  if (old.empty()) return {};
  fmt::print(stderr,
             "{} still run{} hyps 0.1.0: photos are not turned upright{} until this model is "
             "deployed again\n",
             old, old.find(',') == std::string::npos ? "s" : "",
             model.recognised ? ", and boxes stay numbers," : "");
  model = as_of_0_1_0(std::move(model));
  return {};
}

Result<bool> hub_takes_options(Client& client, const std::string& durability) {
  HYPS_TRY(const json status, client.query("status"));
  const protocol::Capabilities hub{status.value("capabilities", std::vector<std::string>())};
  if (hub.has(protocol::capability::kModelOptions)) return true;
  if (durability != "none") return false;
  return Error{ErrorKind::unsupported,
               "--durability none needs hyps 0.3.0 on the hub; upgrade the hub first"};
}

}  // namespace hyps::cli
