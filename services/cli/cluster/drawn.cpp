#include "services/cli/cluster/drawn.hpp"

#include <fmt/format.h>

#include <cmath>
#include <filesystem>
#include <set>

#include "common/base/file.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/image/payload.hpp"
#include "common/vision/image/region.hpp"
#include "common/vision/image/shrink.hpp"
#include "services/cli/cluster/outputs.hpp"
#include "services/cli/models/pictures.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/output_files.hpp"

namespace hyps::cli {

namespace {

using Kind = ImageResult::Kind;

std::vector<Point> outline_of(const Detection& found) {
  const auto& [x1, y1, x2, y2] = found.box;
  if (!found.oriented) return {{x1, y1}, {x2, y1}, {x2, y2}, {x1, y2}};
  const auto& [centre, size, radians] = *found.oriented;
  const double cos = std::cos(radians);
  const double sin = std::sin(radians);
  std::vector<Point> corners;
  for (const auto& [u, v] : {std::pair{-0.5, -0.5}, {0.5, -0.5}, {0.5, 0.5}, {-0.5, 0.5}}) {
    corners.push_back({centre.x + u * size.x * cos - v * size.y * sin,
                       centre.y + u * size.x * sin + v * size.y * cos});
  }
  return corners;
}

drawing::Mark mark_of(const Detection& found, bool has_box) {
  constexpr double kVisible = 0.5;
  drawing::Mark mark{
      .text = name_of(found), .colour = found.id, .mask = found.mask.value_or(Mask())};
  if (has_box) {
    mark.text += fmt::format(" {:.2f}", found.score);
    mark.outline = outline_of(found);
  }
  for (const auto& [at, confidence] : found.keypoints) {
    mark.keypoints.push_back(confidence.value_or(1) >= kVisible ? std::optional(at) : std::nullopt);
  }
  return mark;
}

bool has_caption(const ImageResult& result) {
  return result.is(Kind::classes) || result.is(Kind::text);
}

// A second model's class or text joins its object's label, and its boxes get marks of their own.
void add_marks(const ImageResult& result, std::vector<drawing::Mark>& marks) {
  if (has_caption(result)) return;
  for (const Detection& found : result.detections) {
    const std::size_t own = marks.size();
    marks.push_back(mark_of(found, result.is(Kind::boxes)));
    for (const auto& [model, inner] : found.then) {
      if (has_caption(inner)) marks[own].text += ", " + findings_of(inner, 1)[0].what;
      add_marks(inner, marks);
    }
  }
}

// It stays below the folder of the copies, and "a.png" and "a.jpg" remain distinct.
std::filesystem::path mirrored_path(const std::filesystem::path& picture) {
  std::filesystem::path path;
  for (const auto& part : picture.lexically_normal().relative_path())
    path /= part == ".." ? "_" : part;
  return path.extension() == ".jpg" ? path : path += ".jpg";
}

// The upright image. One that is too large to be held is reduced, and its marks with it.
Result<image::Image> canvas_for(const Blob& picture, const image::Rect& seen,
                                std::vector<drawing::Mark>& marks) {
  constexpr int kReducedSide = 4096;
  if (std::int64_t{seen.width} * seen.height <= image::kMaxPixels)
    return image::decode_upright(picture);
  const double scale = static_cast<double>(kReducedSide) / std::max(seen.width, seen.height);
  const auto reduce = [scale](Point& point) { point = {point.x * scale, point.y * scale}; };
  for (drawing::Mark& mark : marks) {
    for (Point& corner : mark.outline) reduce(corner);
    for (std::optional<Point>& keypoint : mark.keypoints) {
      if (keypoint) reduce(*keypoint);
    }
    Box& box = mark.mask.box;
    for (double* edge : {&box.x1, &box.y1, &box.x2, &box.y2}) *edge *= scale;
  }
  HYPS_TRY(std::string reduced, image::shrink(picture, kReducedSide, image::kNoLimit));
  return image::decode(Blob::of(std::move(reduced)));
}

}  // namespace

std::vector<drawing::Mark> marks_of(const ImageResult& result) {
  std::vector<drawing::Mark> marks;
  add_marks(result, marks);
  if (has_caption(result)) marks.push_back({.text = in_one_line(findings_of(result, 1))});
  return marks;
}

Result<std::string> drawn(const Blob& picture, const ImageResult& result,
                          const std::vector<drawing::Mark>& more) {
  HYPS_TRY(const image::Rect seen, image::bounds_of(picture, /*upright=*/true));
  // A model may have been given the picture as it is stored, and so its boxes.
  const bool is_as_stored = result.picture && result.picture->width != seen.width;
  auto marks = marks_of(result);
  marks.insert(marks.end(), more.begin(), more.end());
  HYPS_TRY(image::Image image,
           is_as_stored ? image::decode(picture) : canvas_for(picture, seen, marks));
  drawing::draw(image, marks);
  return image::to_jpeg(image);
}

std::vector<std::string> drawn_names(const std::vector<std::string>& pictures,
                                     const std::string& folder,
                                     const std::function<bool(const std::string&)>& is_new) {
  const auto flat_name = [&](const std::string& picture) {
    const std::string stem =
        picture == "-" ? "stdin" : std::filesystem::path(picture).stem().string();
    return std::filesystem::path(folder) / (file_names({stem})[0] + ".jpg");
  };
  std::map<std::string, int> uses;
  for (const std::string& picture : pictures) ++uses[flat_name(picture)];
  std::set<std::string> taken;
  std::vector<std::string> names;
  for (const std::string& picture : pictures) {
    std::filesystem::path name = flat_name(picture);
    const std::filesystem::path mirrored = folder / mirrored_path(picture);
    std::error_code unknown;
    if (uses[name] > 1 || (is_new && is_new(picture) && std::filesystem::exists(name, unknown)) ||
        std::filesystem::exists(mirrored, unknown))
      name = mirrored;
    const std::string stem = name.replace_extension();
    std::string unique = stem + ".jpg";
    for (int number = 2; !taken.insert(unique).second; ++number)
      unique = fmt::format("{}_{}.jpg", stem, number);
    names.push_back(std::move(unique));
  }
  return names;
}

Status check_drawn(const std::vector<std::string>& copies, const std::vector<std::string>& inputs) {
  HYPS_CHECK(check_outputs(copies, inputs));
  for (const std::string& copy : copies) HYPS_CHECK(check_derived_output(copy, is_marked_as_drawn));
  return {};
}

Status write_drawn(const Blob& picture, const ImageResult& result, const std::string& file) {
  HYPS_CHECK(check_derived_output(file, is_marked_as_drawn));
  HYPS_TRY(const std::string jpeg, drawn(image::without_base64(picture), result));
  const auto folder = std::filesystem::path(file).parent_path();
  if (!folder.empty()) HYPS_CHECK(make_folder(folder));
  return write_file(file, marked_as_drawn(jpeg));
}

}  // namespace hyps::cli
