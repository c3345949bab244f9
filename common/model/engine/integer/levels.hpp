// Channels-last maps of int8 levels, and the steps that convert them.
#pragma once

#include "common/model/cnn/quantiser.hpp"
#include "common/model/engine/executor/builder.hpp"
#include "common/model/engine/executor/pixel_op.hpp"
#include "common/model/engine/xnnpack/convolution.hpp"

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
  [[nodiscard]] PixelMap map() const {
    return {buffer, static_cast<std::size_t>(offset), pixels, channels, stride, 1};
  }
};

// Whether the quantiser has a level for each of the values.
bool is_lossless(const std::vector<float>& values, const cnn::Quantiser& quantiser);

// The quantiser whose values these are, if there is one.
std::optional<cnn::Quantiser> linear_form(const std::vector<float>& values);
// The table for the same levels with their sign bits flipped, which makes them unsigned.
std::vector<float> with_halves_swapped(std::vector<float> values);

// New memory for a map of this shape.
Levels new_levels(Builder& builder, const cnn::Shape& shape, std::vector<float> values);

// In each of these, both sides have the same shape. Places are channels-last.
void add_quantising(Builder& builder, const Levels& to, const Place& from,
                    const cnn::Quantiser& quantiser);
void add_dequantising(Builder& builder, const Place& to, const Levels& from);
// Gives each element the level of `to` that is nearest to its value. It may run in place.
PixelOp requantising(const Levels& to, const Levels& from, const cnn::Quantiser& quantiser);
// Reads a plain tensor of this many images.
void add_quantising_planes(Builder& builder, const Levels& to, const Place& from,
                           std::int64_t images, const cnn::Quantiser& quantiser);
// Returns the quantiser's levels, unsigned and without gaps.
Levels as_unsigned(Builder& builder, const Levels& from, const cnn::Quantiser& quantiser);
// Returns the same elements with ascending values. REQUIRES: no value is NaN.
Levels sorted(Builder& builder, const Levels& levels);
// Rounds combine(a, b), by a table of all pairs of levels.
PixelOp combining(Builder& builder, const Levels& to, const Levels& a, const Levels& b,
                  const std::function<float(float, float)>& combine,
                  const cnn::Quantiser& quantiser);
// The same for a sum in place, by vector arithmetic. There is none where the table is faster, or
// the values are not evenly spaced.
std::optional<PixelOp> adding_to(const Levels& sum, const Levels& addend,
                                 const cnn::Quantiser& quantiser);

// Returns a map with one pixel for each window of the convolution, which holds that window's
// elements. REQUIRES: x has no gaps, and the form has one group and no dilation.
Levels add_gathering(Builder& builder, const Levels& x, const ConvolutionForm& form,
                     std::int8_t padding);

// These convert to and from a plain uint8 tensor that counts levels from the lowest.
void add_packing(Builder& builder, BufferId to, const Levels& from, std::int64_t images);
void add_unpacking(Builder& builder, const Levels& to, BufferId from, std::int64_t images);

}  // namespace hyps::engine
