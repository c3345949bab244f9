// Runs this gateway's share of the cameras.
#pragma once

#include "common/api/admin/catalog.hpp"
#include "common/api/admin/records.hpp"
#include "services/gateway/cameras/assignment.hpp"
#include "services/gateway/cameras/feed.hpp"

namespace hyps::gateway {

class Fleet {
 public:
  Fleet(client::Client& client, Catalog& catalog, const Options& options);

  // Takes results, permits and the gateways' heartbeats. It may run concurrently with the other
  // calls.
  void receive(const bus::Message& message);
  // Heartbeats have been missed, and offers, jobs and retained messages may be lost.
  void reconnected();
  // Starts and stops feeds, and publishes their state. Call it once per second.
  void update(const Records& records);
  // This gateway's heartbeat, if it is due, has changed, or a new gateway waits for it.
  [[nodiscard]] std::optional<Json> due_heartbeat(const Records& records);
  // What keeps events from being published or stored.
  [[nodiscard]] std::vector<std::string> problems() const;

 private:
  struct Heartbeat {
    std::string id;
    Gateway gateway;
    Milliseconds at{0};
  };
  void take_heartbeat(const std::string& sender, const Json& json);
  void reconcile(const Records& records);
  std::map<std::string, Admission> admit(const Records& records);
  // Another gateway may have read this one's cameras. REQUIRES: mutex_.
  void schedule_history_checks();
  // Returns null if no camera is due.
  Feed* next_history_check();
  void check_history();
  void tick_feeds(const Records& records, protocol::CameraReport& report);

  client::Client& client_;
  Catalog& catalog_;
  const Options& options_;
  Recorder recorder_;
  MemoryBudget memory_;
  Milliseconds report_at_{0};
  std::uint32_t saturated_ = 0;
  std::set<std::string> large_cameras_;  // Their models have windows or second models.
  std::mutex mutex_;  // Guards the rest. Only update() changes feeds_, so it reads that freely.
  std::map<std::string, Heartbeat> heartbeats_;  // By the name in the topic.
  Costs costs_;  // The latest that any gateway has reported. They outlast a camera's move.
  Milliseconds settled_at_{0};
  Milliseconds history_check_at_{0};
  std::set<std::string> checked_histories_;  // By camera.
  Json sent_heartbeat_;
  Milliseconds heartbeat_due_{0};
  Records records_;
  std::map<std::string, Feed> feeds_;
};

}  // namespace hyps::gateway
