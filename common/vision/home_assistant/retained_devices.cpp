#include "common/vision/home_assistant/retained_devices.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/json.hpp"

namespace hyps::home_assistant {
namespace {

constexpr std::size_t kMaxDevices = 4096;
constexpr std::size_t kMaxDiscoveryBytes = 1U << 20U;

void add_removal(const std::string& topic, RetainedDevices::Messages& messages) {
  for (Sensors::Message& message : Sensors::removal(topic)) messages.push_back(std::move(message));
}

// The device that a message describes, if that is a source and not a camera.
std::optional<Device> source_in(const Settings& settings, const std::string& topic,
                                const nlohmann::json& config) {
  const std::string model = config.at("device").at("model");
  const std::string name = config.at("device").at("name");
  const Device device = source_device(model, name.substr(std::min(name.size(), model.size() + 1)));
  return topic_of(settings, device, "config") == topic ? std::optional(device) : std::nullopt;
}

void remember_names(const std::set<std::string>& defined, std::set<std::string>& own) {
  constexpr std::size_t kMaxRemovedNames = 256;
  while (own.size() > defined.size() + kMaxRemovedNames) own.erase(own.begin());
  own.insert(defined.begin(), defined.end());
}

}  // namespace

std::string RetainedDevices::own_as_text() const {
  return nlohmann::json{{"cameras", own_.cameras}, {"models", own_.models}}.dump();
}

void RetainedDevices::restore(const std::string& own_as_text) {
  try {
    const nlohmann::json json = parse_json(own_as_text);
    json.at("cameras").get_to(own_.cameras);
    json.at("models").get_to(own_.models);
  } catch (const nlohmann::json::exception&) {
    own_ = {};  // The store is new, or from before 0.6.0.
  }
}

bool RetainedDevices::is_own(const std::string& topic, const Announced& device) const {
  if (device.model) return own_.models.contains(*device.model);
  return std::ranges::any_of(own_.cameras, [&](const std::string& name) {
    return topic == topic_of(settings_, {camera_key(name), {}, {}}, "config");
  });
}

RetainedDevices::Messages RetainedDevices::define(Definitions definitions) {
  if (definitions == definitions_) return {};
  definitions_ = std::move(definitions);
  remember_names(definitions_.cameras, own_.cameras);
  remember_names(definitions_.models, own_.models);
  // A broker behind a bridge may have a camera's message although this one has lost it.
  for (const std::string& topic : std::exchange(camera_topics_, {})) announced_.try_emplace(topic);
  for (const std::string& name : definitions_.cameras) {
    camera_topics_.insert(topic_of(settings_, {camera_key(name), {}, {}}, "config"));
  }
  Messages messages;
  std::erase_if(announced_, [&](const auto& one) {
    if (is_defined(one.first, one.second)) return false;
    add_removal(one.first, messages);
    return true;
  });
  return messages;
}

bool RetainedDevices::is_defined(const std::string& topic, const Announced& device) const {
  if (topic == topic_of(settings_, cluster_device(), "config")) return true;
  return device.model ? definitions_.models.contains(*device.model)
                      : camera_topics_.contains(topic);
}

RetainedDevices::Messages RetainedDevices::on_discovery(const std::string& topic,
                                                        std::string_view payload) {
  if (payload.empty()) announced_.erase(topic);
  if (payload.empty() || payload.size() > kMaxDiscoveryBytes) return {};
  try {
    nlohmann::json config = parse_json(payload);
    // Other programs and other clusters may use the same prefix.
    if (config.at("availability").at(0).at("topic") != settings_.hub_status_topic ||
        !topic.starts_with(settings_.prefix + "/device/hyps_")) {
      return {};
    }
    return compare(topic, std::move(config));
  } catch (const nlohmann::json::exception&) {
    return {};
  }
}

RetainedDevices::Messages RetainedDevices::compare(const std::string& topic,
                                                   nlohmann::json config) {
  const std::optional<Device> source = source_in(settings_, topic, config);
  Announced device;
  if (source) device.model = source->model;
  nlohmann::json& components = config.at("components");
  for (const auto& [key, component] : components.items()) {
    if (component.size() > 1) device.platforms[key] = component.at("platform");
  }
  Messages messages;
  if (!is_defined(topic, device)) {
    if (is_own(topic, device)) add_removal(topic, messages);
    return messages;
  }
  const std::string text = config.dump();
  const auto earlier = announced_.find(topic);
  if (earlier == announced_.end()) {
    if (announced_.size() >= kMaxDevices) return {};
    announced_[topic] = std::move(device);
    // The hub does not remember a source whose jobs are not durable, so it would not update it.
    if (source && discovery_of(settings_, *source) != text) {
      messages.push_back({topic, discovery_of(settings_, *source), true});
      if (!settings_.show_pictures)
        messages.push_back({topic_of(settings_, *source, "picture"), {}, true});
    }
    return messages;
  }
  // Home Assistant keeps a component that is merely omitted. It deletes one that has only its
  // platform, and expects the next message to omit that.
  const std::size_t count = components.size();
  for (const auto& [key, platform] : std::exchange(earlier->second, std::move(device)).platforms) {
    components.emplace(key, nlohmann::json{{"platform", platform}});
  }
  if (components.size() == count) return {};
  return {{topic, config.dump(), true}, {topic, text, true}};
}

}  // namespace hyps::home_assistant
