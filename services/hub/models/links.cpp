#include "services/hub/models/links.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/cluster/protocol/linked_files.hpp"
#include "common/plan/partition/regions.hpp"

namespace hyps::hub {

namespace {

ModelName second_model(const std::string& then) {
  return ModelName(then.substr(0, then.find(':')));
}

// Includes those of its pending revision.
std::set<ModelName> second_models(const State& s, const ModelName& name) {
  std::set<ModelName> names;
  for (const Place place : {Place::model, Place::successor}) {
    const auto* model = s.models.find(place, name);
    if (model == nullptr || model->state == ModelState::failed) continue;
    for (const std::string& then : model->spec.then) names.insert(second_model(then));
  }
  return names;
}

// The models on a path of links between the two, or an empty string.
std::string chain_between(const State& s, const ModelName& from, const ModelName& to,
                          std::set<ModelName>& visited) {
  if (from == to) return to.text;
  if (!visited.insert(from).second) return {};
  for (const ModelName& next : second_models(s, from)) {
    const std::string rest = chain_between(s, next, to, visited);
    if (!rest.empty()) return from.text + ", " + rest;
  }
  return {};
}

const ModelName* find_user(const State& s, const ModelName& second) {
  for (const auto& [name, model] : s.models) {
    if (second_models(s, name).contains(second)) return &name;
  }
  return nullptr;
}

bool has_windows(const State& s, const ModelName& name) {
  return std::ranges::any_of(std::array{Place::model, Place::successor}, [&](Place place) {
    const auto* model = s.models.find(place, name);
    return model != nullptr && model->state != ModelState::failed && !model->spec.windows.empty();
  });
}

}  // namespace

Status check_links(const State& s, const ModelName& name, const protocol::ModelSpec& spec) {
  if (spec.then.size() >= partition::kMaxRegionNetworks) {
    return invalid(
        fmt::format("at most {} models can follow a detector", partition::kMaxRegionNetworks - 1));
  }
  if (const ModelName* user = spec.windows.empty() ? nullptr : find_user(s, name)) {
    return invalid(fmt::format(
        "{} runs {} on crops, which cannot have windows; deploy this one with another --name",
        user->text, name.text));
  }
  for (const std::string& then : spec.then) {
    const ModelName second = second_model(then);
    std::set<ModelName> visited;
    if (const std::string chain = chain_between(s, second, name, visited); !chain.empty()) {
      return invalid(fmt::format("--then {} would form a cycle of models: {}, {}", second.text,
                                 name.text, chain));
    }
    for (const ModelName& reached : visited) {
      const auto* model = s.models.find(reached);
      if (spec.replicas == 1 || model == nullptr || model->spec.precision == "fp32") continue;
      return invalid(fmt::format("replicas can compare only fp32; deploy {} without --precision",
                                 reached.text));
    }
    if (has_windows(s, second)) {
      return invalid(fmt::format(
          "--then {0}: crops cannot have windows; deploy {0} without --windows", second.text));
    }
  }
  return {};
}

Status check_unused(const State& s, const ModelName& name) {
  const ModelName* user = find_user(s, name);
  if (user == nullptr) return {};
  return invalid(
      fmt::format("{0} runs {1} on its objects; first remove {0}, or deploy it "
                  "without --then {1}",
                  user->text, name.text));
}

Result<std::vector<protocol::FileRef>> with_linked_files(const State& s,
                                                         std::vector<protocol::FileRef> files,
                                                         const protocol::ModelSpec& spec) {
  for (std::size_t i = 0; i < spec.then.size(); ++i) {
    const ModelName name = second_model(spec.then[i]);
    const auto* second = s.models.find(name);
    if (second == nullptr) {
      return Error{ErrorKind::not_found,
                   fmt::format("--then {0}: no model is called '{0}'; deploy it first", name.text)};
    }
    if (second->state == ModelState::failed) {
      return invalid(fmt::format("--then {}: it cannot be run: {}", name.text, second->problem));
    }
    const std::string prefix = protocol::linked_prefix(i);
    std::erase_if(files, [&](const auto& file) { return file.name.starts_with(prefix); });
    for (const protocol::FileRef& file : second->files) {
      if (!file.name.starts_with("known-")) files.emplace_back(file).name.insert(0, prefix);
    }
  }
  return files;
}

}  // namespace hyps::hub
