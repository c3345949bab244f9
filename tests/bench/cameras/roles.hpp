// The processes that bench_cameras starts on emulated devices.
#pragma once

#include <nlohmann/json.hpp>

#include "common/base/blob.hpp"

namespace hyps::bench {

// Returns a function from an image to its result.
std::function<std::string(const Blob&)> load_detector(const std::string& file);

// The baseline: decodes, infers and postprocesses in a loop. Takes {model, photo, seconds}, and
// returns the frames per second.
nlohmann::json run_loop(const nlohmann::json& order);

// Publishes frames at a fixed rate. Takes {port, model, photo, cameras, fps, seconds, durability},
// and returns [arrival on the monotonic clock, age] in ms for each result. Fails if a result is
// wrong or out of order, or if a frame gets no outcome.
nlohmann::json run_cameras(const nlohmann::json& order);

// Does the least that a camera frame needs, without any decision: it encodes the JPEG, and
// publishes the frame to the hub and to a worker, its events, and its result three times. Takes
// {port, clip, fps, seconds}, and returns this process's CPU time in ms.
nlohmann::json run_bare_frames(const nlohmann::json& order);

}  // namespace hyps::bench
