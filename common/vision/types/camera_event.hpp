// What happens in a camera's scene (docs/API.md, "Camera events").
#pragma once

#include <array>

#include "common/base/blob.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps {

// An object in one frame.
struct Sighting {
  double score = 0;
  std::optional<Box> box = {};  // In pixels. A class has none.
  ImageSize picture = {};
  FrameTimes times = {};
};

// What a larger model has made of an object.
struct Recheck {
  enum class Verdict : std::uint8_t { unchecked, confirmed, corrected, rejected };
  std::string model = {};
  Verdict verdict = Verdict::unchecked;
  std::optional<double> score = {};
  std::string detected = {};  // The camera's own label, if it was corrected.
  std::string reason = {};
};

inline const char* name_of(Recheck::Verdict verdict) {
  return std::array{"unchecked", "confirmed", "corrected", "rejected"}.at(
      static_cast<std::size_t>(verdict));
}

struct CameraEvent {
  // The last one stands for those that this release does not know.
  enum class Kind : std::uint8_t { enter, leave, cross, update, reject, unknown };
  Kind kind = Kind::unknown;
  std::string id = {};
  TrackId track = 0;
  std::string label = {};
  Sighting sighting = {};
  std::optional<std::string> zone = {};
  std::string line = {};
  std::string direction = {};
  SecondResults then = {};
  std::string camera = {};
  std::string video = {};
  bool has_picture = false;  // In the hub's history.
  std::optional<Recheck> recheck = {};
  std::vector<Point> path = {};  // A `leave` has the object's path, in pixels.
  Blob jpeg = {};  // The frame of its sighting, if that is still known. It is not in the JSON.
};
using CameraEvents = std::vector<CameraEvent>;

inline const char* name_of(CameraEvent::Kind kind) {
  return std::array{"enter", "leave", "cross", "update", "reject", "unknown"}.at(
      static_cast<std::size_t>(kind));
}

// What a camera's next reader needs in order not to announce its objects again.
struct SceneSnapshot {
  struct Object {
    TrackId track = 0;
    std::string label = {};
    Sighting latest = {};
    bool is_stationary = false;
    std::vector<std::optional<std::string>> zones = {};  // An empty one is the whole image.
    std::optional<Recheck> recheck = {};
  };
  std::string view = {};  // It names the source, its rotation and the model.
  TrackId next_track = 1;
  std::vector<Object> objects = {};  // They have entered and not left.
  CameraEvents held = {};            // They wait for a recheck, so the next reader publishes them.
  std::map<std::string, std::uint64_t> crossings = {};  // So far, by line.
};

}  // namespace hyps
