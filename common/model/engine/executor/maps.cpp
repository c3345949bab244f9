#include "common/model/engine/executor/maps.hpp"

namespace hyps::engine {

std::optional<Pixels> pixels_of(const Desc& desc) {
  const auto strides = strides_of(desc);
  const auto dims = dims_of(desc);
  if (strides.empty() || dims.size() < 2) return std::nullopt;
  if (dims[1] > 1 && strides[1] != 1) return std::nullopt;
  Pixels pixels{1, dims[1], 0};
  for (std::size_t axis = dims.size(); axis-- > 0;) {
    if (axis == 1 || dims[axis] == 1) continue;
    if (pixels.stride == 0) pixels.stride = strides[axis];
    if (strides[axis] != pixels.stride * pixels.count) return std::nullopt;
    pixels.count *= dims[axis];
  }
  if (pixels.stride == 0) pixels.stride = pixels.channels;
  if (pixels.stride < pixels.channels) return std::nullopt;  // several pixels, none among them
  return pixels;
}

namespace {

// Channels innermost, `stride` floats from one pixel to the next.
Desc with_pixel_stride(const cnn::Shape& shape, std::int64_t stride) {
  cnn::Shape strides(shape.size(), 1);
  auto next = stride;
  for (std::size_t axis = shape.size(); axis-- > 0;) {
    if (axis == 1) continue;
    strides[axis] = next;
    next *= shape[axis];
  }
  return strided_desc(shape, strides);
}

}  // namespace

Desc channels_last(const cnn::Shape& shape) { return with_pixel_stride(shape, shape[1]); }

std::optional<MapView> map_view(const Desc& desc, std::optional<std::int64_t> block) {
  const cnn::Shape dims = dims_of(desc);
  if (dims.size() != 4) return std::nullopt;
  if (const auto pixels = pixels_of(desc)) {
    if (block && dims[1] % *block != 0) return std::nullopt;
    return channels_last_view(dims, pixels->stride, block.value_or(dims[1]));
  }
  const auto layout = layout_of(desc);
  if (!layout.blocked || layout.blocks.size() != 1) return std::nullopt;
  const auto [axis, size] = layout.blocks[0];
  if (axis != 1 || size != block.value_or(size)) return std::nullopt;
  const std::int64_t blocks = (dims[1] + size - 1) / size;
  const cnn::Shape& strides = layout.strides;
  return MapView{dims[0], dims[2], dims[3], size, blocks, strides[3], strides[1], strides[0]};
}

MapView channels_last_view(const cnn::Shape& shape, std::int64_t stride, std::int64_t block) {
  const std::int64_t next_image = stride * shape[2] * shape[3];
  return {shape[0], shape[2], shape[3], block, shape[1] / block, stride, block, next_image};
}

Place place_last(Builder& builder, const std::string& value) {
  const auto place = builder.place(value);
  if (pixels_of(place.desc)) return place;
  return builder.place_as(value, channels_last(builder.shape(value)));
}

Place readable_beyond(Builder& builder, const std::string& value, const Place& place) {
  const auto kind = builder.buffers[place.buffer].kind;
  const bool padded = kind == Buffer::Kind::arena || kind == Buffer::Kind::output;
  return padded ? place : builder.copy_of(value, place.desc);
}

Place channels_of(const Place& whole, std::int64_t begin, const cnn::Shape& shape) {
  return {whole.buffer, with_pixel_stride(shape, pixels_of(whole.desc)->stride),
          whole.offset + static_cast<std::size_t>(begin) * sizeof(float)};
}

Place pixels_from(const Place& whole, std::int64_t begin, const cnn::Shape& shape) {
  return channels_of(whole, begin * pixels_of(whole.desc)->stride, shape);
}

Place define_last(Builder& builder, const std::string& value) {
  const auto& shape = builder.shape(value);
  const auto join = builder.joined(value);
  if (!join) return builder.define(value, channels_last(shape));
  const auto whole = builder.is_defined(join->whole) ? builder.place(join->whole)
                                                     : define_last(builder, join->whole);
  if (!pixels_of(whole.desc)) return builder.define(value, channels_last(shape));
  const auto part = join->pixel ? pixels_from(whole, *join->pixel, shape)
                                : channels_of(whole, join->begin, shape);
  builder.buffers[part.buffer].shared = true;
  builder.define_at(value, part);
  return part;
}

}  // namespace hyps::engine
