// Channels-last maps of int8 levels, and the steps that convert them.
#pragma once

#include "common/cnn/quantiser.hpp"
#include "common/engine/executor/builder.hpp"

namespace hyps::engine {

// A range of channels. Each element stands for values[its level - Quantiser::kLowest].
struct Levels {
  BufferId buffer = 0;
  std::int64_t offset = 0;
  std::int64_t pixels = 0;
  std::int64_t channels = 0;
  std::int64_t stride = 0;  // from one pixel to the next
  std::vector<float> values;

  // REQUIRES: the range lies within the channels.
  [[nodiscard]] Levels part(std::int64_t begin, std::int64_t count) const {
    return {buffer, offset + begin, pixels, count, stride, values};
  }
};

// New memory for a map of this shape.
Levels new_levels(Builder& builder, const cnn::Shape& shape, std::vector<float> values);

// In each of these, both sides have the same shape, and places are channels-last.
void add_quantising(Builder& builder, const Levels& to, const Place& from,
                    const cnn::Quantiser& quantiser);
void add_requantising(Builder& builder, const Levels& to, const Levels& from,
                      const cnn::Quantiser& quantiser);
void add_dequantising(Builder& builder, const Place& to, const Levels& from);

// These convert to and from a plain uint8 tensor that counts levels from the lowest.
void add_packing(Builder& builder, BufferId to, const Levels& from, std::int64_t images);
void add_unpacking(Builder& builder, const Levels& to, BufferId from, std::int64_t images);

}  // namespace hyps::engine
