// LSTM: long short-term memory, with optional peepholes.
#include "common/model/cnn/ops/support/recurrent.hpp"

namespace hyps::cnn::ops {

namespace {

void advance_lstm(const RecurrentStep& step, float* hidden, float* cell) {
  enum Gate : std::int64_t { kInput, kOutput, kForget, kCandidate };
  for (std::int64_t unit = 0; unit < step.units(); ++unit) {
    const auto gate = [&](Gate g) {
      const double peephole =
          step.optional(RecurrentStep::kPeepholes, 3 * step.direction + g, unit);
      return RecurrentStep::sigmoid(step.gate_input(g, unit, peephole * cell[unit]));
    };
    cell[unit] = static_cast<float>(gate(kForget) * cell[unit] +
                                    gate(kInput) * std::tanh(step.gate_input(kCandidate, unit)));
    hidden[unit] = static_cast<float>(gate(kOutput) * std::tanh(double{cell[unit]}));
  }
}

}  // namespace

Operator lstm() {
  return recurrent({.type = "LSTM",
                    .gates = 4,
                    .has_cell_state = true,
                    .flag = "input_forget",
                    .advance = advance_lstm});
}

}  // namespace hyps::cnn::ops
