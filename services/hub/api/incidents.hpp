// The latest failures and recoveries of workers, gateways and cameras, and the hub's starts.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "services/hub/api/recovery.hpp"

namespace hyps::hub {

class Incidents {
 public:
  Incidents(const State& state, Io& io) : s_(state), io_(io) {}

  // `record` is empty in a new store. Call it at each start, once the jobs are restored.
  void restore(const std::string& record);
  // Compares the state with the latest call's.
  void update();
  void take(const Notice& notice);
  // Call it after each round, so that a quick recovery gets its exact time.
  void time_recoveries();
  [[nodiscard]] std::vector<reply::Incident> latest(std::size_t count) const;
  // The jobs to which the latest incidents link.
  [[nodiscard]] const std::set<JobId>& named_jobs() const { return named_jobs_; }
  // The reply to the query `incidents`, which is also the stored record.
  [[nodiscard]] std::string text() const;

 private:
  void add(std::string text, bool is_failure);
  void begin_recovery(const WorkerId& worker, const std::string& cause);
  void add_job(std::size_t number, const JobSummary& job);
  void name_job(reply::Incident& incident, const JobId& job);
  void list_named_jobs();
  void follow_recoveries();
  reply::Incident& numbered(std::size_t number) { return incidents_[added_ - number]; }
  // `trouble` is empty if the subject works, and absent if that is not known yet.
  void compare(const std::string& subject, const std::optional<std::string>& trouble,
               std::map<std::string, std::string>& troubles);

  const State& s_;
  Io& io_;
  std::deque<reply::Incident> incidents_;        // Newest first.
  std::map<std::string, std::string> troubles_;  // By subject.
  std::size_t added_ = 0;                        // The newest incident's number.
  std::map<std::size_t, Recovery> recoveries_;   // By their incident's number.
  std::set<JobId> named_jobs_;
  bool needs_write_ = false;
  std::optional<Milliseconds> writable_at_;  // It is empty until the first write.
};

}  // namespace hyps::hub
