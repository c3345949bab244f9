#include "services/cli/setup/camera_settings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cmath>
#include <cstdlib>
#include <filesystem>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/video/address.hpp"

namespace hyps::cli {
namespace {

Status set_address(gateway::Camera& camera, std::string url) {
  if (const std::size_t scheme = url.find("://"); scheme != std::string::npos) {
    url = lower_case(url.substr(0, scheme)) + url.substr(scheme);
  }
  std::error_code ignored;
  if (std::filesystem::exists(url, ignored)) {
    url = std::filesystem::absolute(url);
  } else if (!url.empty() && !url.starts_with('/') &&
             url.find_first_of(":@?") == std::string::npos) {  // It holds no password.
    return invalid("there is no file '" + printable(url) +
                   "'; use an absolute path for a file on another machine, or a URL such as "
                   "rtsp://CAMERA/stream");
  }
  HYPS_CHECK(video::check_password(url));
  HYPS_TRY(const video::Kind kind, video::kind_of(url));
  if (url != camera.url) camera.asks_for_mjpeg = kind == video::Kind::device;
  camera.url = std::move(url);
  return {};
}

template <typename Number>
Status set_number(Number& number, const std::string& text) {
  char* end = nullptr;
  const double value = std::strtod(text.c_str(), &end);
  if (text.empty() || *end != '\0' || !(std::abs(value) < 1e6) ||
      (std::is_integral_v<Number> && value != std::round(value))) {
    return invalid(fmt::format("'{}' is not a {}number", printable(text),
                               std::is_integral_v<Number> ? "whole " : ""));
  }
  number = static_cast<Number>(value);
  return {};
}

Status set_switch(bool& is_on, const std::string& text) {
  const std::string word = lower_case(text);
  is_on = word == "on" || word == "true" || word == "yes";
  if (is_on || word == "off" || word == "false" || word == "no") return {};
  return invalid("'" + printable(text) + "' is neither on nor off");
}

// Replaces the member of that name, or removes it.
Status set_member(auto& members, const std::string& text, const auto& add) {
  const std::size_t equals = text.find('=');
  const std::string name = text.substr(0, equals);
  const bool existed = members.erase(name) > 0;
  if (equals == std::string::npos || equals + 1 < text.size()) return add();
  return existed ? Status() : invalid("there is no '" + printable(name) + "' to remove");
}

void add_shapes(const char* key, const auto& shapes, SettingTexts& texts) {
  for (const auto& [name, points] : shapes) {
    std::vector<std::string> pairs;
    pairs.reserve(points.size());
    for (const Point& point : points) pairs.push_back(fmt::format("{},{}", point.x, point.y));
    texts[fmt::format("{}.{}", key, name)] = fmt::format("{}", fmt::join(pairs, " "));
  }
}

}  // namespace

const std::vector<CameraSetting>& camera_settings() {
  static const std::vector<CameraSetting> kSettings{
      {"address", "--address", "URL, device or video file; - reads it from standard input"},
      {"enabled", "--enabled", "on, or off to stop reading the camera"},
      {"display_name", "--display-name", "Name on the dashboard and in Home Assistant"},
      {"model", "--model", "Model to use"},
      {"gateway", "--on", "Gateway that decodes the video, or any"},
      {"fps", "--fps", "Maximum frames per second"},
      {"rotate", "--rotate", "Clockwise rotation: 0, 90, 180 or 270"},
      {"size", "--size", "Scale frames down to at most this many pixels per side, or auto"},
      {"only", "--only", "Report only these labels and groups, or all"},
      {"recheck", "--recheck", "A larger deployed detector that judges each new object, or none"},
      {"recheck_timeout", "--recheck-timeout", "Seconds that an event waits for its recheck"},
      {"confirm", "--confirm", "Frames that must show an object before it causes an event"},
      {"motion", "--motion", "on reuses the latest result while the scene is unchanged; or off"},
      {"sensitivity", "--sensitivity", "Of --motion, from 0 to 1"},
      {"webhook", "--webhook", "URL that gets each event but leave, with its image, or none"},
      {"zones", "--zone", "NAME=X,Y,X,Y,X,Y adds or replaces a zone, and NAME= removes it", true},
      {"lines", "--line", "NAME=X,Y,X,Y adds or replaces a line, and NAME= removes it", true},
      {"masks", "--mask", "NAME=X,Y,X,Y,X,Y adds or replaces a mask, and NAME= removes it", true},
      {"thresholds", "--threshold", "LABEL=SCORE sets a minimum score, and LABEL= removes it",
       true}};
  return kSettings;
}

gateway::Camera new_camera(const std::string& name) {
  gateway::Camera camera;
  camera.name = camera.display_name = name;
  camera.confirm = tracking::kDefaultConfirm;
  return camera;
}

Status set_setting(gateway::Camera& camera, const std::string& key, const std::string& text) {
  const auto is = [&](const char* word) { return text.empty() || lower_case(text) == word; };
  if (key == "address") return set_address(camera, text);
  if (key == "enabled") return set_switch(camera.is_enabled, text);
  if (key == "motion") return set_switch(camera.motion, text);
  if (key == "fps") return set_number(camera.fps, text);
  if (key == "rotate") return set_number(camera.rotation, text);
  if (key == "confirm") return set_number(camera.confirm, text);
  if (key == "sensitivity") return set_number(camera.sensitivity, text);
  if (key == "recheck_timeout") return set_number(camera.recheck_timeout_s, text);
  if (key == "zones") {
    return set_member(camera.zones, text, [&] { return tracking::add_zone(camera.zones, text); });
  }
  if (key == "masks") {
    return set_member(camera.masks, text,
                      [&] { return tracking::add_zone(camera.masks, text, "--mask"); });
  }
  if (key == "lines") {
    return set_member(camera.lines, text, [&] { return tracking::add_line(camera.lines, text); });
  }
  if (key == "thresholds") {
    return set_member(camera.thresholds, lower_case(text),
                      [&] { return tracking::add_threshold(camera, text); });
  }
  if (key == "size") {
    camera.has_fixed_size = !is("auto");
    camera.max_side = gateway::kDefaultFrameSide;
    return camera.has_fixed_size ? set_number(camera.max_side, text) : Status();
  }
  if (key == "only") {
    camera.only.clear();
    return is("all") ? Status() : tracking::set_only(camera, text);
  }
  if (key == "display_name") camera.display_name = text.empty() ? camera.name : text;
  if (key == "model") camera.model = text;
  if (key == "gateway") camera.gateway = is("any") ? "" : text;
  if (key == "recheck") camera.recheck = is("none") ? "" : text;
  if (key == "webhook") camera.webhook = is("none") ? "" : text;
  return {};
}

SettingTexts texts_of(const gateway::Camera& camera) {
  const bool has_size = camera.has_fixed_size || camera.max_side != gateway::kDefaultFrameSide;
  SettingTexts texts{{"address", camera.url},
                     {"enabled", camera.is_enabled ? "on" : "off"},
                     {"display_name", camera.display_name},
                     {"model", camera.model},
                     {"gateway", camera.gateway},
                     {"fps", fmt::format("{}", camera.fps)},
                     {"rotate", std::to_string(camera.rotation)},
                     {"size", has_size ? std::to_string(camera.max_side) : ""},
                     {"only", fmt::format("{}", fmt::join(camera.only, ","))},
                     {"recheck", camera.recheck},
                     {"confirm", std::to_string(camera.confirm)},
                     {"motion", camera.motion ? "on" : "off"},
                     {"webhook", camera.webhook}};
  // The record has these two only while they have an effect.
  const gateway::Camera usual;
  texts["sensitivity"] = fmt::format("{}", (camera.motion ? camera : usual).sensitivity);
  texts["recheck_timeout"] =
      fmt::format("{}", (camera.recheck.empty() ? usual : camera).recheck_timeout_s);
  add_shapes("zones", camera.zones, texts);
  add_shapes("lines", camera.lines, texts);
  add_shapes("masks", camera.masks, texts);
  for (const auto& [label, score] : camera.thresholds) {
    texts["thresholds." + label] = fmt::format("{}", score);
  }
  return texts;
}

std::vector<std::string> differences(const SettingTexts& a, const SettingTexts& b) {
  std::vector<std::pair<std::string, std::string>> entries;
  std::ranges::set_symmetric_difference(a, b, std::back_inserter(entries));
  std::vector<std::string> keys;
  for (const auto& [key, text] : entries) {
    if (keys.empty() || keys.back() != key) keys.push_back(key);
  }
  return keys;
}

}  // namespace hyps::cli
