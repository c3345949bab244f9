// Keeps the feature maps of a quantised model as int8 levels from one convolution to the next.
//
// Such a value is a list of channel ranges, each with a table of 256 values. Activations, splits
// and concatenations only change that list. Elements are converted when a convolution reads them,
// or when another kernel asks the builder for floats.
#pragma once

#include "common/engine/integer/levels.hpp"
#include "common/engine/program.hpp"

namespace hyps::engine {

class IntegerEmitter {
 public:
  // It must outlive the builder's last use.
  explicit IntegerEmitter(Builder& builder) : builder_(builder) {}

  // Returns false, having added no step for it, if the operation is to run on floats.
  bool emit(const Operation& op);

 private:
  using Parts = std::vector<Levels>;

  void convolve(const Operation& op, const cnn::IntegerConvKernel& kernel);
  bool quantise(const Operation& op, const cnn::QuantiseKernel& kernel);
  bool concatenate(const Operation& op);
  bool select_channels(const Operation& op);

  void define(const std::string& value, Parts parts);
  Place to_floats(const std::string& value);
  // The value in one piece, rounded to the quantiser's levels.
  Levels to_levels(const std::string& value, const cnn::Quantiser& quantiser);

  Builder& builder_;
  std::map<std::string, Parts> maps_;
};

}  // namespace hyps::engine
