// Aliases: what workers outside the safe zone are told instead of the names of jobs and plans,
// which name models. Pure.
#pragma once

#include <string>
#include <string_view>
#include <unordered_map>

#include "common/cluster/protocol/messages.hpp"

namespace hyps::hub {

class Aliases {
 public:
  // `key`: the same at each start of the hub, for workers go on meanwhile. Empty: names are told.
  explicit Aliases(std::string key) : key_(std::move(key)) {}

  // Messages for such a worker, and those of any worker, whatever it was told. What a worker still
  // has of a job that is forgotten here keeps its alias.
  [[nodiscard]] protocol::TaskKey hidden(const protocol::TaskKey& task);
  void hide(protocol::Message& message);
  void reveal(protocol::TaskKey& task);
  void reveal(protocol::Heartbeat& heartbeat);
  void reveal(protocol::Message& message);
  // After a start: workers may speak of it.
  void expect(const std::string& name) { (void)alias_of(name); }

 private:
  // Those of the last jobs; a name that is used is not forgotten.
  static constexpr std::size_t kMostNames = 100'000;
  using Names = std::unordered_map<std::string, std::string>;

  std::string alias_of(const std::string& name);
  std::string name_of(const std::string& alias);
  void reveal_in(std::string& text);  // "<plan>/<partition>", and what is said of them
  void keep(const std::string& alias, const std::string& name);

  const std::string key_;
  Names names_;    // by alias
  Names aliases_;  // by name
  Names before_;   // names_, until it was full
};

}  // namespace hyps::hub
