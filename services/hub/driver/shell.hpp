// Shell: the hub as a process: threads, clock and connections around its rounds; decides nothing.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>

#include "common/cluster/messaging/compressor.hpp"
#include "common/cluster/messaging/host.hpp"
#include "common/cluster/store/store.hpp"
#include "common/cluster/transport/bus.hpp"
#include "common/cluster/transport/pulse.hpp"
#include "services/control/election.hpp"
#include "services/control/node.hpp"
#include "services/hub/driver/background_thread.hpp"
#include "services/hub/driver/endpoint.hpp"
#include "services/hub/driver/follower_links.hpp"
#include "services/hub/driver/input_session.hpp"
#include "services/hub/driver/redelivery.hpp"
#include "services/hub/driver/rounds.hpp"
#include "services/hub/storage/restore.hpp"

namespace hyps::hub {

class Shell {
 public:
  // How the hub takes part in a cluster of control nodes, or in founding one.
  struct Control {
    std::function<bool()> is_over;  // The hub then stops without acting on anything further.
    std::function<bus::Announcement(bool has_broker, control::Shortages lacks)> tick;
    std::function<std::string(std::string_view request)> join;
    std::function<void()> cancel;  // Makes syncs return that wait for other nodes.
    std::function<control::Node::ForwardedByTopic()> take_forwarded;
    bool is_leader = false;
  };

  // This and run() throw InvariantViolation. Errors: the store cannot be read.
  static Result<std::unique_ptr<Shell>> make(Config config, std::unique_ptr<bus::Bus> bus,
                                             std::unique_ptr<bus::Pulse> pulse,
                                             std::shared_ptr<store::Store> store,
                                             std::vector<InvariantViolation> violations);

  // Until `stopped`; then says goodbye and closes the bus. Errors: overloaded (another hub was
  // there first).
  Status run(const std::atomic<bool>& stopped, Control control);

 private:
  Shell(Config config, std::unique_ptr<bus::Bus> bus, std::unique_ptr<bus::Pulse> pulse,
        std::shared_ptr<store::Store> store, Restored restored, std::string alias_key,
        const std::string& secret);
  [[nodiscard]] Rounds::Ports ports(std::string alias_key);
  void look_for_others(const bus::PeerStatus& hub);
  control::Shortages shortages();
  void announce(bool is_due);
  bool restore_deleted(const bus::Message& message);
  void claim();
  bool take_join(const bus::Message& message);
  bool take_report(const bus::Message& message);
  bool take_claim(const bus::Message& message);
  void reset_session();
  void open_session();
  void watch_mirrored_topics();
  void aside(const char* kind, std::function<Event()> work);

  const Config config_;
  std::stop_source stop_;  // It cancels a request to a webhook.
  bus::Host host_;
  std::shared_ptr<store::Store> store_;
  bus::Compressor compressor_;
  Rounds rounds_;
  Control control_;
  InputSession session_;
  FeedReader feed_;
  FollowerLinks followers_;
  std::optional<Redelivery> redelivery_;  // Each connection has its own.
  bool is_seated_ = false;   // the broker has our "online", and had no other hub's before
  const std::string claim_;  // Identifies this process (README.md, "One hub at a time").
  const std::vector<std::string> earlier_claims_;  // The processes before this one made them.
  Milliseconds heard_at_{0};                       // When the last message from the broker arrived.
  Milliseconds manager_seen_at_{0};                // When a manager was last online.
  Milliseconds voter_heard_at_{0};
  bool has_claimed_ = false;           // The broker has echoed claim_.
  std::string other_hub_;              // that is there instead of us
  std::unique_ptr<bus::Pulse> pulse_;  // its thread brings heartbeats
  // One for each kind of work. They post to host_, so they go first.
  std::map<std::string, BackgroundThread> aside_;
  Endpoint endpoint_;  // likewise
};

}  // namespace hyps::hub
