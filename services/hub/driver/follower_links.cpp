#include "services/hub/driver/follower_links.hpp"

#include <algorithm>

#include "common/cluster/messaging/broker_plugin.hpp"

namespace hyps::hub {

void FollowerLinks::tick() {
  constexpr Milliseconds kHeartbeatPeriod{1000};
  if (s_.now.steady < next_heartbeat_ || !s_.control.is_from_leader()) return;
  next_heartbeat_ = s_.now.steady + kHeartbeatPeriod;
  const auto is_to = [](const Link& link, const bus::Announcement::Node& node) {
    return link.session.get() != nullptr && link.node == node.name && link.broker == node.broker;
  };
  for (Link& link : links_) {
    if (link.session.get() == nullptr) continue;
    if (std::ranges::any_of(s_.control.nodes, [&](auto& node) { return is_to(link, node); })) {
      keep_alive(link);
    } else {
      link.session.close();
      take_(BrokerReported{link.node});
    }
  }
  for (const bus::Announcement::Node& node : s_.control.nodes) {
    if (node.name == s_.control.node || node.broker.host.empty() ||
        std::ranges::any_of(links_, [&](const Link& link) { return is_to(link, node); }))
      continue;
    Link& link = links_.emplace_back(s_, host_, node);
    link.session.name().empty() ? links_.pop_back() : open(link);
  }
}

void FollowerLinks::open(Link& link) {
  link.heard_at = s_.now.steady;
  const auto on_batch = [this, &link](std::vector<bus::Message> batch) {
    link.batches.add(batch);
    for (bus::Message& message : batch) on_message(link, std::move(message));
  };
  link.session.open({[this, &link] { on_connected(link); }, on_batch,
                     [this, &link](bus::Message one) { on_message(link, std::move(one)); }});
}

// After a follower's power cut, TCP would take minutes to notice that the connection has ended.
void FollowerLinks::keep_alive(Link& link) {
  constexpr Milliseconds kLongestSilence{160'000};
  if (link.batches.awaits_sync()) link.heard_at = s_.now.steady;  // The session reads nothing then.
  if (s_.silence_since(link.heard_at) < link.max_silence)
    return link.session.get()->publish({.topic = kLeaderTopic, .is_expendable = true});
  // A large image may need longer than that on this network, and would begin again each time.
  if (std::exchange(link.awaits_first_message, false))
    link.max_silence = std::min(2 * link.max_silence, kLongestSilence);
  link.session.close();
  link.batches = {};
  open(link);
}

void FollowerLinks::on_connected(Link& link) {
  link.batches.on_connected();
  link.awaits_first_message = true;
  take_(BrokerReported{link.node});
  bus::Session& session = *link.session.get();
  session.subscribe(bus::kAllInputs);
  // A former leader has left these. It will need the claims when it leads again.
  for (const auto& [name, model] : s_.models) session.unsubscribe(inputs_of(name));
  session.subscribe(bus::kHubClaim);
  session.subscribe(bus::plugin::kReportTopic);
  session.subscribe(kLeaderTopic);
  session.publish({.topic = kLeaderTopic, .is_expendable = true});
}

void FollowerLinks::on_message(Link& link, bus::Message message) {
  constexpr std::size_t kMaxResponseTopics = 256;
  link.awaits_first_message = false;
  link.heard_at = s_.now.steady;
  if (message.topic == bus::plugin::kReportTopic)
    return take_(BrokerReported{link.node, std::move(message.payload)});
  if (!bus::parse_input_topic(message.topic)) return;
  auto& topics = link.response_topics;
  if (!message.response_topic.empty() && std::ranges::count(topics, message.response_topic) == 0) {
    topics.push_back(message.response_topic);
    if (topics.size() > kMaxResponseTopics) topics.pop_front();
  }
  parse_input(std::move(message), /*has_waited=*/false, take_);
}

void FollowerLinks::end_round() {
  for (Link& link : links_) {
    if (link.session.get() != nullptr) link.batches.end_round(s_.io, *link.session.get());
  }
}

void FollowerLinks::forward(const Publish& message) {
  constexpr std::size_t kMaxPayloadBytes = 16U << 20U;  // A larger one would end the connection.
  if (links_.empty() || message.payload.size() > kMaxPayloadBytes) return;
  // The gateways and the command line follow the leader, and get their results below hyps/c/.
  const bool is_for_all =
      message.is_outcome && (!message.topic.starts_with("hyps/c/") || !message.properties.empty());
  for (Link& link : links_) {
    const bool is_wanted = is_for_all || message.follower == link.node ||
                           ((message.is_outcome || message.is_reply) &&
                            std::ranges::count(link.response_topics, message.topic) > 0);
    if (!is_wanted || link.session.get() == nullptr) continue;
    link.session.get()->publish({.topic = message.topic,
                                 .payload = Blob::copy_of(message.payload),
                                 .correlation = message.correlation,
                                 .properties = message.properties});
  }
}

void FollowerLinks::close() {
  for (Link& link : links_) link.session.close();
}

}  // namespace hyps::hub
