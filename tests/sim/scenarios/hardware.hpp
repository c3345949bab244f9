// The processors, links and card of a cluster of Pis (README.md, "What takes time").
#pragma once

#include <algorithm>
#include <cmath>
#include <map>
#include <string>

#include "common/base/time.hpp"

namespace hyps::sim {

// Serves its requests in order.
class Queue {
 public:
  // Returns the time from now until the request has been served.
  Milliseconds add(double ms, Milliseconds now) {
    const auto now_ms = static_cast<double>(now.count());
    free_at_ms_ = std::max(free_at_ms_, now_ms) + ms;
    return Milliseconds(std::llround(free_at_ms_ - now_ms));
  }
  [[nodiscard]] bool is_busy(Milliseconds now) const {
    return free_at_ms_ > static_cast<double>(now.count()) + 1;
  }

 private:
  double free_at_ms_ = 0;
};

struct Pi {
  static constexpr int kCores = 4;
  static constexpr double kPi5Gflops = 80;

  // The time that one core spends on sending or receiving a packet.
  [[nodiscard]] double packet_ms(std::size_t bytes) const {
    return (0.8 + 22e-6 * static_cast<double>(bytes)) * kPi5Gflops / gflops;
  }
  void spend(double core_ms) { taken_ms += core_ms / kCores; }

  double gflops = 37;       // A Pi 4.
  double efficiency = 0.8;  // The share of its benchmark speed that networks reach.
  double memory_mb = 256;   // The worker's budget.
  double link_mbit = 1000;
  double delay_ms = 0;  // In each direction.
  double taken_ms = 0;  // The total time by which other work has delayed the worker.
  bool is_computing = false;
  Queue sending;
  Queue receiving;
};

// The first Pi runs the broker and every service. A client on no Pi has a fast link and processor.
class Hardware {
 public:
  static constexpr const char* kFirst = "w1";

  // The time that a packet takes between a client and the broker.
  Milliseconds transit(const std::string& client, bool up, std::size_t bytes, Milliseconds now) {
    Pi& broker = pis.at(kFirst);
    const bool is_service = client == "hub" || client == "manager" || client == "voter";
    Pi& own = is_service ? broker : pis.contains(client) ? pis.at(client) : outside_;
    const Milliseconds delay(&own == &broker ? 0 : std::llround(own.delay_ms));
    if (bytes == 0) return delay;
    own.spend(own.packet_ms(bytes));
    broker.spend(broker.packet_ms(bytes) / 2);
    if (&own == &broker) return delay;
    const auto pass = [&](Pi& pi, bool sends) {
      const double ms = static_cast<double>(bytes) * 8e-3 / pi.link_mbit;
      return (sends ? pi.sending : pi.receiving).add(ms, now);
    };
    return delay + std::max(pass(own, up), pass(broker, !up));
  }

  // The time until these bytes, and all earlier ones, are on the hub's card.
  Milliseconds write(double bytes, Milliseconds now) {
    written_bytes += bytes;
    return card_.add(bytes * 1e-3 / card_mb_per_s, now);
  }

  std::map<std::string, Pi> pis;  // By the name of their workers.
  double card_mb_per_s = 30;
  double written_bytes = 0;

 private:
  Pi outside_;
  Queue card_;
};

}  // namespace hyps::sim
