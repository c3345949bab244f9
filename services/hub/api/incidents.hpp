// The latest failures and recoveries of workers, gateways and cameras, and the hub's starts.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "services/hub/state/state.hpp"

namespace hyps::hub {

class Incidents {
 public:
  Incidents(const State& state, Io& io) : s_(state), io_(io) {}

  // `record` is empty in a new store. Call it at each start.
  void restore(const std::string& record);
  // Compares the state with the latest call's.
  void update();
  // The reply to the query `incidents`, which is also the stored record.
  [[nodiscard]] std::string text() const;

 private:
  void add(std::string text, bool is_failure);
  // `trouble` is empty if the subject works, and absent if that is not known yet.
  void compare(const std::string& subject, const std::optional<std::string>& trouble,
               std::map<std::string, std::string>& troubles);

  const State& s_;
  Io& io_;
  std::deque<reply::Incident> incidents_;        // Newest first.
  std::map<std::string, std::string> troubles_;  // By subject.
  bool needs_write_ = false;
  std::optional<Milliseconds> writable_at_;  // It is empty until the first write.
};

}  // namespace hyps::hub
