// The headers that most files include. They must not be hyps's own, because every edit of those
// would then recompile everything.
#pragma once

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <charconv>
#include <chrono>
#include <cmath>
#include <condition_variable>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <numeric>
#include <optional>
#include <set>
#include <span>
#include <sstream>
#include <string>
#include <thread>
#include <variant>
#include <vector>

// Nothing calls these functions. They make the compiler instantiate common templates only once.
namespace hyps::precompiled {

template <typename T>
std::string use_containers_of(const T& value) {
  std::vector<T> list{value};
  list.push_back(value);
  list.push_back(T());
  std::set<T> set(list.begin(), list.end());
  set.insert(value);
  std::map<std::string, T> map;
  map[""] = std::optional<T>(value).value_or(value);
  const nlohmann::json object{{"list", list}, {"value", value}};
  list = object.at("list").get<std::vector<T>>();
  return fmt::format("{} {}", object.value("value", value), object.dump());
}

inline std::string use_containers() {
  return use_containers_of(std::string()) + use_containers_of(std::int64_t()) +
         use_containers_of(std::size_t()) + use_containers_of(0) + use_containers_of(0.0) +
         use_containers_of(0.0F);
}

}  // namespace hyps::precompiled
