// What several tests plan for.
#pragma once

#include <map>
#include <stdexcept>
#include <string>

#include "common/model/zoo/zoo.hpp"

namespace hyps::planning {

constexpr std::int64_t kMega = std::int64_t{1} << 20;

// One of the zoo, made once.
inline const cnn::Graph& network(const std::string& name) {
  static std::map<std::string, cnn::Graph> made;
  const auto known = made.find(name);
  if (known != made.end()) return known->second;
  auto graph = zoo::make(name, 1);
  if (!graph.ok()) throw std::runtime_error(graph.error().message);
  return made.emplace(name, std::move(graph).value()).first->second;
}

}  // namespace hyps::planning
