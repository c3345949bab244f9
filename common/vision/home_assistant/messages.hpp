// The topics and payloads of Home Assistant's MQTT discovery. Pure functions.
#pragma once

#include <map>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/vision/types/camera_event.hpp"

namespace hyps::home_assistant {

struct Settings {
  std::string prefix;  // Empty if the integration is off.
  std::string labels;  // Separated by commas.
  std::string hub_status_topic;
  std::int64_t off_s = 0;
  std::int64_t expire_s = 0;
  bool show_pictures = false;
  bool operator==(const Settings&) const = default;
};
void to_json(nlohmann::json& json, const Settings& settings);
void from_json(const nlohmann::json& json, Settings& settings);

struct Device {
  std::string key;  // Any text that identifies it permanently.
  std::string name;
  std::string model;
  // A camera of a gateway counts objects, in the whole image and in each of these zones.
  std::optional<std::vector<std::string>> counted_zones = {};
  std::vector<std::string> lines = {};
  bool is_enabled = true;
  std::optional<bool> is_muted = {};  // If it has a webhook.
};

std::string camera_key(const std::string& camera);
// The device of a source that publishes its own images.
Device source_device(const std::string& model, const std::string& source);

// `what` is "config", "state", "picture", "event_picture", "event", "availability", "enabled",
// "notify", or "switch", which Home Assistant publishes.
std::string topic_of(const Settings& settings, const Device& device, const char* what);
// Matches that topic of every device.
std::string filter_of(const Settings& settings, const char* what);
// Home Assistant reports its start here by default, whatever its discovery prefix is.
inline constexpr const char* kDefaultBirthTopic = "homeassistant/status";
// That topic, and the one under the prefix.
std::set<std::string> birth_topics(const Settings& settings);
// The hub retains "1" here. A bridge that uses it as its notification_topic has "0" as its will.
std::string bridge_topic(const Settings& settings);

std::string discovery_of(const Settings& settings, const Device& device);
// The cluster's own device has one entity for the whole cluster, and one for each worker.
struct Health {
  std::vector<std::string> faults;
  std::map<std::string, std::string> workers;  // Each one's fault, or an empty text.
  bool operator==(const Health&) const = default;
};
Device cluster_device();
std::string discovery_of(const Settings& settings, const Health& health);
std::string state_of(const Health& health);

// The state of the sensors after this result, or null if it has no classes, boxes or text.
nlohmann::json state_of(const ImageResult& result);
// The message for a camera's event entity.
std::string event_message(const CameraEvent& event);

// The watched labels that a model with these labels never reports. Case does not matter.
std::vector<std::string> missing_labels(const std::string& watched,
                                        const std::vector<std::string>& labels);

}  // namespace hyps::home_assistant
