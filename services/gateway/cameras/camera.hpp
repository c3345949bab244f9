// A camera's definition, and the filter that it describes. Pure functions.
#pragma once

#include <map>
#include <string>

#include "common/base/result.hpp"
#include "common/vision/tracking/regions.hpp"
#include "services/gateway/json.hpp"

namespace hyps::gateway {

inline constexpr const char* kCameraRecords = "camera/";
inline constexpr int kDefaultFrameSide = 1280;
inline constexpr int kMaxFrameSide = 4096;

struct Camera {
  std::string name;
  std::string display_name;
  std::string url;
  std::string model;
  std::string gateway;  // Empty for any.
  double fps = 5;
  int rotation = 0;
  int max_side = kDefaultFrameSide;
  tracking::Zones zones;                     // They refer to the rotated frame.
  std::map<std::string, double> thresholds;  // By label, in lower case.
  std::string revision;                      // Changes with every `hyps camera add`.
  bool motion = false;                       // Unchanged frames reuse the latest result.
  double sensitivity = 0.5;
  // A device that was added before 0.4.0 keeps its format, because another one could change the
  // field of view, and with it the meaning of the zones.
  bool asks_for_mjpeg = false;
  tracking::Lines lines = {};
  int confirm = 1;              // The frames needed to confirm an object. It is 1 before 0.4.0.
  bool has_fixed_size = false;  // `max_side` was asked for, so it holds for every model.
  bool operator==(const Camera&) const = default;
};
// The record has `motion` and `sensitivity` only if motion gating is on, and `mjpeg`, `lines`,
// `confirm` and `fixed_size` only if they differ from the above.
void to_json(Json& json, const Camera& camera);
void from_json(const Json& json, Camera& camera);

Status check(const Camera& camera);
Status add_threshold(Camera& camera, const std::string& text);  // "person=0.6"

// The definition with a redacted URL.
Json public_json(const Camera& camera);
// `what` is "state", "result" or "events".
std::string camera_topic(const std::string& camera, const char* what);

bool reaches_threshold(const Camera& camera, const Json& found);
// Removes what is below its label's threshold or outside all zones, and adds `zones` to the
// remaining detections. Throws Json::exception for a malformed result.
Json filtered(const Camera& camera, Json result);

}  // namespace hyps::gateway
