// Runs this gateway's share of the cameras.
#pragma once

#include "services/gateway/cameras/feed.hpp"
#include "services/gateway/catalog.hpp"
#include "services/gateway/records.hpp"

namespace hyps::gateway {

class Fleet {
 public:
  Fleet(client::Client& client, Catalog& catalog, const Options& options)
      : client_(client), catalog_(catalog), options_(options) {}

  // Takes results and the other gateways' heartbeats. It may run concurrently with the other calls.
  void receive(const bus::Message& message);
  // Heartbeats have been missed, and retained messages may be lost.
  void reconnected();
  // Starts and stops feeds, and publishes their state. Call it once per second.
  void update(const Records& records);

 private:
  struct Heartbeat {
    std::string id;
    bool has_ffmpeg = false;
    Milliseconds at{0};
  };
  void reconcile(const Records& records);
  Monitor::Tick check_model(const Camera& camera, const std::string& watched_labels);

  client::Client& client_;
  Catalog& catalog_;
  const Options& options_;
  std::mutex mutex_;  // Guards the rest. Only update() changes feeds_, so it reads that freely.
  std::map<std::string, Heartbeat> heartbeats_;  // By the name in the topic.
  Milliseconds settled_at_{0};
  Records records_;
  std::map<std::string, Feed> feeds_;
};

}  // namespace hyps::gateway
