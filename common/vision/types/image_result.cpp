#include "common/vision/types/image_result.hpp"

#include "common/base/text.hpp"

namespace hyps {
namespace {

using Kind = ImageResult::Kind;

ImageResult first_of(const ImageResult& result, std::size_t boxes, int depth) {
  ImageResult first;
  if (!result.is(Kind::text) && !result.is(Kind::classes) && !result.is(Kind::boxes)) return first;
  first.kind = result.kind;
  first.possibly_cut = result.possibly_cut;
  first.text = result.text;
  first.text_score = result.text_score;
  for (const Detection& whole : result.detections) {
    if (first.detections.size() == (result.is(Kind::boxes) ? boxes : 1)) break;
    Detection& found = first.detections.emplace_back(whole);
    found.mask.reset();
    found.keypoints.clear();
    if (depth == 0) found.then.clear();
    for (auto& [model, second] : found.then) second = first_of(second, 1, depth - 1);
  }
  return first;
}

std::string joined(const std::vector<std::string>& parts, char separator) {
  std::string text;
  for (const std::string& part : parts) {
    if (!text.empty() && !part.empty()) text += separator;
    text += part;
  }
  return text;
}

std::string words_of(const Detection& found) {
  std::vector<std::string> parts;
  for (const auto& [model, second] : found.then) parts.push_back(summary_of(second));
  const std::string words = joined(parts, ' ');
  return words.empty() ? found.name() : words;
}

}  // namespace

void transform(ImageResult& result, Point scale, Point shift) {
  const auto map = [&](double& x, double& y, Point offset) {
    x = std::round((x * scale.x + offset.x) * 10) / 10;
    y = std::round((y * scale.y + offset.y) * 10) / 10;
  };
  const auto map_box = [&](Box& box) {
    map(box.x1, box.y1, shift);
    map(box.x2, box.y2, shift);
  };
  for (Detection& found : result.detections) {
    map_box(found.box);
    if (found.mask) map_box(found.mask->box);
    for (Keypoint& point : found.keypoints) map(point.at.x, point.at.y, shift);
    if (auto& box = found.oriented) {
      map(box->centre.x, box->centre.y, shift);
      map(box->size.x, box->size.y, {});
    }
    for (auto& [model, second] : found.then) transform(second, scale, shift);
  }
}

ImageResult brief(const ImageResult& result, int depth) { return first_of(result, 3, depth); }

std::string summary_of(const ImageResult& result) {
  if (result.summary) return *result.summary;
  if (result.detections.empty() || result.is(Kind::segments)) return result.text;
  if (result.is(Kind::classes)) return words_of(result.detections[0]);
  std::vector<std::string> parts(result.detections.size());
  std::ranges::transform(result.detections, parts.begin(), words_of);
  std::ranges::sort(parts);  // The order of their scores varies between frames.
  return joined(parts, '+');
}

std::set<std::string> names_in(const std::string& text) {
  std::set<std::string> names;
  for (const std::string& part : split(text, ',')) {
    const std::size_t first = part.find_first_not_of(" \t");
    if (first == std::string::npos) continue;
    names.insert(part.substr(first, part.find_last_not_of(" \t") + 1 - first));
  }
  return names;
}

}  // namespace hyps
