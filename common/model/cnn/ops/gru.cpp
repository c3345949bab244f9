// GRU: a gated recurrent unit. PyTorch exports it with linear_before_reset.
#include <algorithm>

#include "common/model/cnn/ops/support/recurrent.hpp"

namespace hyps::cnn::ops {

namespace {

void advance_gru(const RecurrentStep& step, float* hidden, float* /*cell*/) {
  enum Gate : std::int64_t { kUpdate, kReset, kCandidate };
  const bool resets_last = step.context.integer("linear_before_reset", 0) != 0;
  const auto gate = [&step](Gate g, std::int64_t unit) {
    return RecurrentStep::sigmoid(step.gate_input(g, unit));
  };
  std::vector<double> state = step.previous;
  for (std::int64_t unit = 0; !resets_last && unit < step.units(); ++unit) {
    state[static_cast<std::size_t>(unit)] *= gate(kReset, unit);
  }
  for (std::int64_t unit = 0; unit < step.units(); ++unit) {
    const double sum =
        step.from_input(kCandidate, unit) +
        step.from_hidden(kCandidate, unit, state) * (resets_last ? gate(kReset, unit) : 1);
    const double candidate = std::tanh(std::clamp(sum, -step.clip, step.clip));
    const double update = gate(kUpdate, unit);
    hidden[unit] = static_cast<float>((1 - update) * candidate + update * hidden[unit]);
  }
}

}  // namespace

Operator gru() {
  return recurrent(
      {.type = "GRU", .gates = 3, .flag = "linear_before_reset", .advance = advance_gru});
}

}  // namespace hyps::cnn::ops
