// Seat: only one hub serves at a broker. Two would answer every job twice, each with plans and
// results of its own.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <set>
#include <string>

#include "common/base/time.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::hub {

class Seat {
 public:
  // Begins to look who is there, on this connection, which is for nothing else.
  Seat(std::string id, std::unique_ptr<bus::Bus> bus);
  ~Seat();
  Seat(const Seat&) = delete;
  Seat& operator=(const Seat&) = delete;

  // Until no other hub serves; says whom it waits for. One that was there has `patience` to come
  // back. False: stopped meanwhile.
  // `is_displaced`: another hub has just taken over from this process, whatever the statuses say.
  bool wait(const std::atomic<bool>& stopped, bool is_displaced,
            Milliseconds patience = Milliseconds(10'000));

 private:
  void take(const bus::Message& message);
  void ask();
  void publish(std::string topic, Blob payload, bool retained = false);

  const std::string id_;
  const std::string client_;  // Unique, because several hubs may have the same id.
  std::mutex mutex_;          // guards what follows
  std::condition_variable news_;
  bool has_looked_ = false;       // all that say that they are online have been seen
  std::set<std::string> online_;  // hubs, by what they say
  bool has_reply_ = false;        // A hub has answered a query.
  bool is_away_ = false;          // the broker
  Milliseconds heard_{0};         // when a hub answered last, or the broker came back
  std::unique_ptr<bus::Bus> bus_;
};

}  // namespace hyps::hub
