// What happens in a camera's scene (docs/API.md, "Camera events").
#pragma once

#include <array>

#include "common/vision/types/image_result.hpp"

namespace hyps {

// An object in one frame.
struct Sighting {
  double score = 0;
  std::optional<Box> box = {};  // In pixels. A class has none.
  ImageSize picture = {};
  FrameTimes times = {};
};

struct CameraEvent {
  enum class Kind : std::uint8_t { enter, leave, cross, update, unknown /* to this release */ };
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
};
using CameraEvents = std::vector<CameraEvent>;

inline const char* name_of(CameraEvent::Kind kind) {
  return std::array{"enter", "leave", "cross", "update", "unknown"}.at(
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
  };
  std::string view = {};  // It names the source, its rotation and the model.
  TrackId next_track = 1;
  std::vector<Object> objects = {};  // They have entered and not left.
};

}  // namespace hyps
