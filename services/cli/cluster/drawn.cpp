#include "services/cli/cluster/drawn.hpp"

#include <fmt/format.h>

#include <cmath>
#include <filesystem>

#include "common/base/file.hpp"
#include "common/vision/drawing/drawing.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/image/payload.hpp"
#include "services/cli/cluster/outputs.hpp"
#include "services/cli/output/findings.hpp"

namespace hyps::cli {

namespace {

using nlohmann::json;

std::vector<drawing::Point> outline_of(const json& found) {
  if (!found.contains("radians")) {
    const auto [x1, y1, x2, y2] = found.at("box").get<std::array<double, 4>>();
    return {{x1, y1}, {x2, y1}, {x2, y2}, {x1, y2}};
  }
  const auto [x, y] = found.at("centre").get<std::array<double, 2>>();
  const auto [width, height] = found.at("size").get<std::array<double, 2>>();
  const double cos = std::cos(found.at("radians").get<double>());
  const double sin = std::sin(found.at("radians").get<double>());
  std::vector<drawing::Point> corners;
  for (const auto& [u, v] : {std::pair{-0.5, -0.5}, {0.5, -0.5}, {0.5, 0.5}, {-0.5, 0.5}}) {
    corners.push_back(
        {x + u * width * cos - v * height * sin, y + u * width * sin + v * height * cos});
  }
  return corners;
}

drawing::Mark mark_of(const json& found) {
  constexpr double kVisible = 0.5;
  drawing::Mark mark;
  mark.text = findings_of({{"detections", {found}}}, 1)[0].what;
  mark.colour = found.value("id", 0);
  if (found.contains("box")) {
    mark.text += fmt::format(" {:.2f}", found.at("score").get<double>());
    mark.outline = outline_of(found);
  }
  for (const json& point : found.value("keypoints", json::array())) {
    auto& keypoint = mark.keypoints.emplace_back();
    if (point.size() == 2 || point.at(2) >= kVisible) {
      keypoint = drawing::Point{point.at(0).get<double>(), point.at(1).get<double>()};
    }
  }
  if (const auto mask = found.find("mask"); mask != found.end()) {
    mask->at("box").get_to(mark.mask.box);
    mask->at("width").get_to(mark.mask.width);
    mask->at("height").get_to(mark.mask.height);
    mask->at("runs").get_to(mark.mask.runs);
  }
  return mark;
}

bool has_caption(const json& result) { return result.contains("top") || result.contains("text"); }

// A second model's class or text joins its object's label, and its boxes get marks of their own.
void add_marks(const json& result, std::vector<drawing::Mark>& marks) {
  for (const char* key : {"detections", "segments"}) {
    for (const json& found : result.value(key, json::array())) {
      const std::size_t own = marks.size();
      marks.push_back(mark_of(found));
      for (const json& inner : found.value("then", json::object())) {
        if (has_caption(inner)) marks[own].text += ", " + findings_of(inner, 1)[0].what;
        add_marks(inner, marks);
      }
    }
  }
}

}  // namespace

Result<std::vector<drawing::Mark>> marks_of(const json& answer) {
  std::vector<drawing::Mark> marks;
  try {
    add_marks(answer, marks);
    if (has_caption(answer)) marks.push_back({.text = in_one_line(findings_of(answer, 1))});
  } catch (const json::exception& problem) {
    return Error{ErrorKind::corrupt, std::string("the result cannot be drawn: ") + problem.what()};
  }
  return marks;
}

Result<std::string> drawn(const Blob& picture, const json& answer,
                          const std::vector<drawing::Mark>& more) {
  HYPS_TRY(image::Image image, image::decode_upright(picture));
  // A model may have been given the picture as it is stored, and so its boxes.
  const json size = answer.value("picture", json::object());
  if (size.value("width", image.width) != image.width) {
    HYPS_TRY(image, image::decode(picture));
  }
  HYPS_TRY(auto marks, marks_of(answer));
  marks.insert(marks.end(), more.begin(), more.end());
  drawing::draw(image, marks);
  return image::to_jpeg(image);
}

std::vector<std::string> drawn_names(const std::vector<std::string>& pictures,
                                     const std::string& folder) {
  std::vector<std::string> stems;
  stems.reserve(pictures.size());
  for (const std::string& picture : pictures) {
    stems.push_back(picture == "-" ? "stdin" : std::filesystem::path(picture).stem().string());
  }
  std::vector<std::string> names = file_names(stems);
  for (std::string& name : names) {
    name = (std::filesystem::path(folder) / name.append(".jpg")).string();
  }
  return names;
}

Status write_drawn(const Blob& picture, const json& answer, const std::string& file) {
  HYPS_TRY(const std::string jpeg, drawn(image::without_base64(picture), answer));
  std::error_code error;
  const auto folder = std::filesystem::path(file).parent_path();
  if (!folder.empty()) std::filesystem::create_directories(folder, error);
  if (error) {
    return Error{ErrorKind::io, "cannot create " + folder.string() + ": " + error.message()};
  }
  return write_file(file, jpeg);
}

}  // namespace hyps::cli
