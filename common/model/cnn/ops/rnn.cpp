// RNN: a simple recurrent layer with tanh.
#include "common/model/cnn/ops/support/recurrent.hpp"

namespace hyps::cnn::ops {

namespace {

void advance_rnn(const RecurrentStep& step, float* hidden, float* /*cell*/) {
  for (std::int64_t unit = 0; unit < step.units(); ++unit) {
    hidden[unit] = static_cast<float>(std::tanh(step.gate_input(0, unit)));
  }
}

}  // namespace

Operator rnn() { return recurrent({.type = "RNN", .advance = advance_rnn}); }

}  // namespace hyps::cnn::ops
