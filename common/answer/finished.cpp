// Boxes and scores side by side: SSD and its kin, and models that end in a suppression of their
// own.
#include <algorithm>
#include <cmath>
#include <span>

#include "common/answer/candidates.hpp"
#include "common/base/text.hpp"

namespace hyps::answer {
namespace {

bool has_word(const std::string& name, std::initializer_list<const char*> words) {
  const std::string lower = lower_case(name);
  return std::any_of(words.begin(), words.end(),
                     [&](const char* word) { return lower.find(word) != std::string::npos; });
}

// A class's number, if it is one.
int id_of(double value) { return value >= 0 && value <= kMaxClassId ? static_cast<int>(value) : 0; }

// Where a row has what.
struct Columns {
  std::int64_t box = 0;
  std::int64_t score = 4;
  std::int64_t id = 5;
};

// Rows of seven begin with the number of the picture. Some models name their output after them.
Columns columns_of(const Detector& detector, const cnn::Value& output) {
  Columns stated;
  std::int64_t next = 0;
  for (const std::string& name : detector.columns) {
    if (name == "box") stated.box = next;
    if (name == "score") stated.score = next;
    if (name == "class") stated.id = next;
    next += name == "box" ? 4 : 1;
  }
  if (next > 0 || output.shape.back() == 6 || detector.task != Task::detect) return stated;
  if (has_word(output.name, {"classid_score_x1y1x2y2"})) return {3, 2, 1};
  return {1, 6, 5};
}

// Offsets to priors scatter around zero, so many of them would be boxes of negative size.
bool are_offsets(const Detector& detector, const Outputs& outputs, const float* boxes,
                 std::int64_t count) {
  std::int64_t inverted = 0;
  for (std::int64_t i = 0; i < count; ++i) {
    const Candidate box = boxed(detector, outputs, 0, 0, boxes + i * 4);
    if (box.x2 < box.x1 || box.y2 < box.y1) ++inverted;
  }
  return inverted > count / 4;
}

}  // namespace

double value_at(const cnn::Tensor& tensor, std::int64_t i) {
  const auto at = static_cast<std::size_t>(i);
  switch (tensor.type) {
    case cnn::DType::f32:
      return tensor.f32()[at];
    case cnn::DType::i64:
      return static_cast<double>(tensor.i64()[at]);
    case cnn::DType::i32:
      return tensor.values<std::int32_t>()[at];
    case cnn::DType::u8:
    case cnn::DType::boolean:
    case cnn::DType::f16:  // No output has these two types.
    case cnn::DType::i8:
      break;
  }
  return tensor.values<std::uint8_t>()[at];
}

Parts parts_of(const std::vector<cnn::Value>& outputs) {
  Parts parts;
  for (int i = 0; i < static_cast<int>(outputs.size()); ++i) {
    const cnn::Value& value = outputs[static_cast<std::size_t>(i)];
    const bool has_four = value.shape.size() >= 2 && value.shape.back() == 4;
    if (has_word(value.name, {"score", "conf", "prob"})) {
      parts.scores = i;
    } else if (has_word(value.name, {"class", "label"}) && !has_word(value.name, {"box"})) {
      parts.classes = i;
    } else if (has_four && parts.boxes < 0) {
      parts.boxes = i;
    }
  }
  // Two outputs without telling names: what are no boxes are scores.
  if (outputs.size() == 2 && parts.boxes >= 0 && parts.scores < 0) parts.scores = 1 - parts.boxes;
  return parts;
}

Candidate boxed(const Detector& detector, const Outputs& outputs, int id, double score,
                const float* four) {
  const double x = detector.fractions ? outputs.width : 1;
  const double y = detector.fractions ? outputs.height : 1;
  switch (detector.box) {
    case Detector::Box::centre:
      return around(id, score, four[0] * x, four[1] * y, four[2] * x, four[3] * y);
    case Detector::Box::rows_first:
      return {id, score, four[1] * x, four[0] * y, four[3] * x, four[2] * y};
    case Detector::Box::corners:
      break;
  }
  return {id, score, four[0] * x, four[1] * y, four[2] * x, four[3] * y};
}

Candidates read_ssd(const Detector& detector, const Outputs& outputs) {
  const Parts parts = parts_of(outputs.values);
  const cnn::Tensor& scores = outputs.tensors[static_cast<std::size_t>(parts.scores)];
  const float* boxes = outputs.tensors[static_cast<std::size_t>(parts.boxes)].f32().data();
  const std::int64_t classes = scores.shape.back();
  const std::int64_t count = classes == 0 ? 0 : cnn::element_count(scores.shape) / classes;
  if (detector.validates && are_offsets(detector, outputs, boxes, count)) {
    return invalid(
        "many boxes have a negative size, so they are probably offsets to priors; export the model "
        "with its box decoding, or set 'box' or 'detector: none' in its YAML file");
  }
  std::vector<Candidate> found;
  for (std::int64_t i = 0; i < count; ++i) {
    const float* row = scores.f32().data() + i * classes;
    // Class 0 is the background.
    const float* best = std::max_element(row + 1, row + classes);
    if (!is_candidate(detector, *best)) continue;
    found.push_back(boxed(detector, outputs, static_cast<int>(best - row), *best, boxes + i * 4));
  }
  return found;
}

Candidates read_finished(const Detector& detector, const Outputs& outputs) {
  std::vector<Candidate> found;
  if (outputs.values.size() == 1 || detector.task == Task::segment) {
    const cnn::Shape& shape = outputs.values[0].shape;
    const std::int64_t columns = shape.back();
    const Columns at = columns_of(detector, outputs.values[0]);
    const std::int64_t extra = extra_columns(detector, outputs.values);
    const float* values = outputs.tensors[0].f32().data();
    for (std::int64_t i = 0; i < cnn::element_count(shape) / columns; ++i) {
      const float* row = values + i * columns;
      const double score = row[at.score];
      if (detector.validates && std::abs(row[at.id] - std::round(row[at.id])) > kScoreSlack) {
        return invalid(
            "the class column holds a fraction, so the columns are probably in another order; set "
            "it in the model's YAML file, as in 'columns: [batch, box, score, class]'");
      }
      if (!(score >= detector.score)) continue;
      found.push_back(boxed(detector, outputs, id_of(row[at.id]), score, row + at.box));
      found.back().extra.assign(row + columns - extra, row + columns);
    }
    return found;
  }
  const Parts parts = parts_of(outputs.values);
  const cnn::Tensor& scores = outputs.tensors[static_cast<std::size_t>(parts.scores)];
  const float* boxes = outputs.tensors[static_cast<std::size_t>(parts.boxes)].f32().data();
  for (std::int64_t i = 0; i < cnn::element_count(scores.shape); ++i) {
    const double score = value_at(scores, i);
    if (!(score >= detector.score)) continue;
    const int id =
        parts.classes < 0
            ? 0
            : id_of(value_at(outputs.tensors[static_cast<std::size_t>(parts.classes)], i));
    found.push_back(boxed(detector, outputs, id, score, boxes + i * 4));
  }
  return found;
}

}  // namespace hyps::answer
