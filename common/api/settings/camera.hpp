// A camera's definition, and the table of its settings.
#pragma once

#include "common/api/settings/setting.hpp"

namespace hyps {

inline constexpr const char* kCameraRecords = "camera/";
inline constexpr int kDefaultFrameSide = 1280;
inline constexpr int kMaxFrameSide = 4096;

// What a camera's webhook is told, and how.
struct Notifications {
  std::string format = "plain";
  std::string picture = "none";
  bool once = false;
  std::set<std::string> labels = {};
  std::set<std::string> zones = {};  // And lines, in lower case.
  double pause_s = 0;
  bool outages = false;
  bool is_muted = false;
  bool operator==(const Notifications&) const = default;
};

// Its rules refer to the rotated frame.
struct Camera : tracking::Rules {
  std::string name;
  std::string display_name;
  std::string url;
  std::string model;
  std::string gateway;  // Empty for any.
  double fps = 5;
  int rotation = 0;
  int max_side = kDefaultFrameSide;
  std::string revision;  // Changes with every `hyps camera add`.
  bool motion = false;   // Unchanged frames reuse the latest result.
  double sensitivity = 0.5;
  // A device that was added before 0.4.0 keeps its format, because another one could change the
  // field of view, and with it the meaning of the zones.
  bool asks_for_mjpeg = false;
  bool has_fixed_size = false;  // `max_side` was asked for, so it holds for every model.
  bool is_enabled = true;
  std::string certificate = {};  // Its pin. While there is none, the gateway stores the first.
  std::string webhook = {};
  Notifications notifications = {};
  bool operator==(const Camera&) const = default;
};
// What `hyps camera add` makes of only a name.
Camera new_camera(const std::string& name);
// A relative path of a video file begins in the working directory.
SettingTable settings_of(Camera& camera);
std::set<std::string> differences(Camera a, Camera b);
// Errors name the option.
Status change(Camera& camera, const SettingTexts& texts);
// The same for a camera without zones, lines and masks, each of which may be named only once.
Status fill(Camera& camera, const SettingTexts& texts);

// Gives a new definition without a pin that of the old one, if both name the same server.
void keep_certificate(const Camera& before, Camera& camera);

// The record omits the later releases' keys while they have the values above. This has them all.
Json full_json(Camera camera);
void to_json(Json& json, const Camera& camera);
void from_json(const Json& json, Camera& camera);

Status check(const Camera& camera);
Status check_webhook(const std::string& url);
Texts webhook_formats();

// The longest side of its frames, if its gateway reads `cameras` with windows or second models.
int large_frame_side(const Camera& camera, std::size_t cameras, std::int64_t max_image_bytes);

// The definition with redacted URLs, for the camera's state.
Json public_json(const Camera& camera);
// `what` is "state", "result" or "events".
std::string camera_topic(const std::string& camera, const char* what);

}  // namespace hyps
