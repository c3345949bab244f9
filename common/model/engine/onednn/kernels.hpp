// One function for each kernel. It adds the steps that compute the group's output and returns true;
// or returns false where oneDNN has no good form of it (then nothing depends on what it added).
#pragma once

#include "common/model/engine/executor/builder.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

bool emit(Builder& builder, const Group& group, const cnn::ConvKernel& kernel);
bool emit(Builder& builder, const Group& group, const cnn::DeconvKernel& kernel);
bool emit(Builder& builder, const Group& group, const cnn::PoolKernel& kernel);
bool emit(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel);
bool emit(Builder& builder, const Group& group, const cnn::LrnKernel& kernel);
template <typename Other>
bool emit(Builder& /*builder*/, const Group& /*group*/, const Other& /*kernel*/) {
  return false;
}

}  // namespace hyps::engine
