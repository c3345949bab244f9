// Quantised tensors in a graph that computes in float32. A quantised activation is held as float32
// "levels", real / scale + zero point, which are only clamped. integer_arithmetic.hpp rounds them
// afterwards, where that is safe.
#pragma once

#include "common/model/onnx/graph_builder.hpp"
#include "common/model/onnx/integer_arithmetic.hpp"

namespace hyps::onnx {

class Quantisation {
 public:
  // Names of values. The zero point may be empty.
  struct Parameters {
    std::string scale;
    std::string zero_point;
    std::int64_t axis = 1;  // of per-channel parameters
  };

  explicit Quantisation(GraphBuilder& builder) : builder_(builder) {}

  // Records the ONNX element type of levels, or of a uint8 weight that holds int8 bytes.
  std::string mark(const std::string& name, int onnx_type);
  [[nodiscard]] bool is_marked(const std::string& name) const { return types_.contains(name); }
  [[nodiscard]] int type_of(const std::string& name) const;

  // `default_type` applies where there is no zero point.
  std::string quantise(const std::string& x, const Parameters& parameters, int default_type);
  // Returns the outputs of DynamicQuantizeLinear.
  Names quantise_dynamically(const std::string& x);
  // A constant result is called `name`.
  std::string dequantise(const std::string& levels, const Parameters& parameters,
                         const std::string& name = "dequantised");
  // Returns the numbers that a tensor of any type holds, as float32.
  std::string to_float(const std::string& name);
  // Returns the scale with which `levels` were quantised, if it is per tensor; otherwise "".
  [[nodiscard]] std::string scale_of(const std::string& levels) const;
  [[nodiscard]] const QuantisedValues& clamped_values() const { return clamped_; }

 private:
  struct Source {
    std::string real;
    Parameters parameters;
  };

  Parameters broadcastable(const std::string& x, const Parameters& parameters);
  std::string to_levels(const std::string& real, const Parameters& parameters, int type);
  // Returns nullopt unless the parameters are valid constants for a whole 8-bit tensor.
  [[nodiscard]] std::optional<cnn::Quantiser> quantiser_of(const Parameters& parameters,
                                                           int type) const;
  std::string clamp(const std::string& real, const cnn::Quantiser& quantiser);
  std::string clip(const std::string& x, float low, float high);
  [[nodiscard]] bool equal(const std::string& a, const std::string& b) const;

  GraphBuilder& builder_;
  QuantisedValues clamped_;
  std::map<std::string, int> types_;
  std::map<std::string, Source> sources_;  // by levels; lets dequantise() skip the round trip
};

}  // namespace hyps::onnx
