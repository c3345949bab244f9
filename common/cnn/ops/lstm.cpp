// LSTM: forward, reverse or bidirectional, with the default activations.
#include <algorithm>
#include <cmath>
#include <numeric>

#include "common/cnn/limits.hpp"
#include "common/cnn/ops/support/check.hpp"

namespace hyps::cnn::ops {

namespace {

struct Lstm {
  enum Input : std::size_t { kX, kW, kR, kBias, kLengths, kHidden, kCell, kPeepholes };
  enum Gate : std::int64_t { kInput, kOutput, kForget, kCandidate, kGates };

  // REQUIRES: X and R have rank 3.
  explicit Lstm(const NodeContext& context)
      : direction(context.text("direction", "forward")),
        batch_first(context.integer("layout", 0) != 0),
        directions(direction == "bidirectional" ? 2 : 1),
        steps(context.shape(kX)[batch_first ? 1 : 0]),
        batch(context.shape(kX)[batch_first ? 0 : 1]),
        features(context.shape(kX)[2]),
        units(context.shape(kR)[2]),
        clip(context.real("clip", HUGE_VALF)) {}

  [[nodiscard]] Shape state_shape() const {
    return batch_first ? Shape{batch, directions, units} : Shape{directions, batch, units};
  }
  [[nodiscard]] Shape output_shape() const {
    return batch_first ? Shape{batch, steps, directions, units}
                       : Shape{steps, directions, batch, units};
  }

  // Advances one sequence by one time step in direction `d`.
  void step(const Operands& inputs, std::int64_t d, const float* x, float* hidden,
            float* cell) const {
    const std::vector<double> input(x, x + features);
    const std::vector<double> previous(hidden, hidden + units);
    const auto dot = [&](const std::vector<double>& vector, Input matrix, std::int64_t row) {
      const float* weights = inputs[matrix]->f32().data() + row * std::ssize(vector);
      return std::inner_product(vector.begin(), vector.end(), weights, 0.0);
    };
    const auto sigmoid = [](double value) { return 1 / (1 + std::exp(-value)); };
    for (std::int64_t unit = 0; unit < units; ++unit) {
      const auto optional = [&](Input from, std::int64_t block) -> double {
        if (inputs[from] == nullptr) return 0;
        return inputs[from]->f32()[static_cast<std::size_t>(block * units + unit)];
      };
      const auto gate = [&](Gate g) {
        const std::int64_t row = (d * kGates + g) * units + unit;
        double sum = dot(input, kW, row) + dot(previous, kR, row);
        sum += optional(kBias, 2 * d * kGates + g) + optional(kBias, (2 * d + 1) * kGates + g);
        if (g != kCandidate) sum += optional(kPeepholes, 3 * d + g) * cell[unit];
        return std::clamp(sum, -clip, clip);
      };
      cell[unit] = static_cast<float>(sigmoid(gate(kForget)) * cell[unit] +
                                      sigmoid(gate(kInput)) * std::tanh(gate(kCandidate)));
      hidden[unit] = static_cast<float>(sigmoid(gate(kOutput)) * std::tanh(double{cell[unit]}));
    }
  }

