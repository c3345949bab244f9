// What LSTM, GRU and RNN share: inputs, attributes, shapes and the loop over time steps.
#pragma once

#include <cmath>
#include <span>
#include <string_view>
#include <vector>

#include "common/model/cnn/operator.hpp"

namespace hyps::cnn::ops {

// One time step of one sequence in one direction.
struct RecurrentStep {
  enum Input : std::size_t { kX, kW, kR, kBias, kLengths, kHidden, kCell, kPeepholes, kInputs };

  const NodeContext& context;
  const Operands& inputs;  // There are kInputs of them; omitted ones are null.
  std::int64_t gates;
  std::int64_t direction;
  double clip;
  std::vector<double> x;
  std::vector<double> previous;  // The hidden state before this step.

  [[nodiscard]] std::int64_t units() const { return std::ssize(previous); }
  // W x + Wb, and R hidden + Rb, for one unit of a gate.
  [[nodiscard]] double from_input(std::int64_t gate, std::int64_t unit) const;
  [[nodiscard]] double from_hidden(std::int64_t gate, std::int64_t unit,
                                   std::span<const double> hidden) const;
  // The sum of both for the previous state, plus `more`, within the clipping threshold.
  [[nodiscard]] double gate_input(std::int64_t gate, std::int64_t unit, double more = 0) const;
  // An element of an optional input that consists of blocks of units(), or 0.
  [[nodiscard]] double optional(Input input, std::int64_t block, std::int64_t unit) const;

  static double sigmoid(double value) { return 1 / (1 + std::exp(-value)); }
};

struct RecurrentCell {
  std::string_view type;
  std::int64_t gates = 1;
  bool has_cell_state = false;
  const char* flag = nullptr;  // An integer attribute that only this operator has.
  void (*advance)(const RecurrentStep& step, float* hidden, float* cell) = nullptr;
};

// The operator, which runs forward, in reverse or both, with ONNX's default activations.
Operator recurrent(const RecurrentCell& cell);

}  // namespace hyps::cnn::ops
