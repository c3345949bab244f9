// Guesses a detector's family from the shapes and names of its outputs.
#include <algorithm>

#include "common/vision/answer/candidates.hpp"
#include "common/vision/answer/families.hpp"

namespace hyps::answer {
namespace {

using Values = std::vector<cnn::Value>;

constexpr std::int64_t kV2VocChannels = 125;
constexpr std::int64_t kV2CocoChannels = 425;
constexpr std::int64_t kV3CocoChannels = 255;

struct Sides {
  std::int64_t width = 0;
  std::int64_t height = 0;

  [[nodiscard]] std::int64_t cells(int stride) const {
    return (width / stride) * (height / stride);
  }
};

std::optional<Family> family_of_rows(const Sides& input, const cnn::Value& output) {
  const cnn::Shape& shape = output.shape;
  // What follows a suppression.
  if (output.measured && shape.size() >= 2 && (shape.back() == 6 || shape.back() == 7)) {
    return Family::finished;
  }
  if (output.type != cnn::DType::f32 || shape.size() != 3 || shape[0] != 1) return std::nullopt;
  const std::int64_t cells = input.cells(8) + input.cells(16) + input.cells(32);
  if (cells == 0) return std::nullopt;
  // P2 and P6 heads add a grid of stride 4 or 64.
  const std::int64_t added = shape[2] - cells;
  const bool is_on_grids = added == 0 || added == input.cells(4) || added == input.cells(64);
  if (is_on_grids && shape[1] > 4 && shape[1] < cells) return Family::yolov8;
  if (shape[1] == cells && shape[2] > 5 && shape[2] < cells) return Family::yolox;
  if (shape[1] == 3 * cells && shape[2] > 5) return Family::yolov5;
  const bool finished = shape[2] == 6 && (shape[1] == 100 || shape[1] == 300);
  return finished ? std::optional(Family::finished) : std::nullopt;
}

bool are_grids(const Sides& input, const Values& outputs, std::int64_t channels) {
  return std::all_of(outputs.begin(), outputs.end(), [&](const cnn::Value& output) {
    const cnn::Shape& shape = output.shape;
    const bool has_channels = (shape.size() == 4 && shape[1] == channels) ||
                              (shape.size() == 5 && shape[1] == 3 && channels == kV3CocoChannels);
    return output.type == cnn::DType::f32 && has_channels && shape[2] > 0 &&
           input.height % shape[2] == 0 && input.height / shape[2] >= 8;
  });
}

std::optional<Family> family_of_several(const Sides& input, const Values& outputs) {
  if (outputs.size() <= 3 && are_grids(input, outputs, kV3CocoChannels)) {
    // Darknet has the coarsest grid first.
    return outputs[0].shape[2] < outputs[1].shape[2] ? Family::yolov3 : Family::yolov5_grids;
  }
  if (!select_yunet(outputs).empty()) return Family::yunet;
  if (const Selection queries = select_queries(outputs); !queries.empty()) {
    if (outputs[queries[0][0]].shape[1] == kUsualQueries) return Family::rtdetr;
  } else if (!select_rfdetr(outputs).empty()) {
    return Family::rfdetr;
  }
  const Selection levels = select_nanodet(outputs);
  if (levels.size() >= 3 && outputs[levels[0][1]].shape[1] == input.cells(8) &&
      outputs[levels[0][1]].shape[2] > 4) {
    return Family::nanodet;
  }
  const auto is_named = [&outputs](const char* name) {
    return std::any_of(outputs.begin(), outputs.end(), [name](const cnn::Value& value) {
      return value.name == name || value.name == std::string(name) + ":0";
    });
  };
  const bool finished =
      (is_named("detection_boxes") && is_named("detection_scores")) ||
      (is_named("boxes") && is_named("scores") && (is_named("labels") || is_named("classes")));
  if (finished) return Family::finished;
  const bool ssd = outputs.size() == 2 && is_named("boxes") && is_named("scores");
  return ssd ? std::optional(Family::ssd) : std::nullopt;
}

std::optional<Family> family_of_one(const Sides& input, const Values& outputs) {
  if (const auto family = family_of_rows(input, outputs[0])) return family;
  const bool v2 =
      are_grids(input, outputs, kV2VocChannels) || are_grids(input, outputs, kV2CocoChannels);
  return v2 ? std::optional(Family::yolov2) : std::nullopt;
}

}  // namespace

std::optional<Detector> recognise(const Values& inputs, const Values& outputs) {
  if (inputs.size() != 1 || inputs[0].shape.size() != 4 || outputs.empty()) return std::nullopt;
  const cnn::Shape& shape = inputs[0].shape;
  const Sides input =
      shape[1] != 3 && shape[3] == 3 ? Sides{shape[2], shape[1]} : Sides{shape[3], shape[2]};
  // Some exports add the three raw grids after the decoded rows.
  const auto is_map = [](const cnn::Value& output) { return output.shape.size() >= 4; };
  const bool adds_grids = outputs.size() == 4 && !is_map(outputs[0]) &&
                          std::all_of(outputs.begin() + 1, outputs.end(), is_map);
  const auto family = adds_grids            ? family_of_rows(input, outputs[0])
                      : outputs.size() == 1 ? family_of_one(input, outputs)
                                            : family_of_several(input, outputs);
  if (!family) return std::nullopt;
  Detector detector = usual_detector(*family, outputs);
  if (adds_grids) detector.layout.outputs = {{outputs[0].name}};
  if (family == Family::finished && name_contains(outputs[0], {"flat_predictions"})) {  // YOLO-NAS.
    detector.layout.columns = {Column::batch, Column::box, Column::score, Column::class_id};
  }
  if (!classes_of(detector, outputs).ok()) return std::nullopt;
  return detector;
}

}  // namespace hyps::answer
