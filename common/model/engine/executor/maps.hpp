// Maps whose channels lie innermost, as XNNPACK wants them, in the memory that Builder plans.
#pragma once

#include <optional>
#include <string>

#include "common/model/engine/executor/builder.hpp"
#include "common/model/engine/map_view.hpp"

namespace hyps::engine {

// A memory as pixels: all images' one after another, `stride` floats from one to the next. More
// than `channels` where it is a part of a wider map.
struct Pixels {
  std::int64_t count = 0;
  std::int64_t channels = 0;
  std::int64_t stride = 0;
};
// Empty if the channels are not innermost.
std::optional<Pixels> pixels_of(const Desc& desc);
Desc channels_last(const cnn::Shape& shape);

// Empty unless the map has four axes and can be read in whole blocks of `block` channels. By
// default, the block is that of a blocked map, or all channels of a channels-last one.
std::optional<MapView> map_view(const Desc& desc, std::optional<std::int64_t> block = {});
// REQUIRES: `block` divides the channels. `stride` is the distance between pixels.
MapView channels_last_view(const cnn::Shape& shape, std::int64_t stride, std::int64_t block);

// The value with its channels innermost; adds a copy if it is not there so.
Place place_last(Builder& builder, const std::string& value);
// A place of the value, or a copy of it, that may be read a little beyond its end, as XNNPACK does.
Place readable_beyond(Builder& builder, const std::string& value, const Place& place);
// A new value, in new memory or among the channels of the concatenation that reads it.
Place define_last(Builder& builder, const std::string& value);
// The channels of `whole` from `begin` on, as a map of this shape. REQUIRES: they are innermost.
Place channels_of(const Place& whole, std::int64_t begin, const cnn::Shape& shape);
// The same for its pixels from `begin` on.
Place pixels_from(const Place& whole, std::int64_t begin, const cnn::Shape& shape);

}  // namespace hyps::engine
