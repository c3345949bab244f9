// Runs the groups that selection.hpp chooses on channels-last fp16 maps. A map is converted when a
// kernel of the other precision first reads it.
#pragma once

#include <map>
#include <set>
#include <string>

#include "common/model/engine/executor/pixel_op.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

class Fp16Emitter {
 public:
  // It must outlive the builder's last use.
  Fp16Emitter(Builder& builder, const Program& program);

  // Returns false, having added no step for it, if the group is to run in fp32.
  bool emit(const Group& group);

 private:
  void convolve(const Group& group, const cnn::ConvKernel& kernel);
  void convolve_into_fp32(const Group& group);
  void concatenate(const Operation& op);

  // A new value, in new memory or among the channels of the concatenation that reads it.
  PixelMap define(const std::string& value);
  PixelMap fp16_of(const std::string& value);
  // The value in whichever precision it has, repeated for each pixel if it has only one.
  PixelMap operand(const std::string& value);

  Builder& builder_;
  const std::set<std::string> selected_;
  const Joins joins_;  // into selected values
  std::map<std::string, PixelMap> maps_;
};

}  // namespace hyps::engine
