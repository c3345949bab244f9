#include "services/gateway/cameras/windows.hpp"

#include <algorithm>
#include <cmath>

#include "common/vision/home_assistant/messages.hpp"

namespace hyps::gateway {

int large_frame_side(const Camera& camera, std::size_t cameras, std::int64_t max_image_bytes) {
  // Another size could change a device's field of view, and with it the meaning of the zones.
  if (camera.has_fixed_size || camera.max_side != kDefaultFrameSide || camera.asks_for_mjpeg) {
    return camera.max_side;
  }
  // Three 4K frames have as many pixels as twelve in 1080p.
  const double for_memory = cameras <= 3 ? kMaxFrameSide : cameras <= 12 ? 1920 : 0;
  // A video's JPEG has well under one byte per pixel.
  const double for_hub = std::sqrt(static_cast<double>(std::max<std::int64_t>(max_image_bytes, 0)));
  return std::max(static_cast<int>(std::min(for_memory, for_hub)), camera.max_side);
}

int count_windows(const Json& result) {
  const auto windows = result.find("windows");
  if (windows == result.end()) return 0;
  return windows->at("count").get<std::uint16_t>() +
         static_cast<int>(windows->value("skipped", Json()).size());
}

tracking::Box fractions_of(const Json& box, const Json& result) {
  const auto [x1, y1, x2, y2] = box.get<std::array<double, 4>>();
  const double width = std::max(result.at("picture").at("width").get<double>(), 1.0);
  const double height = std::max(result.at("picture").at("height").get<double>(), 1.0);
  return {x1 / width, y1 / height, x2 / width, y2 / height};
}

void hold_skipped(const Camera& camera, const Json& earlier, const Areas& areas, Json& result) {
  using home_assistant::label_of;
  if (!result.contains("windows")) return;
  Areas skipped;
  for (const Json& window : result["windows"].value("skipped", Json())) {
    skipped.push_back(fractions_of(window, result));
  }
  const Areas watched = watched_areas(camera);
  std::vector<std::pair<tracking::Box, Json>> fresh;
  for (const Json& found : result.at("detections")) {
    fresh.emplace_back(fractions_of(found.at("box"), result), found);
  }
  std::vector<Json> detections;
  for (const Json& old : earlier) {
    const tracking::Box box = fractions_of(old.at("box"), result);
    if (!overlaps(skipped, box) || overlaps(areas, box) || !overlaps(watched, box)) continue;
    std::erase_if(fresh, [&](const auto& one) {
      const auto& [other, found] = one;
      const bool is_nested = intersection(box, other) > std::min(box.area(), other.area()) / 2;
      return iou(box, other) > 0.5 ||
             (is_nested && label_of(found) == label_of(old) && !overlaps(areas, other));
    });
    detections.emplace_back(old)["reused"] = true;
  }
  for (auto& [box, found] : fresh) detections.push_back(std::move(found));
  std::ranges::stable_sort(detections, std::greater(), [](const Json& found) {
    return found.at("score").is_number() ? found["score"].get<double>() : 0;
  });
  result["detections"] = std::move(detections);
}

}  // namespace hyps::gateway
