#include "common/vision/home_assistant/retained_devices.hpp"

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

}  // namespace

RetainedDevices::Messages RetainedDevices::define(Definitions definitions) {
  if (definitions == definitions_) return {};
  definitions_ = std::move(definitions);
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
    add_removal(topic, messages);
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
