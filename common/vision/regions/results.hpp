// Reads and changes JSON results. A faulty worker may have written them, so whatever takes a Json
// throws if it has the wrong form, and must be called within checked().
#pragma once

#include <nlohmann/json.hpp>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/vision/regions/boxes.hpp"

namespace hyps::regions {

using Json = nlohmann::ordered_json;

inline Error malformed(const std::string& why) {
  return invalid("the result of a window or crop is malformed: " + why);
}

template <typename Step>
auto checked(const Step& step) -> decltype(step()) {
  try {
    return step();
  } catch (const Json::exception& error) {
    // The exception's text may quote bytes that are not UTF-8.
    return malformed("JSON error " + std::to_string(error.id));
  }
}

Result<Json> parse_result(const Blob& text);
inline Blob to_blob(const Json& result) { return Blob::of(result.dump()); }

inline Json::array_t& list_in(Json& object, const char* key) {
  return object.at(key).get_ref<Json::array_t&>();
}

// Errors: invalid, if there are more than a detector can report.
Result<std::vector<Json*>> detections_in(Json& result);

inline Box box_from(const Json& corners) {
  return {corners.at(0), corners.at(1), corners.at(2), corners.at(3)};
}
inline Json to_json(const Box& box) { return {box.x1, box.y1, box.x2, box.y2}; }

// Parses a region's result, and moves it to the image's coordinates. Errors: invalid, also if a
// box is not inside the region.
Result<Json> result_on_image(const Blob& text, const image::Rect& region);

}  // namespace hyps::regions
