#include "common/model/cnn/ops/support/recurrent.hpp"

#include <algorithm>
#include <functional>
#include <numeric>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

namespace {

using Step = RecurrentStep;

struct Recurrence {
  // REQUIRES: X and R have rank 3.
  explicit Recurrence(const NodeContext& context)
      : direction(context.text("direction", "forward")),
        batch_first(context.integer("layout", 0) != 0),
        directions(direction == "bidirectional" ? 2 : 1),
        steps(context.shape(Step::kX)[batch_first ? 1 : 0]),
        batch(context.shape(Step::kX)[batch_first ? 0 : 1]),
        features(context.shape(Step::kX)[2]),
        units(context.shape(Step::kR)[2]),
        clip(context.real("clip", HUGE_VALF)) {}

  [[nodiscard]] Shape state_shape() const {
    return batch_first ? Shape{batch, directions, units} : Shape{directions, batch, units};
  }
  [[nodiscard]] Shape output_shape() const {
    return batch_first ? Shape{batch, steps, directions, units}
                       : Shape{steps, directions, batch, units};
  }

  std::string direction;
  bool batch_first;
  std::int64_t directions, steps, batch, features, units;
  double clip;
};

Status check_recurrence(const NodeContext& context, const Recurrence& layer) {
  if (layer.directions == 1 && layer.direction != "forward" && layer.direction != "reverse") {
    return context.error("direction must be forward, reverse or bidirectional");
  }
  if (context.integer("hidden_size", layer.units) != layer.units) {
    return context.error("hidden_size does not match the shape of R");
  }
  if (!(layer.clip > 0)) return context.error("clip must be positive");
  if (context.integer("input_forget", 0) == 0) return {};
  return context.unsupported("input_forget is not supported; export the model without it");
}

Values infer_recurrent(const RecurrentCell& kind, const NodeContext& context) {
  HYPS_CHECK(check_map(context));
  HYPS_CHECK(check_rank(context, Step::kX, 3, 3));
  HYPS_CHECK(check_rank(context, Step::kR, 3, 3));
  const Recurrence layer(context);
  HYPS_CHECK(check_recurrence(context, layer));
  const std::int64_t rows = kind.gates * layer.units;
  const std::vector<Value> expected{{"W", DType::f32, {layer.directions, rows, layer.features}},
                                    {"R", DType::f32, {layer.directions, rows, layer.units}},
                                    {"B", DType::f32, {layer.directions, 2 * rows}},
                                    {"sequence_lens", DType::i32, {layer.batch}},
                                    {"initial_h", DType::f32, layer.state_shape()},
                                    {"initial_c", DType::f32, layer.state_shape()},
                                    {"P", DType::f32, {layer.directions, 3 * layer.units}}};
  for (std::size_t i = Step::kW; i <= Step::kPeepholes; ++i) {
    if (!context.has_input(i)) continue;
    const Value& input = expected[i - Step::kW];
    HYPS_CHECK(check_shape(context, i, input.name.c_str(), input.shape));
    if (context.inputs[i].type != input.type) {
      return context.error(input.name + " must be " + to_string(input.type));
    }
  }
  if (context.has_input(Step::kLengths)) {
    HYPS_TRY(const auto lengths, constant_integers(context, Step::kLengths, "sequence_lens"));
    if (std::ranges::min(lengths) < 1 || std::ranges::max(lengths) > layer.steps) {
      return context.error("sequence_lens must be from 1 to " + std::to_string(layer.steps));
    }
  }
  HYPS_TRY(auto outputs, one_map(context, layer.output_shape()));
  outputs.resize(context.node.outputs.size(), {"", DType::f32, layer.state_shape()});
  return outputs;
}

std::int64_t recurrent_flops(const RecurrentCell& kind, const NodeContext& context) {
  const Recurrence layer(context);
  return capped_product({2 * kind.gates, output_elements(context), layer.features + layer.units});
}

std::vector<Tensor> run_recurrent(const RecurrentCell& kind, const NodeContext& context,
                                  Operands inputs) {
  inputs.resize(Step::kInputs);
  const Recurrence layer(context);
  const auto initial = [&](const Tensor* given) {
    std::vector<float> state(static_cast<std::size_t>(element_count(layer.state_shape())));
    if (given != nullptr) std::ranges::copy(given->f32(), state.begin());
    return state;
  };
  std::vector<float> hidden = initial(inputs[Step::kHidden]);
  std::vector<float> cell = initial(inputs[Step::kCell]);
  std::vector<float> y(static_cast<std::size_t>(output_elements(context)));
  const Tensor* lengths = inputs[Step::kLengths];
  for (std::int64_t b = 0; b < layer.batch; ++b) {
    const std::int64_t length = lengths == nullptr
                                    ? layer.steps
                                    : lengths->values<std::int32_t>()[static_cast<std::size_t>(b)];
    for (std::int64_t d = 0; d < layer.directions; ++d) {
      const std::int64_t state = layer.batch_first ? b * layer.directions + d : d * layer.batch + b;
      float* h = hidden.data() + state * layer.units;
      for (std::int64_t i = 0; i < length; ++i) {
        const std::int64_t t = d == 1 || layer.direction == "reverse" ? length - 1 - i : i;
        const std::int64_t from = layer.batch_first ? b * layer.steps + t : t * layer.batch + b;
        const std::int64_t to = layer.batch_first ? from * layer.directions + d
                                                  : t * layer.directions * layer.batch + state;
        const float* x = inputs[Step::kX]->f32().data() + from * layer.features;
        kind.advance({context,
                      inputs,
                      kind.gates,
                      d,
                      layer.clip,
                      {x, x + layer.features},
                      {h, h + layer.units}},
                     h, cell.data() + state * layer.units);
        std::copy_n(h, layer.units, y.data() + to * layer.units);
      }
    }
  }
  std::vector outputs{Tensor::floats(layer.output_shape(), std::move(y)),
                      Tensor::floats(layer.state_shape(), std::move(hidden))};
  if (kind.has_cell_state) outputs.push_back(Tensor::floats(layer.state_shape(), std::move(cell)));
  return outputs;
}

double row_product(const Tensor& matrix, std::int64_t row, std::span<const double> vector) {
  const float* weights = matrix.f32().data() + row * std::ssize(vector);
  return std::inner_product(vector.begin(), vector.end(), weights, 0.0);
}

}  // namespace

