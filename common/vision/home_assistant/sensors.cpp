#include "common/vision/home_assistant/sensors.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/json_text.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/groups.hpp"

namespace hyps::home_assistant {
namespace {

constexpr Milliseconds kRefreshPeriod{10'000};
constexpr std::int64_t kCameraExpirySeconds = 30;  // Covers the death of the gateway itself.

}  // namespace

Sensors::Sensors(Settings settings, Device device, Source source)
    : settings_(std::move(settings)),
      device_(std::move(device)),
      is_camera_(source == Source::camera) {
  if (is_camera_) settings_.expire_s = kCameraExpirySeconds;
}

void Sensors::add_result(nlohmann::json state, Milliseconds at) {
  // A camera's label outlasts its detection, so that one missed frame does not toggle a sensor.
  if (!is_camera_) last_seen_.clear();
  for (const nlohmann::json& label : state["labels"]) add_label(label, at);
  state_ = std::make_shared<const nlohmann::json>(std::move(state));
}

void Sensors::add_label(const std::string& label, Milliseconds at) {
  for (const std::string& name : names_in(label)) last_seen_[name] = at;
  const std::string group = name_of(group_of(label));
  if (!group.empty() && group != lower_case(label) &&
      names_in(lower_case(settings_.labels)).contains(group))
    last_seen_[group] = at;
}

Counts Sensors::of_watched_labels(const Counts& counts) const {
  Counts watched;
  for (const std::string& name : names_in(settings_.labels)) {
    int& sum = watched[name];
    for (const auto& [label, count] : counts) {
      if (names_for(label).contains(lower_case(name))) sum += count;
    }
  }
  return watched;
}

void Sensors::set_counts(const Counts& total, const std::map<std::string, Counts>& by_zone) {
  const auto set = [this](Counts& target, const Counts& counts) {
    const Counts watched = of_watched_labels(counts);
    if (std::exchange(target, watched) != watched) has_news_ = true;
  };
  set(counts_, total);
  for (const auto& [zone, counts] : by_zone) set(zone_counts_[zone], counts);
}

void Sensors::set_crossings(const std::map<std::string, std::uint64_t>& by_line) {
  if (crossings_ == by_line) return;
  crossings_ = by_line;
  has_news_ = true;
}

Sensors::Effects Sensors::step(bool is_available, Milliseconds now) {
  Effects effects;
  const bool is_new = !told_available_;
  if (is_new) {
    effects.announcements.push_back(
        {topic_of(settings_, device_, "config"), discovery_of(settings_, device_), true});
  }
  if (is_new && is_camera_) {
    effects.announcements.push_back(
        {topic_of(settings_, device_, "enabled"), device_.is_enabled ? "ON" : "OFF", true});
    if (device_.is_muted)
      effects.announcements.push_back(
          {topic_of(settings_, device_, "notify"), *device_.is_muted ? "MUTE" : "UNMUTE", true});
  }
  is_available = is_available && state_ != nullptr;
  if (std::exchange(told_available_, is_available) != is_available) {
    effects.announcements.push_back(
        {topic_of(settings_, device_, "availability"), is_available ? "online" : "offline", true});
    if (is_camera_) refresh_at_ = now;
  }
  std::erase_if(last_seen_, [&](const auto& seen) {
    return now - seen.second >= std::chrono::seconds(settings_.off_s);
  });
  if (is_camera_ ? !is_available : state_ == nullptr) return effects;
  // Repeating a silent publisher's state would keep its sensors from expiring.
  const bool needs_refresh = now >= refresh_at_ && (is_camera_ || state_ != told_state_);
  if (is_new || needs_refresh || has_changed()) tell_state(effects, now);
  return effects;
}

bool Sensors::has_changed() const {
  const auto label = [](const auto& seen) -> const std::string& { return seen.first; };
  if (!told_state_ || has_news_ || !std::ranges::equal(last_seen_, told_labels_, {}, label))
    return true;
  return !is_camera_ && state_->at("answer") != told_state_->at("answer");
}

Milliseconds Sensors::refresh_period() const {
  const Milliseconds expiry = std::chrono::seconds(settings_.expire_s);
  return settings_.expire_s > 0 ? std::min(kRefreshPeriod, expiry / 3) : kRefreshPeriod;
}

void Sensors::tell_state(Effects& effects, Milliseconds now) {
  std::set<std::string> labels;
  for (const auto& seen : last_seen_) labels.insert(seen.first);
  effects.turns_on = !std::ranges::includes(told_labels_, labels);
  nlohmann::json state = *state_;
  state["labels"] = labels;
  if (device_.counted_zones) state.update({{"counts", counts_}, {"zones", zone_counts_}});
  if (!crossings_.empty()) state["crossings"] = crossings_;
  has_news_ = false;
  effects.state = {topic_of(settings_, device_, "state"), dump(state), !is_camera_};
  told_state_ = state_;
  told_labels_ = std::move(labels);
  refresh_at_ = now + refresh_period();
}

std::vector<Sensors::Message> Sensors::removal(const Settings& settings, const Device& device) {
  return removal(topic_of(settings, device, "config"));
}

std::vector<Sensors::Message> Sensors::removal(const std::string& config_topic) {
  const std::string folder = config_topic.substr(0, config_topic.rfind('/') + 1);
  std::vector<Message> messages;
  for (const char* what : {"config", "state", "picture", "availability", "enabled", "notify"}) {
    messages.push_back({folder + what, {}, true});
  }
  return messages;
}

}  // namespace hyps::home_assistant
