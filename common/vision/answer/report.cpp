#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <nlohmann/json.hpp>
#include <numeric>

#include "common/base/digest.hpp"
#include "common/base/json_text.hpp"
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/measured.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/answer/ctc.hpp"
#include "common/vision/answer/embedding.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/answer/masks.hpp"
#include "common/vision/answer/not_finite.hpp"
#include "common/vision/types/codec.hpp"
#include "common/vision/types/portable_math.hpp"

namespace hyps::answer {
namespace {

using Json = nlohmann::json;

// The double whose shortest form is the float's shortest form: 0.97, not 0.9700000286102295. NaN
// and infinity, which JSON lacks, become null.
double json_number(float value) {
  if (!std::isfinite(value)) return std::nan("");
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

std::string output_json(const cnn::Value& output, const cnn::Tensor& tensor, bool with_values) {
  JsonText json;
  json.open('{').key("name").add(output.name).key("type").add(cnn::to_string(output.type));
  json.key("shape").raw(dump(output.shape)).key("digest").add(digest_of(tensor.data.bytes()).hex());
  if (with_values) json.key("values").raw(dump(values_json(tensor)));
  return json.close('}').take();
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

// To the digits that say something. transform() rounds the coordinates.
double rounded(double value, double steps) { return std::round(value * steps) / steps; }

constexpr double kPerScore = 10000;
constexpr double kPerComponent = 1000000;  // An embedding is rounded to six decimals.

// REQUIRES: the first of the classes has the largest of the logits.
void add_probabilities(Probability function, std::span<const float> logits,
                       std::vector<Detection>& classes) {
  if (function == Probability::none || classes.empty()) return;
  const auto logit = [&](const Detection& one) -> double {
    return logits[static_cast<std::size_t>(one.id)];
  };
  const double largest = logit(classes.front());
  double sum = 0;
  for (const float one : logits) sum += std::isfinite(one) ? portable::exp(one - largest) : 0;
  for (Detection& one : classes) {
    one.probability =
        rounded(function == Probability::softmax ? portable::exp(logit(one) - largest) / sum
                                                 : 1 / (1 + portable::exp(-logit(one))),
                kPerScore);
  }
}

void round_values(ImageResult& result) {
  transform(result, {1, 1}, {});
  result.text_score = rounded(result.text_score, kPerScore);
  for (double& value : result.embedding) value = rounded(value, kPerComponent);
  for (Detection& found : result.detections) {
    if (!result.is(ImageResult::Kind::classes)) found.score = rounded(found.score, kPerScore);
    if (found.oriented) found.oriented->radians = rounded(found.oriented->radians, kPerScore);
    for (Keypoint& point : found.keypoints) {
      if (point.confidence) point.confidence = rounded(*point.confidence, kPerScore);
    }
  }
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
    HYPS_CHECK(find_embedding(outputs, reader.pooling));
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

Result<ImageResult> postprocess(const std::vector<cnn::Value>& declared,
                                const std::vector<cnn::Tensor>& filled, const Reader& reader,
                                int top, const image::Placement& placement) {
  std::vector<cnn::Value> outputs;
  std::vector<cnn::Tensor> tensors;
  for (std::size_t i = 0; i < declared.size(); ++i) {
    tensors.push_back(cnn::without_filling(filled[i]));
    outputs.push_back({declared[i].name, declared[i].type, tensors[i].shape});
  }
  const bool told = elements_of(outputs) <= kMaxValuesTold;
  using Kind = ImageResult::Kind;
  ImageResult result;
  auto& descriptions = result.outputs.emplace();
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    descriptions.push_back(output_json(outputs[i], tensors[i], told));
  }
  if (reader.detector || reader.task == Task::semantic) {
    result.picture = {static_cast<int>(placement.width), static_cast<int>(placement.height)};
  }
  if (reader.detector) {
    result.kind = Kind::boxes;
    HYPS_TRY(result.detections, detect(*reader.detector, outputs, tensors, reader.labels, placement,
                                       &result.possibly_cut));
  } else if (reader.task == Task::semantic && !tensors.empty()) {
    result.kind = Kind::segments;
    HYPS_TRY(result.detections, segments_of(tensors[0], placement, &result.possibly_cut));
  } else if (reader.task == Task::embed) {
    result.kind = Kind::embedding;
    HYPS_TRY(const std::size_t output, find_embedding(outputs, reader.pooling));
    HYPS_TRY(result.embedding, normalise_embedding(tensors[output], reader.pooling));
  } else if (reader.task == Task::text) {
    result.kind = Kind::text;
    HYPS_CHECK(check_ctc(outputs, reader.labels));
    HYPS_TRY(const Text read, decode_ctc(tensors[0], reader.labels));
    result.text = read.text;
    result.text_score = read.score;
  } else if (reader.task != Task::tensors && classifies(outputs)) {
    result.kind = Kind::classes;
    for (const std::size_t id : best(tensors[0].f32(), top)) {
      const float score = tensors[0].f32()[id];
      // A network may mask the classes that it excludes.
      if (score == -HUGE_VALF && !result.detections.empty()) break;
      if (!std::isfinite(score)) return not_finite("the scores of the classes are");
      result.detections.push_back({static_cast<int>(id), json_number(score)});
    }
    add_probabilities(reader.probability, tensors[0].f32(), result.detections);
  }
  for (Detection& found : result.detections) {
    const auto id = static_cast<std::size_t>(found.id);
    if (id < reader.labels.size()) found.label = reader.labels[id];
  }
  round_values(result);
  return result;
}

Result<std::string> report(const std::vector<cnn::Value>& outputs,
                           const std::vector<cnn::Tensor>& tensors, const Reader& reader, int top,
                           const image::Placement& placement) {
  HYPS_TRY(const ImageResult result, postprocess(outputs, tensors, reader, top, placement));
  return to_json_text(result);
}

}  // namespace hyps::answer
