#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <numeric>

#include "common/base/digest.hpp"
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/measured.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/answer/ctc.hpp"
#include "common/vision/answer/embedding.hpp"
#include "common/vision/answer/labels.hpp"

namespace hyps::answer {
namespace {

using Json = nlohmann::ordered_json;

// The double whose shortest form is the float's shortest form: 0.97, not 0.9700000286102295. NaN
// and infinity, which JSON lacks, become null.
Json json_number(float value) {
  if (!std::isfinite(value)) return nullptr;
  const std::string text = fmt::format("{}", value);
  double number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

// Numbers of the `top` largest scores; equal ones in the order of their numbers, NaN last.
std::vector<std::size_t> best(std::span<const float> scores, int top) {
  std::vector<std::size_t> ids(scores.size());
  std::iota(ids.begin(), ids.end(), std::size_t{0});
  const std::size_t count = std::min(ids.size(), static_cast<std::size_t>(std::max(top, 0)));
  const auto rank = [&scores](std::size_t id) {
    return std::isnan(scores[id]) ? -HUGE_VALF : scores[id];
  };
  std::partial_sort(ids.begin(), ids.begin() + static_cast<std::ptrdiff_t>(count), ids.end(),
                    [&rank](std::size_t a, std::size_t b) {
                      return rank(a) > rank(b) || (rank(a) == rank(b) && a < b);
                    });
  ids.resize(count);
  return ids;
}

template <typename Element, typename Write>
Json list_of(std::span<const Element> elements, const Write& write) {
  Json list = Json::array();
  for (const Element element : elements) list.push_back(write(element));
  return list;
}

// All elements, in row-major order.
Json values_json(const cnn::Tensor& tensor) {
  const auto same = [](auto value) { return value; };
  switch (tensor.type) {
    case cnn::DType::f32:
      return list_of(tensor.f32(), json_number);
    case cnn::DType::i64:
      return list_of(tensor.i64(), same);
    case cnn::DType::i32:
      return list_of(tensor.values<std::int32_t>(), same);
    case cnn::DType::u8:
      return list_of(tensor.values<std::uint8_t>(), same);
    case cnn::DType::boolean:
    case cnn::DType::f16:  // No output has these two types.
    case cnn::DType::i8:
      break;
  }
  return list_of(tensor.values<std::uint8_t>(), [](std::uint8_t byte) { return byte != 0; });
}

Json output_json(const cnn::Value& output, const cnn::Tensor& tensor, bool with_values) {
  Json json{{"name", output.name},
            {"type", cnn::to_string(output.type)},
            {"shape", output.shape},
            {"digest", digest_of(tensor.data.bytes()).hex()}};
  if (with_values) json["values"] = values_json(tensor);
  return json;
}

std::int64_t elements_of(const std::vector<cnn::Value>& outputs) {
  std::int64_t elements = 0;
  for (const cnn::Value& output : outputs) {
    elements = cnn::capped_sum(elements, cnn::element_count(output.shape));
  }
  return elements;
}

// Scores of classes: N x classes, or N x classes x 1 x 1.
bool is_of_classes(const cnn::Value& output) {
  const cnn::Shape& shape = output.shape;
  const bool flat = shape.size() == 2 || (shape.size() == 4 && shape[2] == 1 && shape[3] == 1);
  return output.type == cnn::DType::f32 && flat;
}

bool classifies(const std::vector<cnn::Value>& outputs) {
  return outputs.size() == 1 && is_of_classes(outputs[0]);
}

Json top_json(const cnn::Tensor& scores, const std::vector<std::string>& labels, int top) {
  Json list = Json::array();
  for (const std::size_t id : best(scores.f32(), top)) {
    list.push_back({{"id", id},
                    {"label", id < labels.size() ? labels[id] : ""},
                    {"score", json_number(scores.f32()[id])}});
  }
  return list;
}

// To the digits that say something: scores to 1/10000, corners to a tenth of a pixel.
double rounded(double value, double steps) { return std::round(value * steps) / steps; }

constexpr double kPerPixel = 10;
constexpr double kPerScore = 10000;
constexpr double kPerComponent = 1000000;  // An embedding is rounded to six decimals.

Json pixels_json(std::initializer_list<double> values) {
  Json list = Json::array();
  for (const double value : values) list.push_back(rounded(value, kPerPixel));
  return list;
}

Json mask_json(const Mask& mask) {
  const auto& [x1, y1, x2, y2] = mask.box;
  return {{"box", pixels_json({x1, y1, x2, y2})},
          {"width", mask.width},
          {"height", mask.height},
          {"runs", mask.runs}};
}

void add_details(const Detection& detection, Json& json) {
  for (const std::vector<double>& point : detection.keypoints) {
    json["keypoints"].push_back(pixels_json({point[0], point[1]}));
    if (point.size() == 3) json["keypoints"].back().push_back(rounded(point[2], kPerScore));
  }
  if (detection.mask) json["mask"] = mask_json(*detection.mask);
  if (const auto& box = detection.oriented) {
    json["centre"] = pixels_json({box->x, box->y});
    json["size"] = pixels_json({box->width, box->height});
    json["radians"] = rounded(box->radians, kPerScore);
  }
}

Json segments_json(const std::vector<Segment>& segments, const std::vector<std::string>& labels) {
  Json list = Json::array();
  for (const Segment& segment : segments) {
    const auto id = static_cast<std::size_t>(segment.id);
    list.push_back({{"label", id < labels.size() ? labels[id] : ""},
                    {"id", id},
                    {"area", rounded(segment.area, kPerScore)},
                    {"mask", mask_json(segment.mask)}});
  }
  return list;
}

Json detections_json(const std::vector<Detection>& detections,
                     const std::vector<std::string>& labels) {
  Json list = Json::array();
  for (const Detection& one : detections) {
    const auto id = static_cast<std::size_t>(one.id);
    list.push_back({{"label", id < labels.size() ? labels[id] : ""},
                    {"id", one.id},
                    {"score", rounded(one.score, kPerScore)},
                    {"box", pixels_json({one.x1, one.y1, one.x2, one.y2})}});
    add_details(one, list.back());
  }
  return list;
}

Status check_without_detector(const Reader& reader, const std::vector<cnn::Value>& outputs) {
  const Task task = task_of(reader, outputs);
  if (task == Task::tensors) return {};
  if (task == Task::classify) {
    if (!classifies(outputs) || (reader.task && outputs[0].shape[0] != 1)) {
      return invalid("the task classify needs a single float32 output of 1 x classes");
    }
    return check_labels(reader.labels, outputs[0].shape[1]);
  }
  if (task == Task::text) return check_ctc(outputs, reader.labels);
  if (task == Task::embed) {
    HYPS_CHECK(find_embedding(outputs));
    return {};
  }
  if (has_boxes(task)) {
    return invalid(
        fmt::format("the layout of the boxes is unknown or ambiguous; set the key detector. {}",
                    kSearchAdvice));
  }
  if (outputs.empty() || !is_class_map(outputs[0])) {
    return invalid(
        "the task semantic needs a first output with two or more class scores, or an integer "
        "class, for each pixel");
  }
  const cnn::Shape& shape = outputs[0].shape;
  if (outputs[0].type != cnn::DType::f32 || std::ssize(reader.labels) == shape[3]) return {};
  return check_labels(reader.labels, shape[1]);
}

}  // namespace

Task task_of(const Reader& reader, const std::vector<cnn::Value>& outputs) {
  if (reader.detector) return reader.detector->task;
  return reader.task.value_or(classifies(outputs) ? Task::classify : Task::tensors);
}

Status check(const Reader& reader, const std::vector<cnn::Value>& outputs) {
  const std::vector<std::string>& labels = reader.labels;
  if (!reader.detector) return check_without_detector(reader, outputs);
  const auto classes = classes_of(*reader.detector, outputs);
  if (!classes) return classes.error();
  if (*classes) HYPS_CHECK(check_labels(labels, **classes));
  for (const std::string& wanted : reader.detector->classes) {
    if (ids_of({wanted}, labels).empty()) {
      return invalid(fmt::format("there is no class '{}'; see the key classes", wanted));
    }
  }
  return {};
}

Result<std::string> report(const std::vector<cnn::Value>& declared,
                           const std::vector<cnn::Tensor>& filled, const Reader& reader, int top,
                           const image::Placement& placement) {
  std::vector<cnn::Value> outputs;
  std::vector<cnn::Tensor> tensors;
  for (std::size_t i = 0; i < declared.size(); ++i) {
    tensors.push_back(cnn::without_filling(filled[i]));
    outputs.push_back({declared[i].name, declared[i].type, tensors[i].shape});
  }
  const bool told = elements_of(outputs) <= kMaxValuesTold;
  Json answer;
  answer["outputs"] = Json::array();
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    answer["outputs"].push_back(output_json(outputs[i], tensors[i], told));
  }
  if (reader.detector || reader.task == Task::semantic) {
    answer["picture"] = {{"width", static_cast<int>(placement.width)},
                         {"height", static_cast<int>(placement.height)}};
  }
  if (reader.detector) {
    HYPS_TRY(const auto detections,
             detect(*reader.detector, outputs, tensors, reader.labels, placement));
    answer["detections"] = detections_json(detections, reader.labels);
  } else if (reader.task == Task::semantic && !tensors.empty()) {
    HYPS_TRY(const auto segments, segments_of(tensors[0], placement));
    answer["segments"] = segments_json(segments, reader.labels);
  } else if (reader.task == Task::embed) {
    HYPS_TRY(const std::size_t output, find_embedding(outputs));
    HYPS_TRY(auto embedding, normalise_embedding(tensors[output]));
    for (double& value : embedding) value = rounded(value, kPerComponent);
    answer["embedding"] = embedding;
  } else if (reader.task == Task::text) {
    HYPS_CHECK(check_ctc(outputs, reader.labels));
    HYPS_TRY(const Text read, decode_ctc(tensors[0], reader.labels));
    answer["text"] = read.text;
    answer["score"] = rounded(read.score, kPerScore);
  } else if (reader.task != Task::tensors && classifies(outputs)) {
    answer["top"] = top_json(tensors[0], reader.labels, top);
  }
  // A label in a foreign encoding loses its letters, not the answer.
  return answer.dump(-1, ' ', false, Json::error_handler_t::replace);
}

}  // namespace hyps::answer
