// The latest events that have stopped or lost work, and the recoveries (README.md, "Incidents").
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "services/hub/api/alert_policy.hpp"
#include "services/hub/api/outage.hpp"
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
  void on_connected();
  void on_disconnected();
  // Call it before each event, so that a freeze is known before its consequences.
  void watch_clock();
  // Returns whether the manager or the voter has gone or returned.
  bool watch_services();
  // Call it after each round, so that a quick recovery gets its exact time.
  void time_recoveries();
  // The incidents that last, and those that have begun since the previous call.
  Troubles take_troubles();
  [[nodiscard]] std::vector<reply::Incident> latest(std::size_t count) const;
  // The jobs to which the latest incidents link.
  [[nodiscard]] const std::set<JobId>& named_jobs() const { return named_jobs_; }
  // The reply to the query `incidents`, which is also the stored record.
  [[nodiscard]] std::string text() const;

 private:
  // Images that were refused or failed for one reason, without a long pause between them.
  struct Burst {
    std::size_t number = 0;  // It identifies the incident, as below.
    std::int64_t count = 0;
    std::int64_t written = 0;
    Milliseconds last{0};
    Milliseconds pause{0};  // A longer one ends the incident.
  };
  struct Raised {
    std::size_t number = 0;
    Trouble trouble;
    bool is_new = true;
  };
  struct OpenOutage {
    std::size_t number = 0;
    Outage outage;
  };

  void add(std::string text, bool is_failure);
  // Adds an incident that the alerts know by this key.
  void raise(const std::string& key, std::string text, bool has_end, bool is_failure = true);
  void retell(std::size_t number, const std::string& story);
  void begin_outage(Outage::Of of, const std::string& text, std::string cause, Milliseconds began);
  void end_outage(Outage::Of of);
  void excuse(const WorkerId& worker);
  void watch_network(const WorkerId& lost);
  void follow_outages();
  void name_waiting_jobs(Outage::Of of, std::size_t number);
  void count_held_back(const JobId& job);
  void take_lost_worker(const Worker& worker, Loss loss);
  void count_lost_images(protocol::JobState state, const Failure& failure, std::int64_t count);
  void count_lost_subscribers(const std::string& what);
  void compare_all();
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
  std::size_t start_ = 0;  // The incident of this process's start, if it has one.
  std::map<Outage::Of, OpenOutage> outages_;
  // The latest outage that stopped everything. Images that arrive until then have waited for it.
  std::optional<OpenOutage> ended_;
  Milliseconds catching_up_until_{0};
  std::map<std::pair<protocol::JobState, FailureCode>, Burst> bursts_;
  Burst lost_subscribers_;
  std::map<std::string, Raised> raised_;
  std::optional<std::int64_t> refused_by_broker_;
  // An outage explains why these workers are away, until they are heard after `excused_since_`.
  std::set<WorkerId> excused_;
  std::optional<Milliseconds> excused_since_;  // The end of the latest such outage.
  std::optional<Milliseconds> last_event_;     // It is empty until the first connection.
  std::optional<Milliseconds> thawed_at_;
  std::set<JobId> named_jobs_;
  bool needs_write_ = false;
  std::optional<Milliseconds> writable_at_;  // It is empty until the first write.
};

}  // namespace hyps::hub
