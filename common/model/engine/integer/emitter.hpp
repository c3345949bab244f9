// Keeps the feature maps of a quantised model as int8 levels from one convolution to the next.
//
// Such a value is a list of channel ranges, each with a table of 256 values. Activations, splits
// and concatenations only change that list. Elements are converted when a convolution reads them,
// or when another kernel asks the builder for floats.
#pragma once

#include <set>

#include "common/model/engine/integer/levels.hpp"
#include "common/model/engine/integer/product.hpp"
#include "common/model/engine/integer/readers.hpp"

namespace hyps::engine {

class IntegerEmitter {
 public:
  // It must outlive the builder's last use.
  IntegerEmitter(Builder& builder, const Program& program, Int8Library library)
      : builder_(builder), readers_(builder.graph(), program), library_(library) {}

  // Returns false, having added no step for it, if the group is to run on floats.
  bool emit(const Group& group);

 private:
  using Parts = std::vector<Levels>;
  struct Sum {
    const Operation* op = nullptr;
    Levels residual;
    cnn::Quantiser quantiser;
  };

  bool emit(const Operation& op, const cnn::IntegerConvKernel& kernel);
  bool emit(const Operation& op, const cnn::QuantiseKernel& kernel);
  bool emit(const Operation& op, const cnn::ConcatKernel& kernel);
  bool emit(const Operation& op, const cnn::StridedKernel& kernel);
  bool emit(const Operation& op, const cnn::ViewKernel& kernel);
  bool emit(const Operation& op, const cnn::BinaryKernel& kernel);
  bool emit(const Operation& op, const cnn::ResizeKernel& kernel);
  bool emit(const Operation& op, const cnn::PoolKernel& kernel);
  bool emit(const Operation& op, const cnn::ReduceKernel& kernel);
  template <typename Other>
  bool emit(const Operation& /*op*/, const Other& /*kernel*/) {
    return false;
  }

  // The sum that alone reads the value, if its other term is ready.
  [[nodiscard]] std::optional<Sum> sum_after(const std::string& value) const;
  // Whether nothing after the convolution, except the sum, reads the residual's memory.
  [[nodiscard]] bool may_overwrite(const Sum& sum, const Operation& conv) const;
  // `values` is the table of `result`, which is the convolution's output after absorb_tables().
  void emit_fused(const Operation& conv, const std::string& result, std::vector<float> values);
  // Runs the sum after a convolution in its epilogue, if there is one.
  bool emit_with_residual(const Operation& conv, const Levels& x, Levels y,
                          const std::string& result);
  // The quantiser of a binary operation's result, if the operation is worth running on levels.
  [[nodiscard]] std::optional<cnn::Quantiser> rounding_of_pairs(const Operation& op) const;
  // Applies the tables that alone read `value` to `values`, and returns the name of the result.
  // Their operations are then skipped.
  std::string absorb_tables(std::string value, std::vector<float>& values);
  [[nodiscard]] bool has_levels(const std::vector<std::string>& values) const;
  void define(const std::string& value, Parts parts);
  // Runs a Reshape to [1,groups,bins,M] and the Transpose to [1,bins,groups,M] that follows it.
  bool move_groups_to_pixels(const Operation& reshape);
  Place to_floats(const std::string& value);
  // REQUIRES: the value has one image.
  Place to_plain_floats(const std::string& value);
  // The value in one piece, rounded to the quantiser's levels.
  Levels to_levels(const std::string& value, const cnn::Quantiser& quantiser);

  Builder& builder_;
  const Readers readers_;
  const Int8Library library_;
  std::map<std::string, Parts> maps_;
  std::set<const Operation*> absorbed_;
};

}  // namespace hyps::engine
