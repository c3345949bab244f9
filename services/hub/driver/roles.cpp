#include "services/hub/driver/roles.hpp"

#include <cstdlib>
#include <thread>

#include "common/base/file.hpp"
#include "common/base/random.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/security/policy.hpp"
#include "common/cluster/service/links.hpp"
#include "common/cluster/service/options.hpp"
#include "common/cluster/service/program.hpp"
#include "common/cluster/transport/leader_tracker.hpp"
#include "services/control/conversion.hpp"
#include "services/control/node.hpp"
#include "services/hub/driver/follower.hpp"
#include "services/hub/driver/seat.hpp"
#include "services/hub/driver/shell.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/open_store.hpp"

namespace hyps::hub {
namespace {

// A connection beside the serving hub's own, possibly to another node's broker.
bus::MqttOptions extra_connection(const Config& config) {
  auto options = service::mqtt_options("hub", config.id, config.broker, "seat");
  options.client_id =
      service::client_id(config.broker, "hyps-seat-" + std::to_string(random_number()));
  options.will_topic.clear();
  return options;
}

std::unique_ptr<Seat> make_seat(const Config& config) {
  return std::make_unique<Seat>(config.id, bus::make_mqtt_bus(extra_connection(config)));
}

control::AccessFiles access_files(const Config& config) {
  if (config.broker.certificate.empty()) return {};
  const auto identity = std::filesystem::absolute(config.broker.certificate).parent_path();
  const std::filesystem::path of_broker =
      environment("HYPS_SESSIONS_FOLDER", "/var/lib/hyps/broker");
  return {identity.parent_path() / certs::kPolicyFile, of_broker / certs::kReceivedPolicyFile};
}

Result<control::Options> control_options(const Config& config) {
  store::Encryption encryption;
  encryption.is_wanted = config.store_encrypted;
  HYPS_TRY(encryption.key, read_store_key(config));
  std::string secret = config.store_encrypted ? encryption.key : "";
  if (!config.broker.certificate.empty()) {
    HYPS_TRY(const Blob key, read_file(extra_connection(config).tls.key, 1U << 16U));
    secret += key.text();
  }
  return control::Options{
      {config.control_name.empty() ? service::host_name() : config.control_name,
       config.control_address, static_cast<int>(config.control_port),
       static_cast<int>(config.broker.port), static_cast<int>(config.control_page_port)},
      std::filesystem::absolute(config.data_folder) / control::kFolderName,
      std::move(secret),
      placement_of,
      [encryption](const auto& folder) { return store::open_rocksdb(folder, encryption); },
      config.disk_reserve_bytes,
      Milliseconds(config.control_election_timeout_ms),
      Milliseconds(config.scrub_period_ms),
      access_files(config),
      kClientRecords};
}

class Roles {
 public:
  Roles(const Config& config, control::Options options, std::shared_ptr<store::Store> store,
        std::unique_ptr<Seat> seat, const std::atomic<bool>& stopped)
      : config_(config),
        options_(std::move(options)),
        store_(std::move(store)),
        seat_(std::move(seat)),
        stopped_(stopped) {}

  Status run() {
    while (!stopped_) {
      HYPS_TRY(auto membership, control::read_membership(*store_));
      HYPS_TRY(const bool is_empty, has_empty_store());
      const bool joins = is_empty && !config_.control_join.empty();
      if (membership || joins) seat_.reset();
      HYPS_CHECK(membership ? be_control_node(std::move(*membership))
                 : joins    ? join()
                            : restarting_on_violation([this] { return be_single(); }));
    }
    return {};
  }

 private:
  Result<bool> has_empty_store() const {
    bool is_empty = true;
    HYPS_CHECK(store_->scan_keys("", [&](std::string_view) { return is_empty = false; }));
    return is_empty;
  }

  Result<std::unique_ptr<Shell>> make_shell(std::shared_ptr<store::Store> store) const {
    HYPS_TRY(auto links, service::make_links("hub", config_.id, config_.broker));
    HYPS_TRY(auto shell, Shell::make(config_, std::move(links.bus), std::move(links.pulse),
                                     std::move(store), violations_));
    runtime::log_info("hub.started", {{"id", config_.id}, {"data_folder", config_.data_folder}});
    return shell;
  }

  // Nothing of the violating event has been written, so the next shell starts from a sound store.
  Status restarting_on_violation(const std::function<Status()>& serve) {
    constexpr std::size_t kMaxRemembered = 1024;
    try {
      return serve();
    } catch (const InvariantViolation& violation) {
      runtime::log_error("hub.invariant_violated",
                         {{"job", violation.job.text}, {"what", violation.what()}});
      if (violations_.size() >= kMaxRemembered) violations_.erase(violations_.begin());
      violations_.push_back(violation);
      std::this_thread::sleep_for(Milliseconds(1000));
      return {};
    }
  }

