#include "services/hub/driver/follower.hpp"

#include <map>
#include <nlohmann/json.hpp>
#include <set>

#include "common/cluster/messaging/host.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/hub/api/cameras.hpp"
#include "services/hub/api/home_assistant.hpp"
#include "services/hub/api/metrics.hpp"
#include "services/hub/api/user_queries.hpp"
#include "services/hub/driver/endpoint.hpp"
#include "services/hub/driver/follower_links.hpp"
#include "services/hub/jobs/intake.hpp"

namespace hyps::hub {
namespace {

// A client that follows the leader may have sent an accepted job again before it heard of the
// change. It must not be told that the job is refused.
constexpr Milliseconds kRefusalDelay{2000};
// After this time, the leader counts as unable to read this broker.
constexpr Milliseconds kLeaderTimeout{15'000};

class Follower {
 public:
  Follower(const Config& config, control::Node& node, std::unique_ptr<bus::Bus> bus)
      : config_(config),
        node_(node),
        host_({.status_topic = {}, .tick = Milliseconds(20), .goodbye_ms = 100}, std::move(bus)),
        endpoint_(
            config, [this](auto work) { host_.post(std::move(work)); },
            [this](const auto& path) { return reply_as_follower(announced_, path); },
            [this] { return node_.mirrored_records(); }) {}

  void run(const std::atomic<bool>& stopped) {
    host_.subscribe(kLeaderTopic);
    host_.subscribe(bus::kQueries);
    host_.subscribe(kCameraSwitches);
    if (!config_.home_assistant.empty())
      host_.subscribe(filter_of(sensor_settings(config_), "switch"));
    host_.subscribe(bus::status_topic("manager", "+"));
    host_.subscribe(bus::status_topic("voter", "+"));
    host_.run({.news = [this](const bus::News& news) { take(news); },
               .hub = [](const bus::PeerStatus&) {},
               .connected =
                   [this] {
                     has_broker_ = true;
                     leader_heard_at_ = runtime::now().steady;
                     announced_ = {};
                   },
               .disconnected =
                   [this] {
                     has_broker_ = false;
                     session_.close();
                     online_.clear();
                   },
               .tick = [this] { tick(); },
               .intercept =
                   [this](const bus::Message& message) {
                     if (message.topic == kLeaderTopic) leader_heard_at_ = runtime::now().steady;
                     return message.topic == kLeaderTopic;
                   }},
              stopped);
  }

 private:
  void tick() {
    if (node_.leader_store() || node_.is_dissolved()) return host_.stop();
    endpoint_.open(runtime::now().steady);
    const bool refused_before = session_.get() != nullptr;
    update_session();
    bus::Announcement announcement = node_.tick(/*is_serving=*/false, has_broker_,
                                                {.manager = online_[bus::Role::manager].empty(),
                                                 .voter = online_[bus::Role::voter].empty()});
    if (announcement == announced_ && refused_before == (session_.get() != nullptr)) return;
    if (announcement.leader != announced_.leader) leader_heard_at_ = runtime::now().steady;
    announced_ = std::move(announcement);
    runtime::log_info("control.following",
                      {{"leader", announced_.leader}, {"problem", announced_.problem}});
    if (!has_broker_) return;
    const nlohmann::json status{{"accepting", !refuses_images()},
                                {"problem", announced_.refusal()},
                                {"control", json_of(announced_)}};
    publish({bus::kAnnouncementTopic, encode(announced_), true});
    publish({bus::kClusterStatus, status.dump(), true});
  }

  void take(const bus::News& news) {
    if (const auto* command = std::get_if<bus::ForeignMessage>(&news))
      return node_.forward(command->topic, std::string(command->payload.text().substr(0, 4)));
    const auto* status = std::get_if<bus::PeerStatus>(&news);
    if (status == nullptr) return refuse(news);
    std::set<std::string>& peers = online_[status->peer.role];
    peers.erase(status->peer.id);
    if (status->online) peers.insert(status->peer.id);
  }

  [[nodiscard]] bool may_refuse() const {
    const bool is_electing = announced_.leader.empty() && announced_.problem.empty();
    return !is_electing && runtime::now().steady - since_ >= kRefusalDelay;
  }

  [[nodiscard]] bool refuses_images() const {
    const Milliseconds silence = runtime::now().steady - leader_heard_at_;
    const Milliseconds timeout = announced_.leader.empty() ? kRefusalDelay : kLeaderTimeout;
    return may_refuse() && silence > timeout;
  }

  // The leader reads this broker's input session. While none can, this hub refuses new images.
  // Those in the plugin's queue wait for a leader.
  void update_session() {
    if (!has_broker_ || !refuses_images()) return session_.close();
    if (session_.get() != nullptr) return;
    const auto on_message = [this](bus::Message message) {
      if (bus::parse_input_topic(message.topic) && !is_queued_by_broker(message))
        host_.inbox().take(std::move(message), runtime::now().steady);
    };
    const auto on_batch = [this, on_message](std::vector<bus::Message> batch) {
      for (bus::Message& message : batch) on_message(std::move(message));
      session_.get()->acknowledge();
    };
    const auto on_connected = [this] {
      session_.get()->subscribe(bus::kAllInputs);
      session_.get()->publish({.topic = bus::plugin::kTakenTopic,
                               .payload = Blob::of(bus::plugin::encode(bus::plugin::Taken())),
                               .is_expendable = true});
      publish({bus::status_topic("hub", config_.id), bus::kOffline, true});
    };
    session_.open({on_connected, on_batch, on_message});
  }

  void refuse(const bus::News& news) {
    if (!may_refuse() && session_.get() == nullptr) return;
    if (const auto* query = std::get_if<UserQuery>(&news)) {
      const Error error{ErrorKind::disconnected, announced_.refusal()};
      if (auto reply = refuse_query(config_, *query, error)) publish(std::move(*reply));
    } else if (const auto* input = std::get_if<UserInput>(&news)) {
      const JobSummary job = describe(*input);
      const bool has_own_topic = is_answer_topic(config_, input->response_topic);
      publish({has_own_topic ? input->response_topic : bus::output_topic(job.model),
               failure_text(job, protocol::JobState::refused,
                            {FailureCode::not_leader, announced_.refusal()}),
               false, input->correlation});
    }
  }

  void publish(Publish message) {
    (void)host_.publish({.topic = std::move(message.topic),
                         .payload = Blob::of(std::move(message.payload)),
                         .retained = message.retained,
                         .correlation = std::move(message.correlation)});
  }

  const Config& config_;
  control::Node& node_;
  const Milliseconds since_ = runtime::now().steady;
  bus::Announcement announced_;
  bool has_broker_ = false;
  std::map<bus::Role, std::set<std::string>> online_;  // This node's managers and voters.
  bus::Host host_;
  InputSession session_{config_, host_};
  Milliseconds leader_heard_at_{0};
  Endpoint endpoint_;
};

}  // namespace

void follow(const Config& config, control::Node& node, std::unique_ptr<bus::Bus> bus,
            const std::atomic<bool>& stopped) {
  Follower(config, node, std::move(bus)).run(stopped);
}

}  // namespace hyps::hub
