#include "services/gateway/cameras/fleet.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/text.hpp"
#include "common/runtime/process.hpp"
#include "services/gateway/cameras/assignment.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kHeartbeatTimeout{6000};
constexpr Milliseconds kSettlingTime{1500};  // To hear from every gateway.

}  // namespace

void Fleet::receive(const bus::Message& message) {
  const Json json = parse_json_or_discard(message.payload.text());
  const auto text = [&](const char* key) {
    return json.contains(key) && json[key].is_string() ? json[key].get<std::string>() : "";
  };
  const bool is_online = message.payload.text() == bus::kOnline;
  const std::string sender = message.topic.substr(0, message.topic.rfind('/'));
  const std::lock_guard lock(mutex_);
  if (message.topic == client_.answer_topic()) {
    const auto feed = feeds_.find(text("source"));
    if (feed != feeds_.end()) feed->second.step(Monitor::Outcome{message.payload});
  } else if (message.topic.ends_with("/beat") && is_valid_name(text("id"))) {
    heartbeats_[sender] = {text("id"), json.value("ffmpeg", Json()) == true, runtime::now().steady};
  } else if (!is_online) {
    heartbeats_.erase(sender);
  } else if (sender == records_.sensors.prefix) {
    for (auto& [name, feed] : feeds_) feed.step(Monitor::Rediscover{});
  }
}

void Fleet::reconnected() {
  const std::lock_guard lock(mutex_);
  settled_at_ = runtime::now().steady + kSettlingTime;
  for (auto& [name, feed] : feeds_) feed.step(Monitor::Rediscover{});
}

void Fleet::update(const Records& records) {
  reconcile(records);
  for (auto& [name, feed] : feeds_) {
    feed.step(
        check_model(feed.camera(), records.sensors.prefix.empty() ? "" : records.sensors.labels));
  }
}

void Fleet::reconcile(const Records& records) {
  const std::lock_guard lock(mutex_);
  const Milliseconds now = runtime::now().steady;
  if (now < settled_at_) return;
  std::erase_if(heartbeats_,
                [&](const auto& one) { return now - one.second.at > kHeartbeatTimeout; });
  Gateways gateways{{options_.id, false}};
  for (const auto& [sender, heartbeat] : heartbeats_) gateways[heartbeat.id] = heartbeat.has_ffmpeg;
  auto owners = assign(records.cameras, gateways);

  std::erase_if(feeds_, [&](const auto& feed) {
    return owners[feed.first] != options_.id ||
           records.cameras.at(feed.first) != feed.second.camera() ||
           records.sensors != records_.sensors;
  });
  for (const auto& [name, camera] : records_.cameras) {
    if (records.cameras.contains(name)) continue;
    for (auto& message : Monitor::removal(camera, records_.sensors)) {
      (void)client_.publish(std::move(message));
    }
  }
  for (const auto& [name, camera] : records.cameras) {
    if (owners[name] != options_.id || feeds_.contains(name)) continue;
    runtime::log_info("camera.started", {{"camera", name}, {"url", video::redacted(camera.url)}});
    feeds_.try_emplace(name, client_, options_, camera, records.sensors);
  }
  if (records.unreadable != records_.unreadable) {
    for (const auto& key : records.unreadable)
      runtime::log_error("record.damaged", {{"record", key}});
  }
  records_ = records;
}

Monitor::Tick Fleet::check_model(const Camera& camera, const std::string& watched_labels) {
  const auto model = catalog_.available(camera.model);
  if (!model) return {model.error().message};
  std::string wanted = watched_labels;
  for (const auto& threshold : camera.thresholds) wanted += "," + threshold.first;
  Monitor::Tick tick;
  if (const auto missing = home_assistant::missing_labels(wanted, (*model)->labels);
      !missing.empty()) {
    tick.warnings.push_back(
        fmt::format("{} has no label '{}'; check --threshold and home_assistant_labels",
                    camera.model, fmt::join(missing, "', '")));
  }
  if (!camera.zones.empty() && (*model)->layout.empty()) {
    tick.warnings.push_back("zones have no effect, because " + camera.model + " is not a detector");
  }
  return tick;
}

}  // namespace hyps::gateway
