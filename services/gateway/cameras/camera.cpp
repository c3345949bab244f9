#include "services/gateway/cameras/camera.hpp"

#include <algorithm>
#include <cmath>

#include "common/base/ids.hpp"
#include "common/base/printable.hpp"
#include "common/vision/video/address.hpp"

namespace hyps {

void to_json(nlohmann::json& json, const Point& point) { json = {point.x, point.y}; }
void from_json(const nlohmann::json& json, Point& point) { point = {json.at(0), json.at(1)}; }

}  // namespace hyps

namespace hyps::gateway {
namespace {

constexpr std::size_t kMaxPublicBytes = 2500;  // A camera's state must fit a dashboard packet.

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
  if (!camera.only.empty()) json["only"] = camera.only;
  if (!camera.masks.empty()) json["masks"] = camera.masks;
  if (camera.has_fixed_size) json["fixed_size"] = true;
  if (!camera.is_enabled) json["enabled"] = false;
  if (!camera.webhook.empty()) json["webhook"] = camera.webhook;
  if (camera.recheck.empty()) return;
  json.update({{"recheck", camera.recheck}, {"recheck_timeout_s", camera.recheck_timeout_s}});
}

void from_json(const Json& json, Camera& camera) {
  camera = {{json.at("zones"), json.value("lines", tracking::Lines()), json.at("thresholds"),
             json.value("confirm", 1)},
            json.at("name"),
            json.at("display_name"),
            json.at("url"),
            json.at("model"),
            json.at("gateway"),
            json.at("fps"),
            json.at("rotation"),
            json.at("max_side"),
            json.at("revision")};
  camera.motion = json.value("motion", camera.motion);
  camera.sensitivity = json.value("sensitivity", camera.sensitivity);
  camera.asks_for_mjpeg = json.value("mjpeg", false);
  camera.only = json.value("only", camera.only);
  camera.masks = json.value("masks", camera.masks);
  camera.has_fixed_size = json.value("fixed_size", false);
  camera.is_enabled = json.value("enabled", true);
  camera.webhook = json.value("webhook", "");
  camera.recheck = json.value("recheck", camera.recheck);
  camera.recheck_timeout_s = json.value("recheck_timeout_s", camera.recheck_timeout_s);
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
  if (!(camera.sensitivity >= 0 && camera.sensitivity <= 1)) {
    return invalid("--sensitivity must be from 0 to 1");
  }
  if (const std::string& url = camera.webhook;
      !url.empty() && (printable(url) != url || url.find(' ') != std::string::npos ||
                       !(url.starts_with("http://") || url.starts_with("https://")))) {
    return invalid("--webhook must be an http:// or https:// URL without spaces");
  }
  HYPS_CHECK(tracking::check(camera));
  if (dump(public_json(camera)).size() <= kMaxPublicBytes) return {};
  return invalid("the camera's definition is too long; use fewer points, digits or thresholds");
}

int large_frame_side(const Camera& camera, std::size_t cameras, std::int64_t max_image_bytes) {
  // Another size could change a device's field of view, and with it the meaning of the zones.
  if (camera.has_fixed_size || camera.max_side != kDefaultFrameSide || camera.asks_for_mjpeg) {
    return camera.max_side;
  }
  // Three 4K frames have as many pixels as twelve in 1080p.
  const double for_memory = cameras <= 3 ? kMaxFrameSide : cameras <= 12 ? 1920 : 0;
  // A video's JPEG has well under one byte per pixel.
  const double for_hub = std::sqrt(static_cast<double>(std::max<std::int64_t>(max_image_bytes, 0)));
  return std::max(static_cast<int>(std::min(for_memory, for_hub)), camera.max_side);
}

Json public_json(const Camera& camera) {
  Json json = camera;
  json["url"] = video::redacted(camera.url);
  if (!camera.webhook.empty()) json["webhook"] = video::redacted(camera.webhook);
  json.erase("mjpeg");
  json.erase("fixed_size");
  return json;
}

std::string camera_topic(const std::string& camera, const char* what) {
  return "hyps/camera/" + camera + "/" + what;
}

}  // namespace hyps::gateway
