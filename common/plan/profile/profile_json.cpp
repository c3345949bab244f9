#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/plan/profile/profile.hpp"

namespace hyps::profile {

namespace {

using nlohmann::json;

constexpr int kVersion = 1;
constexpr std::size_t kMostTrees = 10'000;

// More digits than any prediction has.
json short_number(double value) { return parse_json(fmt::format("{:.6g}", value)); }

json list_of(const std::vector<double>& values) {
  json list = json::array();
  for (const double value : values) list.push_back(short_number(value));
  return list;
}

json tree_json(const Tree& tree) {
  json list = json::array();
  for (const TreeNode& node : tree) {
    list.push_back({node.feature, short_number(node.at), node.left});
  }
  return list;
}

// A tree that leads from each node to later ones ends.
Status check(const Tree& tree, std::size_t features) {
  for (std::size_t i = 0; i < tree.size(); ++i) {
    const TreeNode& node = tree[i];
    if (node.feature < 0) continue;
    const auto left = static_cast<std::size_t>(std::max(0, node.left));
    if (static_cast<std::size_t>(node.feature) >= features || left <= i ||
        left + 1 >= tree.size()) {
      return invalid("a tree leads nowhere");
    }
  }
  return tree.empty() ? Status(invalid("a tree has no root")) : Status();
}

Status check(const Regression& regression) {
  const bool is_polynomial = regression.method == Method::polynomial;
  const std::vector<double> none(kFeatures);
  if (regression.mean.size() != kFeatures || regression.spread.size() != kFeatures ||
      regression.weights.size() != terms_of(none, is_polynomial).size() ||
      regression.points.size() != regression.factors.size() ||
      regression.trees.size() > kMostTrees || !(regression.least <= regression.most)) {
    return invalid("a regression has too many or too few numbers");
  }
  for (const auto& point : regression.points) {
    if (point.size() != kFeatures) return invalid("a point has too many or too few numbers");
  }
  for (const Tree& tree : regression.trees) HYPS_CHECK(check(tree, kFeatures));
  return {};
}

json regression_json(const Regression& regression) {
  json points = json::array();
  for (const auto& point : regression.points) points.push_back(list_of(point));
  json trees = json::array();
  for (const Tree& tree : regression.trees) trees.push_back(tree_json(tree));
  return {{"method", kMethodNames[static_cast<std::size_t>(regression.method)]},
          {"mean", regression.mean},
          {"spread", regression.spread},
          {"weights", regression.weights},
          {"points", std::move(points)},
          {"factors", regression.factors},
          {"sharpness", regression.sharpness},
          {"trees", std::move(trees)},
          {"least", regression.least},
          {"most", regression.most}};
}

Result<Regression> read_regression(const json& from) {
  Regression regression;
  const auto name = from.at("method").get<std::string>();
  const auto* const method = std::find(kMethodNames.begin(), kMethodNames.end(), name);
  if (method == kMethodNames.end()) return invalid("no regression is called '" + name + "'");
  regression.method = static_cast<Method>(method - kMethodNames.begin());
  regression.mean = from.at("mean").get<std::vector<double>>();
  regression.spread = from.at("spread").get<std::vector<double>>();
  regression.weights = from.at("weights").get<std::vector<double>>();
  regression.points = from.at("points").get<std::vector<std::vector<double>>>();
  regression.factors = from.at("factors").get<std::vector<double>>();
  regression.sharpness = from.at("sharpness").get<double>();
  regression.least = from.at("least").get<double>();
  regression.most = from.at("most").get<double>();
  for (const json& nodes : from.at("trees")) {
    Tree tree;
    for (const json& node : nodes) {
      tree.push_back({node.at(0).get<int>(), node.at(1).get<double>(), node.at(2).get<int>()});
    }
    regression.trees.push_back(std::move(tree));
  }
  HYPS_CHECK(check(regression));
  return regression;
}

Result<Profile> read_profile(const json& from) {
  if (from.at("version").get<int>() != kVersion) {
    return Error{ErrorKind::unsupported, "the profile is of another version of hyps"};
  }
  Profile profile;
  profile.device = from.at("device").get<std::string>();
  const json& quiet = from.at("quiet");
  profile.quiet = {quiet.at("left").get<double>(), quiet.at("system").get<double>(),
                   quiet.at("free_bytes").get<double>(), quiet.at("used_bytes").get<double>()};
  for (const auto& [kind, fitted] : from.at("kinds").items()) {
    HYPS_TRY(Regression regression, read_regression(fitted));
    Fitted& to = profile.kinds[kind];
    to.regression = std::move(regression);
    to.samples = fitted.at("samples").get<std::size_t>();
    for (const auto& [method, score] : fitted.at("scores").items()) {
      to.scores[method] = {score.at("r2").get<double>(), score.at("missed").get<double>()};
    }
  }
  return profile;
}

}  // namespace

std::string to_json(const Profile& profile) {
  json kinds = json::object();
  for (const auto& [kind, fitted] : profile.kinds) {
    json scores = json::object();
    for (const auto& [method, score] : fitted.scores) {
      scores[method] = {{"r2", short_number(score.r2)}, {"missed", short_number(score.missed)}};
    }
    json one = regression_json(fitted.regression);
    one["samples"] = fitted.samples;
    one["scores"] = std::move(scores);
    kinds[kind] = std::move(one);
  }
  const json all{{"version", kVersion},
                 {"device", profile.device},
                 {"quiet",
                  {{"left", profile.quiet.left},
                   {"system", profile.quiet.system},
                   {"free_bytes", profile.quiet.free_bytes},
                   {"used_bytes", profile.quiet.used_bytes}}},
                 {"kinds", std::move(kinds)}};
  return all.dump();
}

Result<Profile> profile_from_json(const std::string& text) {
  if (text.size() > kMostProfileBytes) return invalid("the profile has more than 8 MB");
  try {
    auto profile = read_profile(parse_json(text));
    if (!profile) return profile.error().about("the profile");
    return profile;
  } catch (const json::exception& problem) {
    return invalid(std::string("the profile is damaged: ") + problem.what());
  }
}

}  // namespace hyps::profile
