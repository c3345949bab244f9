// The JSON form of results, events and snapshots. It is needed only where they enter or leave a
// process.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string_view>

#include "common/base/result.hpp"
#include "common/vision/types/camera_event.hpp"

namespace hyps {

// Any input may come from a faulty peer. Errors: invalid, with the key that is wrong.
Result<ImageResult> parse_result(std::string_view text);
Result<ImageResult> read_result(const nlohmann::json& json);
Result<CameraEvents> read_events(const nlohmann::json& list);
Result<SceneSnapshot> parse_snapshot(std::string_view text);

// Bytes that are not UTF-8 are replaced.
std::string to_json_text(const ImageResult& result);
std::string to_json_text(const SecondResults& results);
std::string to_json_text(const SceneSnapshot& snapshot);
// The largest results of second models give way to their summaries until the text fits.
std::string to_json_text(CameraEvent event, std::size_t max_bytes = SIZE_MAX);

}  // namespace hyps
