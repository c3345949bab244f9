// DETR and RT-DETR with two outputs: class logits and a box for each query.
#include <algorithm>
#include <cmath>

#include "common/answer/candidates.hpp"

namespace hyps::answer {

Candidates read_queries(const Detector& detector, const Outputs& outputs) {
  const Parts parts = query_parts(outputs.values);
  const cnn::Tensor& logits = outputs.tensors[static_cast<std::size_t>(parts.scores)];
  const float* boxes = outputs.tensors[static_cast<std::size_t>(parts.boxes)].f32().data();
  const std::int64_t columns = logits.shape[2];
  std::vector<Candidate> found;
  for (std::int64_t query = 0; query < logits.shape[1]; ++query) {
    const float* row = logits.f32().data() + query * columns;
    const auto add = [&](std::int64_t id, double score) {
      if (!is_candidate(detector, score)) return;
      found.push_back(boxed(detector, outputs, static_cast<int>(id), score, boxes + 4 * query));
    };
    if (detector.layout == Detector::Layout::rtdetr) {
      for (std::int64_t id = 0; id < columns; ++id) add(id, 1 / (1 + std::exp(-double{row[id]})));
      continue;
    }
    const float* winner = std::max_element(row, row + columns - 1);  // The last is "no object".
    double sum = 0;
    for (std::int64_t id = 0; id < columns; ++id) sum += std::exp(double{row[id]} - *winner);
    add(winner - row, 1 / sum);
  }
  return found;
}

Parts query_parts(const std::vector<cnn::Value>& outputs) {
  const int boxes = output_named(outputs, "pred_boxes");
  const int logits =
      std::max(output_named(outputs, "logits"), output_named(outputs, "pred_logits"));
  if (boxes < 0 || logits < 0) return {};
  const cnn::Shape& shape = outputs[static_cast<std::size_t>(logits)].shape;
  const bool fits = shape.size() == 3 && shape[0] == 1 &&
                    outputs[static_cast<std::size_t>(boxes)].shape == cnn::Shape{1, shape[1], 4};
  return fits ? Parts{boxes, logits} : Parts{};
}

}  // namespace hyps::answer
