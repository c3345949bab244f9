#include "services/gateway/shell.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <thread>

#include "common/cluster/runtime/process.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/service/links.hpp"
#include "common/cluster/service/program.hpp"
#include "common/cluster/transport/leader_tracker.hpp"
#include "services/gateway/cameras/fleet.hpp"
#include "services/gateway/http/api.hpp"
#include "services/gateway/zmq/server.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kUpdatePeriod{1000};
constexpr Milliseconds kWakePeriod{250};
constexpr Milliseconds kRecordsPeriod{10'000};  // The hub also reports changes.

class Shell {
 public:
  Shell(const Options& options, std::string name, client::Client& client, Sessions::Leader leader)
      : options_(options),
        name_(std::move(name)),
        client_(client),
        catalog_(client),
        api_(client, catalog_, options, health_, std::move(leader)),
        fleet_(client, catalog_, options) {}

  Status run(const std::atomic<bool>& stopped) {
    const std::jthread reader([this](const std::stop_token& stop) {
      while (!stop.stop_requested()) {
        if (const auto message = client_.next_message(2 * kWakePeriod)) fleet_.receive(*message);
      }
    });
    for (Milliseconds due{0}; !stopped; std::this_thread::sleep_for(kWakePeriod)) {
      HYPS_CHECK(open_ports());
      client_.tick();
      if (!client_.is_hub_online()) {
        announced_connection_ = 0;
      } else if (announced_connection_ == 0 || runtime::now().steady >= due) {
        due = runtime::now().steady + kUpdatePeriod - kWakePeriod / 2;
        update();
      } else if (client_.record_changes() != record_changes_) {
        update_records();
      }
    }
    publish_status(bus::kOffline);
    return {};
  }

 private:
  // Cameras keep running while another program has a port.
  template <typename Server, typename Listen>
  Status open_port(const std::string& kind, std::int64_t port, std::unique_ptr<Server>& server,
                   Listen listen) {
    if (server || port == 0) return {};
    auto opened = listen();
    if (opened) {
      server = std::move(*opened);
      runtime::log_info(kind + ".listening",
                        {{"address", options_.http_address}, {"port", std::to_string(port)}});
      return {};
    }
    if (opened.error().kind != ErrorKind::io) return opened.error();
    port_problem_ = opened.error().message + "; change " + kind + "_port";
    log_once(kind + ".unavailable", port_problem_);
    return {};
  }

  Status open_ports() {
    port_problem_.clear();
    HYPS_CHECK(open_port("http", options_.http_port, server_, [this] { return api_.listen(); }));
    return open_port("zmq", options_.zmq_port, zmq_server_,
                     [this] { return ZmqServer::listen(client_, catalog_, options_, health_); });
  }

  void add_api_health(Json& health) {
    health["api"] = options_.http_port != 0 || options_.zmq_port != 0;
    const std::string problem =
        port_problem_.empty() ? health_.problem(runtime::now().steady) : port_problem_;
    std::vector<std::string> problems = fleet_.problems();
    if (!problem.empty()) problems.push_back(problem);
    if (!options_.refused_address.empty()) {
      problems.push_back("it listens on 127.0.0.1 instead of " + options_.refused_address +
                         " because the cluster is open; close the cluster, or change http_address");
    }
    health["problem"] = fmt::format("{}", fmt::join(problems, "; "));
    if (options_.zmq_port != 0) health["zmq"] = health_.zmq_counts();
  }

  void update() {
    update_records();
    const Result<Records>& records = records_;
    if (std::exchange(announced_connection_, client_.connections()) != client_.connections()) {
      publish_status(bus::kOnline);
      fleet_.reconnected();
    }
    log_once("gateway.waiting", records ? "" : records.error().message);
    if (!records) return fleet_.reconnected();
    fleet_.update(*records);
    if (auto heartbeat = fleet_.due_heartbeat(*records)) {
      add_api_health((*heartbeat)["health"]);
      (void)client_.publish({.topic = "hyps/gateway/" + name_ + "/beat",
                             .payload = Blob::of(dump(*heartbeat)),
                             .is_expendable = true});
    }
  }

  void update_records() {
    const int changes = client_.record_changes();
    const Milliseconds now = runtime::now().steady;
    if (std::exchange(record_changes_, changes) == changes && now < records_due_) return;
    Records known = records_ ? std::move(*records_) : Records();
    // The hub reports changes only after a query that names a revision.
    const bool is_watching = !known.revision.empty();
    records_ = fetch_records(client_, Milliseconds(3000), std::move(known));
    api_.set_records(records_);
    records_due_ = is_watching && records_ ? now + kRecordsPeriod : now;
  }

  void publish_status(const char* status) {
    (void)client_.publish({bus::status_topic("gateway", name_), Blob::copy_of(status), true});
  }

  void log_once(const std::string& event, const std::string& why) {
    if (std::exchange(logged_[event], why) != why && !why.empty()) {
      runtime::log_warn(event, {{"why", why}});
    }
  }

  const Options& options_;
  const std::string name_;  // In topics. With a certificate, the broker requires its name there.
  client::Client& client_;
  Catalog catalog_;
  ApiHealth health_;
  Api api_;
  Fleet fleet_;
  Result<Records> records_ = Records();
  int record_changes_ = 0;
  Milliseconds records_due_{0};
  std::unique_ptr<http::Server> server_;
  std::unique_ptr<ZmqServer> zmq_server_;
  std::string port_problem_;
  int announced_connection_ = 0;
  std::map<std::string, std::string> logged_;
};

}  // namespace

Status serve(const Options& options, const std::atomic<bool>& stopped) {
  std::string name = options.id;
  client::Client::Options link;
  link.user = options.broker.username;
  if (!options.broker.certificate.empty()) {
    HYPS_TRY(link.user = name, certs::name_in(options.broker.certificate));
  }
  link.mqtt = service::mqtt_options("gateway", name, options.broker);
  HYPS_CHECK(service::follow_leader(link.mqtt, options.broker));
  link.watched = {"hyps/gateway/+/beat", "hyps/gateway/+/status",
                  home_assistant::kDefaultBirthTopic};
  link.make_bus = [&](const bus::MqttOptions& mqtt, const bus::Peer& self) {
    return service::make_client_bus(mqtt, self.id, options.broker);
  };
  const auto leader = [tracker = link.mqtt.tracker] { return tracker->broker().host; };
  HYPS_TRY(const auto client, client::Client::start(std::move(link)));
  return Shell(options, name, *client, leader).run(stopped);
}

}  // namespace hyps::gateway
