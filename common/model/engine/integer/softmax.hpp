// The importer writes a quantised Softmax as ReduceMax, Sub, a table, ReduceSum and Div, so that it
// is exact. Over the channels of an int8 map, these five run as one step with the same bits.
#pragma once

#include "common/model/engine/integer/levels.hpp"
#include "common/model/engine/integer/readers.hpp"

namespace hyps::engine {

struct LevelSoftmax {
  std::vector<const Operation*> followers;  // The last one makes the result.
  std::vector<std::int32_t> powers;         // Indexed by a level's distance from the largest one.
  cnn::Quantiser input;
  cnn::Quantiser output;
};

// Returns the softmax that begins with this reduction of `x`, if there is one.
std::optional<LevelSoftmax> find_softmax(const Readers& readers, const Operation& reduction,
                                         const Levels& x);
// REQUIRES: `to` has no gaps, and `from` has the levels of softmax.input.
void add_softmax(Builder& builder, const Levels& to, const Levels& from,
                 const LevelSoftmax& softmax);

}  // namespace hyps::engine
