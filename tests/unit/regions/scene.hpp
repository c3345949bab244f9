// Blank images and invented results for the tests of common/vision/regions.
#pragma once

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/vision/regions/jpeg_hints.hpp"
#include "common/vision/regions/regions.hpp"
#include "common/vision/regions/table.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps::regions {

using image::Rect;
using nlohmann::json;

inline std::string blank_jpeg(int width, int height) {
  const std::vector<std::uint8_t> rgb(static_cast<std::size_t>(3 * width * height));
  return image::to_jpeg({width, height, rgb}).value();
}

// The windows of "2x1" span x from 0 to 200 and from 160 to 360 of its 360 x 100 pixels.
inline Progress small_scene(const std::string& grid, const Hints& hints = {}) {
  return select_windows({0, 0, 360, 100}, hints, {grid, 64, 64}).value();
}

inline std::vector<Rect> regions_in(const Progress& progress) {
  return rows_of(table_of(progress.regions)).value();
}

inline json object(const std::vector<double>& box, double score = 0.5, int id = 0) {
  return {{"label", id == 0 ? "person" : "car"}, {"id", id}, {"score", score}, {"box", box}};
}

inline ImageResult detected(const std::vector<json>& objects) {
  return read_result({{"outputs", {1}}, {"picture", json::object()}, {"detections", objects}})
      .value();
}

inline json parsed(const Result<ImageResult>& found) {
  EXPECT_TRUE(found.ok()) << found.error().message;
  return found.ok() ? parse_json(to_json_text(*found)) : json();
}

}  // namespace hyps::regions
