// Decides what Home Assistant is told about one device, and when. A pure core; see README.md.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "common/base/time.hpp"
#include "common/vision/home_assistant/messages.hpp"

namespace hyps::home_assistant {

using Counts = std::map<std::string, int>;  // By label.

class Sensors {
 public:
  enum class Source : std::uint8_t {
    camera,     // A gateway reads it.
    publisher,  // It sends its own images.
  };
  struct Message {
    std::string topic;
    std::string payload;
    bool retained = false;
  };
  struct Effects {
    std::vector<Message> announcements = {};  // Discovery and availability. They go first.
    std::optional<Message> state = {};        // It describes the latest result.
    bool turns_on = false;                    // The state has a label that the previous one lacked.
  };

  Sensors(Settings settings, Device device, Source source);

  // REQUIRES: `state` is a result of state_of(), and not null.
  void add_result(nlohmann::json state, Milliseconds at);
  // An earlier frame showed this label.
  void add_label(const std::string& label, Milliseconds at);
  // The objects that a camera has in view, in total and by zone.
  void set_counts(const Counts& total, const std::map<std::string, Counts>& by_zone);
  void set_crossings(const std::map<std::string, std::uint64_t>& by_line);
  // The latest result has news that its labels do not show, such as a number plate.
  void note_change() { has_news_ = true; }
  // The broker or Home Assistant has restarted, so the next step repeats everything.
  void rediscover() { told_available_.reset(); }
  // Call it after each of the above, and at least once per second.
  Effects step(bool is_available, Milliseconds now);

  // Deletes a device from Home Assistant and from the broker.
  static std::vector<Message> removal(const Settings& settings, const Device& device);
  static std::vector<Message> removal(const std::string& config_topic);

 private:
  [[nodiscard]] Counts of_watched_labels(const Counts& counts) const;
  [[nodiscard]] bool has_changed() const;
  [[nodiscard]] Milliseconds refresh_period() const;
  void tell_state(Effects& effects, Milliseconds now);

  Settings settings_;
  const Device device_;
  const bool is_camera_;

  std::shared_ptr<const nlohmann::json> state_;    // Of the latest result.
  std::map<std::string, Milliseconds> last_seen_;  // The labels that are on.
  Counts counts_;
  std::map<std::string, Counts> zone_counts_;
  std::map<std::string, std::uint64_t> crossings_;
  bool has_news_ = false;

  std::optional<bool> told_available_;  // Empty until discovery has been published.
  std::shared_ptr<const nlohmann::json> told_state_;
  std::set<std::string> told_labels_;
  Milliseconds refresh_at_{0};
};

}  // namespace hyps::home_assistant
