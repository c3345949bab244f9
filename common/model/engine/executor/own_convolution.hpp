// The step that runs our own convolutions: direct, Winograd and narrow.
#pragma once

#include "common/model/engine/executor/builder.hpp"
#include "common/model/engine/map_view.hpp"

namespace hyps::engine {

struct OwnConvolution {
  Place x;
  Place y;
  std::vector<Place> addends;  // The first of these maps is ConvMemory::residual.
  BufferId weights = 0;
  BufferId bias = 0;
  std::function<void(const ConvMemory&, const Addresses&, Pool&)> run;
  std::optional<BufferId> scratch = {};
  bool streams_weights = true;  // Otherwise they are always resident.
};

void add_own_convolution(Builder& builder, OwnConvolution conv, const std::string& name);

template <typename Element = float>
Element* address_of(const Place& place, const Addresses& addresses) {
  return reinterpret_cast<Element*>(addresses[place.buffer] + place.offset);
}

}  // namespace hyps::engine