  std::string direction;
  bool batch_first;
  std::int64_t directions, steps, batch, features, units;
  double clip;
};

Status check_lstm_attributes(const NodeContext& context, const Lstm& lstm) {
  if (lstm.directions == 1 && lstm.direction != "forward" && lstm.direction != "reverse") {
    return context.error("direction must be forward, reverse or bidirectional");
  }
  if (context.integer("hidden_size", lstm.units) != lstm.units) {
    return context.error("hidden_size does not match the shape of R");
  }
  if (!(lstm.clip > 0)) return context.error("clip must be positive");
  if (context.integer("input_forget", 0) == 0) return {};
  return context.unsupported("input_forget is not supported; export the model without it");
}

Values infer_lstm(const NodeContext& context) {
  HYPS_CHECK(check_map(context));
  HYPS_CHECK(check_rank(context, Lstm::kX, 3, 3));
  HYPS_CHECK(check_rank(context, Lstm::kR, 3, 3));
  const Lstm lstm(context);
  HYPS_CHECK(check_lstm_attributes(context, lstm));
  const std::int64_t rows = Lstm::kGates * lstm.units;
  const std::vector<Value> expected{{"W", DType::f32, {lstm.directions, rows, lstm.features}},
                                    {"R", DType::f32, {lstm.directions, rows, lstm.units}},
                                    {"B", DType::f32, {lstm.directions, 2 * rows}},
                                    {"sequence_lens", DType::i32, {lstm.batch}},
                                    {"initial_h", DType::f32, lstm.state_shape()},
                                    {"initial_c", DType::f32, lstm.state_shape()},
                                    {"P", DType::f32, {lstm.directions, 3 * lstm.units}}};
  for (std::size_t i = Lstm::kW; i <= Lstm::kPeepholes; ++i) {
    if (!context.has_input(i)) continue;
    const Value& input = expected[i - Lstm::kW];
    HYPS_CHECK(check_shape(context, i, input.name.c_str(), input.shape));
    if (context.inputs[i].type != input.type) {
      return context.error(input.name + " must be " + to_string(input.type));
    }
  }
  if (context.has_input(Lstm::kLengths)) {
    HYPS_TRY(const auto lengths, constant_integers(context, Lstm::kLengths, "sequence_lens"));
    if (std::ranges::min(lengths) < 1 || std::ranges::max(lengths) > lstm.steps) {
      return context.error("sequence_lens must be from 1 to " + std::to_string(lstm.steps));
    }
  }
  HYPS_TRY(auto outputs, one_map(context, lstm.output_shape()));
  outputs.resize(context.node.outputs.size(), {"", DType::f32, lstm.state_shape()});
  return outputs;
}

std::int64_t lstm_flops(const NodeContext& context) {
  const Lstm lstm(context);
  return capped_product({2 * Lstm::kGates, output_elements(context), lstm.features + lstm.units});
}

std::vector<Tensor> run_lstm(const NodeContext& context, Operands inputs) {
  inputs.resize(Lstm::kPeepholes + 1);
  const Lstm lstm(context);
  const auto initial = [&](const Tensor* given) {
    std::vector<float> state(static_cast<std::size_t>(element_count(lstm.state_shape())));
    if (given != nullptr) std::ranges::copy(given->f32(), state.begin());
    return state;
  };
  std::vector<float> hidden = initial(inputs[Lstm::kHidden]);
  std::vector<float> cell = initial(inputs[Lstm::kCell]);
  std::vector<float> y(static_cast<std::size_t>(output_elements(context)));
  const Tensor* lengths = inputs[Lstm::kLengths];
  for (std::int64_t b = 0; b < lstm.batch; ++b) {
    const std::int64_t length = lengths == nullptr
                                    ? lstm.steps
                                    : lengths->values<std::int32_t>()[static_cast<std::size_t>(b)];
    for (std::int64_t d = 0; d < lstm.directions; ++d) {
      const std::int64_t state = lstm.batch_first ? b * lstm.directions + d : d * lstm.batch + b;
      float* h = hidden.data() + state * lstm.units;
      for (std::int64_t i = 0; i < length; ++i) {
        const std::int64_t t = d == 1 || lstm.direction == "reverse" ? length - 1 - i : i;
        const std::int64_t from = lstm.batch_first ? b * lstm.steps + t : t * lstm.batch + b;
        const std::int64_t to = lstm.batch_first ? from * lstm.directions + d
                                                 : t * lstm.directions * lstm.batch + state;
        lstm.step(inputs, d, inputs[Lstm::kX]->f32().data() + from * lstm.features, h,
                  cell.data() + state * lstm.units);
        std::copy_n(h, lstm.units, y.data() + to * lstm.units);
      }
    }
  }
  return {Tensor::floats(lstm.output_shape(), std::move(y)),
          Tensor::floats(lstm.state_shape(), std::move(hidden)),
          Tensor::floats(lstm.state_shape(), std::move(cell))};
}

}  // namespace

Operator lstm() {
  using enum AttributeKind;
  return {.type = "LSTM",
          .forms = {{.inputs = {3, 8},
                     .attributes = {{"clip", real},
                                    {"direction", text},
                                    {"hidden_size", integer},
                                    {"input_forget", integer},
                                    {"layout", integer}},
                     .outputs = 3}},
          .role = LayerRole::starts,
          .outputs = infer_lstm,
          .flops = lstm_flops,
          .reference = run_lstm};
}

}  // namespace hyps::cnn::ops
