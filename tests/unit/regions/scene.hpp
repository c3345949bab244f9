// Blank images and invented results for the tests of common/vision/regions.
#pragma once

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/vision/regions/hints.hpp"
#include "common/vision/regions/regions.hpp"

namespace hyps::regions {

using image::Rect;
using nlohmann::json;

inline std::string blank_jpeg(int width, int height) {
  const std::vector<std::uint8_t> rgb(static_cast<std::size_t>(3 * width * height));
  return image::to_jpeg({width, height, rgb}).value();
}

// The windows of "2x1" span x from 0 to 200 and from 160 to 360 of its 360 x 100 pixels.
inline Progress small_scene(const std::string& grid, const Hints& hints = {}) {
  return select_windows(Blob::of(with_hints(blank_jpeg(360, 100), hints)), {grid, 64, 64}).value();
}

inline std::vector<Rect> regions_in(const Progress& progress) {
  std::vector<Rect> regions;
  while (const auto region = region_at(progress.regions, static_cast<int>(regions.size()))) {
    regions.push_back(*region);
  }
  EXPECT_EQ(progress.regions.size(), (1 + regions.size()) * kRowBytes);
  return regions;
}

inline json object(const std::vector<double>& box, double score = 0.5, int id = 0) {
  return {{"label", id == 0 ? "person" : "car"}, {"id", id}, {"score", score}, {"box", box}};
}

inline Blob detected(const std::vector<json>& objects) {
  const json result{{"outputs", {1}}, {"picture", json::object()}, {"detections", objects}};
  return Blob::of(result.dump());
}

inline json parsed(const Result<Blob>& found) {
  EXPECT_TRUE(found.ok()) << found.error().message;
  return found.ok() ? parse_json(found->text()) : json();
}

}  // namespace hyps::regions
