// Joins: values that are written straight into the memory of the concatenation that reads them, so
// that nothing is copied. Pure; whether their layouts allow it is seen when layouts are known.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "common/model/engine/program.hpp"

namespace hyps::engine {

struct Join {
  std::string whole;       // the value that the part belongs to
  std::int64_t begin = 0;  // its first channel there
  // Its first pixel there, if the part is a range of pixels. The whole is then channels-last.
  std::optional<std::int64_t> pixel = {};
};

// By the part. Only along the channels of one image, or along the flattened pixels of a detector's
// levels. A
// value read by several concatenations is joined into the last: where each of them begins with the
// one before, as in DenseNet, all of them then lie in it.
using Joins = std::map<std::string, Join>;
Joins find_joins(const cnn::Graph& graph, const Program& program);

// Whether a reshape rearranges only the pixels.
bool keeps_channels(const cnn::Shape& from, const cnn::Shape& to);
// Whether this concatenates maps of the shape [1,C,pixels] along the pixels.
bool joins_pixels(const cnn::Graph& graph, const Operation& op);

// The outputs of a Split or Slice that are ranges of its input's channels.
std::map<std::string, Join> channel_parts(const cnn::Graph& graph, const Operation& op);

}  // namespace hyps::engine
