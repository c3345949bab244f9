// Host: what the shell of every service does, whatever its core: one thread on which everything
// happens, a bus and an inbox that bring news to it, a retained status. Only post() may be called
// by other threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "common/base/time.hpp"
#include "common/cluster/messaging/event_loop.hpp"
#include "common/cluster/messaging/inbox.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {

struct HostOptions {
  std::string status_topic;        // the bus must have been made with it as will; empty: none
  std::size_t max_waiting = 1024;  // posts; then the bus waits
  Milliseconds tick{100};
  int goodbye_ms = 1000;
  std::string from_hub{};  // see Inbox
  Inbox::Bounds arriving{};
};

// Of messages, without the heads that MQTT and TCP put before them.
struct Load {
  std::uint64_t received_bytes = 0;
  std::uint64_t sent_bytes = 0;  // given to the bus
  std::size_t waiting = 0;       // posts, now
};

class Host final : public Outlet {
 public:
  using Work = std::function<void()>;
  struct Handlers {
    std::function<void(News)> news;              // all but the status of a hub
    std::function<void(const PeerStatus&)> hub;  // this
    std::function<void()> connected;             // "online" is on its way
    std::function<void()> disconnected;
    std::function<void()> tick;
    std::function<void()> end_round = [] {};  // of calls and posted work that had come together
    // Sees each message before the inbox does, and returns true to consume it.
    std::function<bool(const Message&)> intercept = [](const Message&) { return false; };
  };

  Host(HostOptions options, std::unique_ptr<Bus> bus);

  // Before run.
  void subscribe(std::string filter) { bus_->subscribe(std::move(filter)); }
  // Until `stopped`; then says goodbye and closes the bus.
  void run(Handlers handlers, const std::atomic<bool>& stopped);

  // Thread-safe; waits while too much waits, is in vain once run() has ended.
  void post(Work work) { loop_.post(std::move(work)); }
  // A refusal is logged.
  Status publish(Message message) override;
  Status send(std::string topic, Source source) override;
  void publish_status(const char* status, bool is_orderly_stop = false);
  void wake() override { bus_->wake(); }
  void stop() { loop_.stop(); }  // ends run()
  [[nodiscard]] Inbox& inbox() { return inbox_; }
  [[nodiscard]] LinkRates link_rates() const { return bus_->link_rates(); }        // thread-safe
  [[nodiscard]] Load load() const { return {received_, sent_, loop_.waiting()}; }  // likewise

 private:
  void connect();
  void take(News news);

  const HostOptions options_;
  Handlers handlers_;
  Inbox inbox_;
  EventLoop<Work> loop_;
  std::atomic<std::uint64_t> received_ = 0;  // bytes
  std::atomic<std::uint64_t> sent_ = 0;
  std::unique_ptr<Bus> bus_;
};

}  // namespace hyps::bus
