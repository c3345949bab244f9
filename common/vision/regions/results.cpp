#include "common/vision/regions/results.hpp"

#include <cmath>

#include "common/vision/answer/detector.hpp"

namespace hyps::regions {
namespace {

// Copying and writing JSON recurse, and an ordered object finds its keys by linear search.
bool has_bounded_shape(std::string_view text) {
  constexpr std::size_t kMaxDepth = 128;
  constexpr int kMaxKeys = 256;
  std::vector<int> keys{0};  // For each open bracket.
  bool in_string = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '"') in_string = !in_string;
    if (c == '\\') ++i;
    if (in_string) continue;
    if (c == '[' || c == '{') keys.push_back(0);
    if (c == ']' || c == '}') keys.pop_back();
    if (keys.empty() || keys.size() > kMaxDepth) return false;
    if (c == ':' && ++keys.back() > kMaxKeys) return false;
  }
  return true;
}

// Moves the point at `first`, and rounds it to a tenth of a pixel as answer::report does.
void move_point(Json& values, std::size_t first, const image::Rect& region) {
  const auto shift = [](Json& value, int offset) {
    value = std::round((value.get<double>() + offset) * 10) / 10;
  };
  shift(values.at(first), region.x);
  shift(values.at(first + 1), region.y);
}

void move_box(Json& owner, const image::Rect& region) {
  move_point(owner.at("box"), 0, region);
  move_point(owner.at("box"), 2, region);
}

Status move_detection(Json& detection, const image::Rect& region) {
  const Box box = box_from(detection.at("box"));
  if (box.x1 < 0 || box.y1 < 0 || box.x1 > box.x2 || box.y1 > box.y2 || box.x2 > region.width ||
      box.y2 > region.height) {
    return malformed("a box is not inside its region");
  }
  if (!detection.at("score").is_number() || !detection.at("id").is_number_integer() ||
      !detection.at("label").is_string()) {
    return malformed("a detection has no valid score, id or label");
  }
  move_box(detection, region);
  if (detection.contains("mask")) move_box(detection["mask"], region);
  if (detection.contains("centre")) move_point(detection["centre"], 0, region);
  if (detection.contains("keypoints")) {
    for (Json& point : list_in(detection, "keypoints")) move_point(point, 0, region);
  }
  return {};
}

}  // namespace

Result<Json> parse_result(const Blob& text) {
  if (!has_bounded_shape(text.text())) return malformed("it has too many levels or keys");
  Json result = Json::parse(text.text(), nullptr, false);
  if (!result.is_object()) return malformed("it is not a JSON object");
  return result;
}

Result<std::vector<Json*>> detections_in(Json& result) {
  Json::array_t& list = list_in(result, "detections");
  if (std::ssize(list) > answer::kMaxDetections) return malformed("it has too many detections");
  std::vector<Json*> detections;
  for (Json& detection : list) detections.push_back(&detection);
  return detections;
}

Result<Json> result_on_image(const Blob& text, const image::Rect& region) {
  HYPS_TRY(Json result, parse_result(text));
  if (result.contains("detections")) {
    HYPS_TRY(const auto detections, detections_in(result));
    for (Json* detection : detections) HYPS_CHECK(move_detection(*detection, region));
  }
  if (result.contains("segments")) {
    for (Json& segment : list_in(result, "segments")) move_box(segment.at("mask"), region);
  }
  return result;
}

}  // namespace hyps::regions