  Status be_single() {
    if (!seat_) seat_ = make_seat(config_);
    (void)control::discard_copies(*store_);  // The next start tries again.
    // The next shell takes all that it reads as durable.
    if (!violations_.empty()) (void)store_->sync();
    HYPS_TRY(auto shell, make_shell(store_));
    if (!seat_->wait(stopped_, is_displaced_)) return {};
    seat_.reset();
    is_displaced_ = false;
    std::optional<control::Peer> joiner;
    const auto admit = [&](const control::Peer& peer) -> control::JoinReply {
      if (runtime::now().steady < next_conversion_) return conversion_error_;
      const Status fit = control::check_machine(options_.self);
      if (!fit) return fit.error().about(options_.self.name);
      joiner = peer;
      return std::nullopt;
    };
    const Status served = shell->run(
        stopped_,
        {.is_over = [&] { return joiner.has_value(); },
         .tick = [](bool, control::Shortages) { return bus::Announcement(); },
         .join = [&](auto request) { return control::handle_join(options_, request, admit); },
         .cancel = [] {},
         .take_forwarded = [] { return control::Node::ForwardedByTopic(); }});
    shell.reset();
    is_displaced_ = !served;
    if (!served) runtime::log_error("hub.displaced", {{"why", served.error().message}});
    if (served && joiner) convert(*joiner);
    return {};
  }

  void convert(const control::Peer& joiner) {
    constexpr Milliseconds kRetryDelay{60'000};
    runtime::log_info("control.converting", {{"for", joiner.name}});
    const auto founded = control::found_cluster(options_, joiner, *store_);
    if (founded) return;
    runtime::log_error("control.not_converted", {{"why", founded.error().message}});
    conversion_error_ = founded.error().about(options_.self.name);
    next_conversion_ = runtime::now().steady + kRetryDelay;
  }

  Status join() {
    bus::MqttOptions mqtt = extra_connection(config_);
    HYPS_TRY(auto brokers, bus::parse_addresses(config_.control_join, mqtt.port));
    mqtt.host = brokers.at(0).host;
    mqtt.port = brokers.at(0).port;
    brokers.erase(brokers.begin());
    mqtt.tracker = std::make_shared<bus::LeaderTracker>(mqtt, brokers, "");
    runtime::log_info("control.joining", {{"brokers", config_.control_join}});
    const auto bus = bus::make_mqtt_bus(mqtt);
    Status joined = control::join_cluster(options_, *bus, mqtt.host, *store_, stopped_);
    bus->stop(0);
    if (!joined) control::report_problem(options_, "control.not_joined", joined.error());
    return joined;
  }

  Status be_control_node(control::Membership membership) {
    HYPS_TRY(auto node, control::Node::start(options_, std::move(membership), store_, stopped_));
    while (!stopped_ && !node->is_dissolved()) {
      if (const auto store = node->leader_store()) {
        lead(*node, store);
      } else {
        const auto mqtt = service::mqtt_options("hub", config_.id, config_.broker);
        follow(config_, *node, bus::make_mqtt_bus(mqtt), stopped_);
      }
    }
    const bool is_dissolved = node->is_dissolved();
    node.reset();
    std::error_code ignored;
    if (is_dissolved) std::filesystem::remove_all(options_.folder, ignored);
    return {};
  }

  void lead(control::Node& node, const std::shared_ptr<control::ReplicatedStore>& store) {
    const auto admit = std::bind_front(&control::Node::admit, &node);
    const Shell::Control control{
        .is_over = [&] { return store->has_ended(); },
        .tick = std::bind_front(&control::Node::tick, &node, /*is_serving=*/true),
        .join = [&](auto request) { return control::handle_join(options_, request, admit); },
        .cancel = [&] { store->end(); },
        .take_forwarded = [&] { return node.take_forwarded(); },
        .is_leader = true};
    const Status served = restarting_on_violation([&]() -> Status {
      HYPS_TRY(const auto shell, make_shell(store));
      return shell->run(stopped_, control);
    });
    if (served) return;
    runtime::log_error("control.not_serving", {{"why", served.error().message}});
    std::this_thread::sleep_for(Milliseconds(1000));
  }

  const Config& config_;
  const control::Options options_;
  const std::shared_ptr<store::Store> store_;
  std::unique_ptr<Seat> seat_;
  const std::atomic<bool>& stopped_;
  std::vector<InvariantViolation> violations_;
  bool is_displaced_ = false;
  Error conversion_error_;
  Milliseconds next_conversion_{0};
};

}  // namespace

Status run_roles(const Config& config, const std::atomic<bool>& stopped) {
  auto seat = make_seat(config);  // It connects while the store opens.
  HYPS_TRY(auto store, open_store(config, stopped));
  if (!store) return {};
  if (!store->warning().empty()) {
    runtime::log_error("store.damaged", {{"warning", store->warning()}});
  }
  HYPS_TRY(auto options, control_options(config));
  HYPS_CHECK(Roles(config, std::move(options), std::move(store), std::move(seat), stopped).run());
  runtime::log_info("hub.stopped");
  return {};
}

}  // namespace hyps::hub
