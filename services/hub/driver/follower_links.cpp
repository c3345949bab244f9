#include "services/hub/driver/follower_links.hpp"

#include <algorithm>

#include "common/cluster/protocol/version.hpp"
#include "services/hub/driver/mirrored_topics.hpp"

namespace hyps::hub {

void FollowerLinks::Link::note_response_topic(const std::string& topic) {
  constexpr std::size_t kMaxResponseTopics = 256;
  if (topic.empty() || std::ranges::count(response_topics, topic) > 0) return;
  response_topics.push_back(topic);
  if (response_topics.size() > kMaxResponseTopics) response_topics.pop_front();
}

void FollowerLinks::tick() {
  constexpr Milliseconds kHeartbeatPeriod{1000};
  for (Link& link : links_) link.feed.tick();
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
      link.close();
      take_(BrokerReported{link.node});
    }
  }
  for (const bus::Announcement::Node& node : s_.control.nodes) {
    if (node.name == s_.control.node || node.broker.host.empty() ||
        std::ranges::any_of(links_, [&](const Link& link) { return is_to(link, node); }))
      continue;
    open(links_.emplace_back(*this, node));
  }
}

void FollowerLinks::open(Link& link) {
  link.heard_at = s_.now.steady;
  const auto on_batch = [this, &link](std::vector<bus::Message> batch) {
    link.batches.add();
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
  link.close();
  link.batches = {};
  open(link);
}

void FollowerLinks::on_connected(Link& link) {
  link.awaits_first_message = true;
  take_(BrokerReported{link.node});
  bus::Session& session = *link.session.get();
  session.subscribe(bus::kAllInputs);
  // A former leader has left these. It will need the claims when it leads again.
  for (const auto& [name, model] : s_.models) session.unsubscribe(inputs_of(name));
  for (const std::string& filter : mirrored_filters(s_.config)) session.unsubscribe(filter);
  session.subscribe(bus::kHubClaim);
  session.subscribe(bus::plugin::kReportTopic);
  session.subscribe(kLeaderTopic);
  session.publish({.topic = kLeaderTopic, .is_expendable = true});
  link.feed.on_connected(session, random_number());
  // Home Assistant's entities are available only while the hub is online.
  session.publish(
      {.topic = bus::status_topic("hub", s_.config.id),
       .payload = Blob::copy_of(std::string_view(bus::kOnline)),
       .retained = true,
       .properties = {{bus::kProtocolProperty, std::to_string(protocol::kProtocolVersion)}}});
  on_linked_();
}

void FollowerLinks::on_message(Link& link, bus::Message message) {
  link.awaits_first_message = false;
  link.heard_at = s_.now.steady;
  if (message.topic == bus::plugin::kReportTopic)
    return take_(BrokerReported{link.node, std::move(message.payload)});
  if (link.feed.on_message(message) || !bus::parse_input_topic(message.topic) ||
      is_queued_by_broker(message))
    return;
  link.note_response_topic(message.response_topic);
  parse_input(std::move(message), /*has_waited=*/false, take_);
}

void FollowerLinks::end_round() {
  for (Link& link : links_) {
    if (link.session.get() != nullptr) link.batches.end_round(s_.io, *link.session.get());
    link.feed.end_round();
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

void FollowerLinks::mirror(bus::Message message) {
  if (!is_mirrored(message.topic)) return;
  message.is_expendable = false;  // Persistent sessions keep only messages with QoS 1.
  for (Link& link : links_) {
    if (link.session.get() != nullptr) link.session.get()->publish(message);
  }
}

void FollowerLinks::close() {
  for (Link& link : links_) link.close();
}

}  // namespace hyps::hub