double RecurrentStep::optional(Input input, std::int64_t block, std::int64_t unit) const {
  if (inputs[input] == nullptr) return 0;
  return inputs[input]->f32()[static_cast<std::size_t>(block * units() + unit)];
}

double RecurrentStep::from_input(std::int64_t gate, std::int64_t unit) const {
  return row_product(*inputs[kW], (direction * gates + gate) * units() + unit, x) +
         optional(kBias, 2 * direction * gates + gate, unit);
}

double RecurrentStep::from_hidden(std::int64_t gate, std::int64_t unit,
                                  std::span<const double> hidden) const {
  return row_product(*inputs[kR], (direction * gates + gate) * units() + unit, hidden) +
         optional(kBias, (2 * direction + 1) * gates + gate, unit);
}

// The order of these additions determines the bits of a deployed LSTM's results.
double RecurrentStep::gate_input(std::int64_t gate, std::int64_t unit, double more) const {
  const std::int64_t row = (direction * gates + gate) * units() + unit;
  double sum = row_product(*inputs[kW], row, x) + row_product(*inputs[kR], row, previous);
  sum += optional(kBias, 2 * direction * gates + gate, unit) +
         optional(kBias, (2 * direction + 1) * gates + gate, unit);
  return std::clamp(sum + more, -clip, clip);
}

Operator recurrent(const RecurrentCell& cell) {
  using enum AttributeKind;
  Form form{.inputs = {3, 6},
            .attributes = {{"clip", real},
                           {"direction", text},
                           {"hidden_size", integer},
                           {"layout", integer}},
            .outputs = 2};
  if (cell.flag != nullptr) form.attributes.push_back({cell.flag, integer});
  if (cell.has_cell_state) {
    form.inputs = {3, Step::kInputs};
    form.outputs = 3;
  }
  return {.type = cell.type,
          .forms = {form},
          .role = LayerRole::starts,
          .outputs = std::bind_front(infer_recurrent, cell),
          .flops = std::bind_front(recurrent_flops, cell),
          .reference = std::bind_front(run_recurrent, cell)};
}

}  // namespace hyps::cnn::ops
