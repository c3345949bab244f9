// Camera events as a table.
#pragma once

#include "common/vision/types/camera_event.hpp"

namespace hyps::cli {

// An event has either a `camera` and the time of its capture, or a time within a video.
std::string event_table(const CameraEvents& events);

}  // namespace hyps::cli
