#include "tests/bench/scale/broker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/transport/pulse.hpp"
#include "tests/support/mosquitto.hpp"

namespace hyps::bench {

namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds kBeat{200};
constexpr double kBeatsASecond = 5;     // on the connection of heartbeats
constexpr double kMessagesASecond = 1;  // the heartbeat among other messages
constexpr int kStrides = 20;            // of the workers, one after another, in a beat
constexpr int kBeats = 15;
constexpr std::size_t kBuses = 8;
constexpr int kExchanges = 500;  // of each bus
constexpr int kUnderWay = 50;
constexpr int kStop_ms = 1000;
constexpr milliseconds kBrokerPatience{20'000};

double busy_us(const test::Mosquitto& broker) {
  clockid_t clock{};
  timespec time{};
  if (::clock_getcpuclockid(broker.pid(), &clock) != 0 || ::clock_gettime(clock, &time) != 0) {
    throw std::runtime_error("the broker's processor time is not known");
  }
  return static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_nsec) / 1e3;
}

template <typename Condition>
void wait_until(const char* what, Condition is_met) {
  const auto limit = steady_clock::now() + kBrokerPatience;
  while (!is_met()) {
    if (steady_clock::now() > limit) throw std::runtime_error(fmt::format("no {}", what));
    std::this_thread::sleep_for(milliseconds(1));
  }
}

bus::MqttOptions options_of(const test::Mosquitto& broker, const std::string& client) {
  bus::MqttOptions options;
  options.port = broker.port();
  options.client_id = client;
  return options;
}

void measure_beats(const test::Mosquitto& broker, std::size_t workers, BrokerCost& cost) {
  std::atomic<std::size_t> heard = 0;
  const auto hub = bus::make_mqtt_pulse(options_of(broker, "hub"));
  hub->start(bus::kAllBeats, [&](const std::string&, const Blob&) { ++heard; });
  protocol::Heartbeat heartbeat;
  heartbeat.loaded = {PartitionName("network@01234567/v01")};
  const Blob frame = protocol::encode(heartbeat);
  struct Worker {
    std::string topic;
    std::unique_ptr<bus::Pulse> pulse;
  };
  std::vector<Worker> all;
  for (std::size_t i = 0; i < std::min(workers, kMostConnections); ++i) {
    const std::string id = fmt::format("w{}", i);
    all.push_back({bus::beat_topic(WorkerId(id)), bus::make_mqtt_pulse(options_of(broker, id))});
    all.back().pulse->start({}, [](const std::string&, const Blob&) {});
  }
  for (const Worker& worker : all) {
    wait_until("connection", [&] { return worker.pulse->send(worker.topic, frame); });
  }
  wait_until("heartbeat", [&] { return heard >= all.size(); });
  heard = 0;
  const double before = busy_us(broker);
  const auto begin = steady_clock::now();
  std::size_t sent = 0;
  for (int stride = 1; stride <= kBeats * kStrides; ++stride) {
    for (; sent < workers * static_cast<std::size_t>(stride) / kStrides; ++sent) {
      const Worker& worker = all[sent % all.size()];
      worker.pulse->send(worker.topic, frame);
    }
    std::this_thread::sleep_until(begin + stride * kBeat / kStrides);
  }
  const std::chrono::duration<double, std::micro> took = steady_clock::now() - begin;
  cost.busy = (busy_us(broker) - before) / took.count();
  // What a broker that is too busy has dropped never comes.
  for (std::size_t last = 0; heard < sent && last != heard;) {
    last = heard;
    std::this_thread::sleep_for(kBeat);
  }
  cost.heard = static_cast<double>(heard) / static_cast<double>(sent);
  cost.beat_us = (busy_us(broker) - before) / static_cast<double>(heard);
}

struct Client {
  Client(const test::Mosquitto& broker, const std::string& id, const std::string& filter)
      : bus(bus::make_mqtt_bus(options_of(broker, id))) {
    bus->subscribe(filter);
    bus->start({.message = [this](const bus::Message&) { ++heard; },
                .connected = [this] { is_connected = true; },
                .disconnected = [](const std::string&) {}});
    wait_until("connection", [this] { return is_connected.load(); });
  }
  ~Client() { bus->stop(kStop_ms); }
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  std::atomic<int> heard = 0;
  std::atomic<bool> is_connected = false;
  std::unique_ptr<bus::Bus> bus;
};

// Orders of a hub, and results of its workers.
double message_us(const test::Mosquitto& broker) {
  const Blob packet = Blob::of(std::string(600, 'x'));
  Client hub(broker, "hub", bus::all_outboxes(bus::Role::worker));
  std::vector<std::unique_ptr<Client>> workers;
  std::vector<bus::Peer> peers;
  for (std::size_t i = 0; i < kBuses; ++i) {
    peers.push_back({bus::Role::worker, fmt::format("w{}", i)});
    workers.push_back(std::make_unique<Client>(broker, peers[i].id, bus::inbox(peers[i])));
  }
  const double before = busy_us(broker);
  for (int i = 1; i <= kExchanges; ++i) {
    for (std::size_t w = 0; w < kBuses; ++w) {
      (void)hub.bus->publish({.topic = bus::inbox(peers[w]), .payload = packet});
      (void)workers[w]->bus->publish({.topic = bus::outbox(peers[w]), .payload = packet});
    }
    wait_until("message", [&] {
      return hub.heard >= (i - kUnderWay) * static_cast<int>(kBuses) &&
             workers.back()->heard >= i - kUnderWay;
    });
  }
  wait_until("message", [&] { return hub.heard >= kExchanges * static_cast<int>(kBuses); });
  return (busy_us(broker) - before) / (2.0 * kExchanges * kBuses);
}

}  // namespace

double BrokerCost::share_of(double workers) const {
  return workers * (kBeatsASecond * beat_us + kMessagesASecond * message_us) / 1e6;
}

BrokerCost broker_cost(std::size_t workers) {
  test::Mosquitto broker;
  broker.start();
  BrokerCost cost;
  measure_beats(broker, workers, cost);
  cost.message_us = message_us(broker);
  return cost;
}

}  // namespace hyps::bench
