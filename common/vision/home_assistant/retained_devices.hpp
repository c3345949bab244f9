// Makes the discovery messages on a broker follow the definitions of cameras and models,
// including those that an earlier process published. A pure core; see README.md.
#pragma once

#include "common/vision/home_assistant/sensors.hpp"

namespace hyps::home_assistant {

class RetainedDevices {
 public:
  using Messages = std::vector<Sensors::Message>;
  struct Definitions {
    std::set<std::string> cameras;
    std::set<std::string> models;
    bool operator==(const Definitions&) const = default;
  };

  explicit RetainedDevices(Settings settings) : settings_(std::move(settings)) {}

  // The cameras and models that this hub has or had. It leaves the devices of all others alone.
  [[nodiscard]] const Definitions& own() const { return own_; }
  [[nodiscard]] std::string own_as_text() const;
  void restore(const std::string& own_as_text);

  // Deletes the devices that are no longer defined.
  Messages define(Definitions definitions);
  // Takes a retained or new message under discovery_filter(). REQUIRES: current definitions.
  Messages on_discovery(const std::string& topic, std::string_view payload);

 private:
  struct Announced {
    std::optional<std::string> model;              // Set if the source publishes its own images.
    std::map<std::string, std::string> platforms;  // By component.
  };
  [[nodiscard]] bool is_defined(const std::string& topic, const Announced& device) const;
  [[nodiscard]] bool is_own(const std::string& topic, const Announced& device) const;
  Messages compare(const std::string& topic, nlohmann::json config);

  const Settings settings_;
  Definitions definitions_;
  Definitions own_;
  std::set<std::string> camera_topics_;
  std::map<std::string, Announced> announced_;  // By topic.
};

}  // namespace hyps::home_assistant
