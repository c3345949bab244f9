#include "services/gateway/cameras/camera.hpp"

#include <algorithm>
#include <cmath>
#include <cstdlib>

#include "common/base/ids.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/home_assistant/messages.hpp"
#include "common/vision/tracking/scene.hpp"
#include "common/vision/video/address.hpp"

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxPublicBytes = 2500;  // A camera's state must fit a dashboard packet.

bool is_fraction(double value) { return value >= 0 && value <= 1; }

double number_or_nan(const std::string& text) {
  char* end = nullptr;
  const double value = std::strtod(text.c_str(), &end);
  return text.empty() || *end != '\0' ? std::nan("") : value;
}

Json zones_of(const Camera& camera, const Json& found, const Json& picture) {
  const auto [x1, y1, x2, y2] = found.at("box").get<std::array<double, 4>>();
  const auto foot = tracking::foot_of({x1, y1, x2, y2}, picture.at("width"), picture.at("height"));
  Json names = Json::array();
  for (const auto& [name, polygon] : camera.zones) {
    if (tracking::encloses(polygon, foot)) names.push_back(name);
  }
  return names;
}

}  // namespace

void to_json(Json& json, const Camera& camera) {
  json = {{"name", camera.name},         {"display_name", camera.display_name},
          {"url", camera.url},           {"model", camera.model},
          {"gateway", camera.gateway},   {"fps", camera.fps},
          {"rotation", camera.rotation}, {"max_side", camera.max_side},
          {"zones", camera.zones},       {"thresholds", camera.thresholds},
          {"revision", camera.revision}};
  if (camera.motion) json.update({{"motion", true}, {"sensitivity", camera.sensitivity}});
  if (camera.asks_for_mjpeg) json["mjpeg"] = true;
  if (!camera.lines.empty()) json["lines"] = camera.lines;
  if (camera.confirm != 1) json["confirm"] = camera.confirm;
  if (camera.has_fixed_size) json["fixed_size"] = true;
}

void from_json(const Json& json, Camera& camera) {
  camera = {json.at("name"),    json.at("display_name"), json.at("url"),      json.at("model"),
            json.at("gateway"), json.at("fps"),          json.at("rotation"), json.at("max_side"),
            json.at("zones"),   json.at("thresholds"),   json.at("revision")};
  camera.motion = json.value("motion", camera.motion);
  camera.sensitivity = json.value("sensitivity", camera.sensitivity);
  camera.asks_for_mjpeg = json.value("mjpeg", false);
  camera.lines = json.value("lines", camera.lines);
  camera.confirm = json.value("confirm", camera.confirm);
  camera.has_fixed_size = json.value("fixed_size", false);
}

Status check(const Camera& camera) {
  if (!is_valid_name(camera.name) || camera.name == "status" || camera.name == "input") {
    return invalid(
        "a camera's name is 1 to 64 of A-Z a-z 0-9 . _ -, and neither status nor input; use "
        "--display-name for other letters");
  }
  HYPS_CHECK(video::kind_of(camera.url));
  if (printable(camera.display_name) != camera.display_name) {
    return invalid("the display name must be printable UTF-8");
  }
  if (!(camera.fps >= 0.01 && camera.fps <= 60)) return invalid("--fps must be from 0.01 to 60");
  if (camera.rotation % 90 != 0 || camera.rotation < 0 || camera.rotation > 270) {
    return invalid("--rotate must be 0, 90, 180 or 270");
  }
  if (camera.max_side < 32 || camera.max_side > kMaxFrameSide) {
    return invalid("--size must be from 32 to 4096");
  }
  if (!is_fraction(camera.sensitivity)) return invalid("--sensitivity must be from 0 to 1");
  if (camera.confirm < 1 || camera.confirm > tracking::kMaxConfirm) {
    return invalid("--confirm must be from 1 to " + std::to_string(tracking::kMaxConfirm));
  }
  HYPS_CHECK(tracking::check(camera.zones, camera.lines));
  for (const auto& [label, score] : camera.thresholds) {
    if (!is_fraction(score)) return invalid("the threshold of '" + label + "' must be from 0 to 1");
  }
  if (to_text(public_json(camera)).size() <= kMaxPublicBytes) return {};
  return invalid("the camera's definition is too long; use fewer points, digits or thresholds");
}

Status add_threshold(Camera& camera, const std::string& text) {
  const auto parts = split(text, '=');
  if (parts.size() != 2) return invalid("--threshold " + text + ": write LABEL=SCORE");
  for (const std::string& label : home_assistant::names_in(lower_case(parts[0]))) {
    camera.thresholds[label] = number_or_nan(parts[1]);
  }
  return {};
}

Json public_json(const Camera& camera) {
  Json json = camera;
  json["url"] = video::redacted(camera.url);
  json.erase("mjpeg");
  json.erase("fixed_size");
  return json;
}

std::string camera_topic(const std::string& camera, const char* what) {
  return "hyps/camera/" + camera + "/" + what;
}

bool reaches_threshold(const Camera& camera, const Json& found) {
  const auto names = home_assistant::names_in(lower_case(home_assistant::label_of(found)));
  return std::ranges::none_of(camera.thresholds, [&](const auto& threshold) {
    return names.contains(threshold.first) && found.at("score") < threshold.second;
  });
}

Json filtered(const Camera& camera, Json result) {
  if (result.contains("top") && !result["top"].empty() &&
      !reaches_threshold(camera, result["top"].at(0))) {
    result["top"].clear();
  }
  if (!result.contains("detections")) return result;
  for (Json& found : std::exchange(result["detections"], Json::array())) {
    if (!reaches_threshold(camera, found)) continue;
    if (!camera.zones.empty()) {
      found["zones"] = zones_of(camera, found, result.at("picture"));
      if (found["zones"].empty()) continue;
    }
    result["detections"].push_back(std::move(found));
  }
  return result;
}

}  // namespace hyps::gateway
