// NonMaxSuppression: of boxes that overlap the best, by class: rows of picture, class and box. As
// many as there are: the output is as long as data says. Since opset 10.
#include <algorithm>
#include <cmath>
#include <limits>
#include <numeric>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

namespace {

// The setting at an input of one element, or what it is where there is none.
template <typename Number>
Result<Number> setting(const NodeContext& context, std::size_t input, const char* what,
                       Number otherwise) {
  if (!context.has_input(input)) return otherwise;
  if constexpr (std::is_same_v<Number, float>) {
    HYPS_TRY(const auto list, constant_floats(context, input, what));
    if (list.size() == 1) return list[0];
  } else {
    HYPS_TRY(const auto list, constant_integers(context, input, what));
    if (list.size() == 1) return list[0];
  }
  return context.error(std::string(what) + " must be a single number");
}

struct Settings {
  std::int64_t most = 0;  // boxes of a class
  float overlap = 0;
  float score = 0;
  bool is_centre = false;
};

Result<Settings> settings_of(const NodeContext& context) {
  Settings settings;
  HYPS_TRY(settings.most, setting(context, 2, "max_output_boxes_per_class", std::int64_t{0}));
  HYPS_TRY(settings.overlap, setting(context, 3, "iou_threshold", 0.0F));
  HYPS_TRY(settings.score,
           setting(context, 4, "score_threshold", -std::numeric_limits<float>::infinity()));
  settings.is_centre = context.integer("center_point_box", 0) != 0;
  settings.most = std::clamp<std::int64_t>(settings.most, 0, context.shape(0)[1]);
  return settings;
}

Values infer_most(const NodeContext& context) {
  if (context.inputs[0].type != DType::f32 || context.inputs[1].type != DType::f32) {
    return context.unsupported("boxes and scores must be float32");
  }
  HYPS_CHECK(check_rank(context, 0, 3, 3));
  HYPS_CHECK(check_rank(context, 1, 3, 3));
  const Shape& scores = context.shape(1);
  HYPS_CHECK(check_shape(context, 0, "the tensor of boxes", {scores[0], scores[2], 4}));
  HYPS_TRY(const Settings settings, settings_of(context));
  return one_output(context, DType::i64,
                    {capped_product({scores[0], scores[1], settings.most}), 3});
}

struct Span {
  double low = 0;
  double high = 0;

  [[nodiscard]] double length() const { return high - low; }
  [[nodiscard]] double shared(const Span& other) const {
    return std::max(0.0, std::min(high, other.high) - std::max(low, other.low));
  }
};

// Any two opposite corners, or centre and size.
struct Box {
  Span first;
  Span second;

  Box(const float* four, bool is_centre)
      : first(span(four[0], four[2], is_centre)), second(span(four[1], four[3], is_centre)) {}

  static Span span(double a, double b, bool is_centre) {
    if (is_centre) return {a - b / 2, a + b / 2};
    return {std::min(a, b), std::max(a, b)};
  }
  [[nodiscard]] double area() const { return first.length() * second.length(); }
  // Rounded like the threshold it is compared with.
  [[nodiscard]] float overlap(const Box& other) const {
    const double shared = first.shared(other.first) * second.shared(other.second);
    if (!(shared > 0)) return 0;
    return static_cast<float>(shared / (area() + other.area() - shared));
  }
};

// Numbers of those that stay, best first; of equal ones the first.
std::vector<std::int64_t> best_of(const float* boxes, std::span<const float> scores,
                                  const Settings& settings) {
  std::vector<std::int64_t> order;
  for (std::size_t i = 0; i < scores.size(); ++i) {
    if (scores[i] > settings.score) order.push_back(static_cast<std::int64_t>(i));
  }
  std::stable_sort(order.begin(), order.end(), [&](std::int64_t a, std::int64_t b) {
    return scores[static_cast<std::size_t>(a)] > scores[static_cast<std::size_t>(b)];
  });
  std::vector<std::int64_t> best;
  std::vector<Box> kept;
  for (const std::int64_t number : order) {
    if (std::ssize(best) == settings.most) break;
    const Box box(boxes + 4 * number, settings.is_centre);
    const auto overlaps = [&](const Box& other) { return box.overlap(other) > settings.overlap; };
    if (std::any_of(kept.begin(), kept.end(), overlaps)) continue;
    best.push_back(number);
    kept.push_back(box);
  }
  return best;
}

std::vector<Tensor> suppress(const NodeContext& context, const Operands& inputs) {
  const Settings settings = settings_of(context).value();
  const Shape& shape = context.shape(1);
  const auto boxes = static_cast<std::size_t>(shape[2]);
  std::vector<std::int64_t> rows;
  for (std::int64_t picture = 0; picture < shape[0]; ++picture) {
    for (std::int64_t id = 0; id < shape[1]; ++id) {
      const auto run = static_cast<std::size_t>(picture * shape[1] + id);
      const auto best = best_of(inputs[0]->f32().data() + 4 * picture * shape[2],
                                inputs[1]->f32().subspan(run * boxes, boxes), settings);
      for (const std::int64_t box : best) rows.insert(rows.end(), {picture, id, box});
    }
  }
  const std::int64_t count = std::ssize(rows) / 3;
  return {Tensor::integers({count, 3}, std::move(rows))};
}

}  // namespace

Operator non_max_suppression() {
  return {
      .type = "NonMaxSuppression",
      .opset_min = 10,
      .forms = {{.inputs = {2, 5}, .attributes = {{"center_point_box", AttributeKind::integer}}}},
      .measured_axis = 0,
      .outputs = infer_most,
      .flops = [](const NodeContext& context) { return element_count(context.shape(1)); },
      .reference = suppress};
}

}  // namespace hyps::cnn::ops
