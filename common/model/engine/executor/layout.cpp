#include "common/model/engine/executor/layout.hpp"

#include <algorithm>

namespace hyps::engine {
namespace {

cnn::Shape row_major(const cnn::Shape& shape) {
  cnn::Shape strides(shape.size(), 1);
  for (std::size_t i = shape.size(); i-- > 1;) strides[i - 1] = strides[i] * shape[i];
  return strides;
}

cnn::Shape with_an_axis(const cnn::Shape& shape) { return shape.empty() ? cnn::Shape{1} : shape; }

std::int64_t block_of(const MemoryLayout& layout) {
  std::int64_t block = 1;
  for (const auto& [axis, extent] : layout.blocks) block *= extent;
  return block;
}

bool blocks_only_channels(const MemoryLayout& layout) {
  return layout.blocked && layout.offset == 0 &&
         std::ranges::all_of(layout.blocks, [](const auto& block) { return block.first == 1; });
}

std::int64_t blocks_for(std::int64_t channels, std::int64_t block) {
  return (channels + block - 1) / block;
}

// Going along axis `outer` steps over everything that lies in the axes after it.
bool is_outermost_from(const MemoryLayout& layout, std::size_t outer) {
  const auto& strides = layout.strides;
  return std::all_of(strides.begin() + static_cast<std::ptrdiff_t>(outer), strides.end(),
                     [&](std::int64_t stride) { return stride <= strides[outer]; });
}

// Whether channels of one image can be told apart in it.
bool has_channels(const MemoryLayout& layout) {
  return layout.strides.size() >= 2 && blocks_only_channels(layout) &&
         is_outermost_from(layout, 0) && is_outermost_from(layout, 1);
}

// oneDNN makes layouts of blocks by name only.
std::optional<dnnl::memory::format_tag> tag_of(std::size_t axes, std::int64_t block) {
  using Tag = dnnl::memory::format_tag;
  struct Known {
    std::size_t axes;
    std::int64_t block;
    Tag tag;
  };
  constexpr Known kKnown[] = {
      {3, 4, Tag::aBc4b},   {3, 8, Tag::aBc8b},   {3, 16, Tag::aBc16b},
      {4, 4, Tag::aBcd4b},  {4, 8, Tag::aBcd8b},  {4, 16, Tag::aBcd16b},
      {5, 4, Tag::aBcde4b}, {5, 8, Tag::aBcde8b}, {5, 16, Tag::aBcde16b},
  };
  for (const auto& known : kKnown) {
    if (known.axes == axes && known.block == block) return known.tag;
  }
  return std::nullopt;
}

// The layout of `like` for other images and channels, an image every `stride` elements.
std::optional<Desc> resized(const Desc& like, std::int64_t images, std::int64_t channels,
                            std::int64_t stride) {
  auto layout = layout_of(like);
  auto dims = dims_of(like);
  dims[0] = images;
  dims[1] = channels;
  layout.strides[0] = stride;
  if (layout.blocks.empty()) return strided_desc(dims, layout.strides);
  const auto made = blocked_desc(dims, block_of(layout));
  return made && layout_of(*made).strides == layout.strides ? made : std::nullopt;
}

}  // namespace

Desc plain_desc(const cnn::Shape& shape) {
  return strided_desc(with_an_axis(shape), row_major(with_an_axis(shape)));
}

Desc any_desc(const cnn::Shape& shape) {
  return {with_an_axis(shape), dnnl::memory::data_type::f32, dnnl::memory::format_tag::any};
}

Desc strided_desc(const cnn::Shape& shape, const cnn::Shape& strides) {
  return {shape, dnnl::memory::data_type::f32, strides};
}

cnn::Shape strides_of(const Desc& desc) {
  const auto layout = layout_of(desc);
  const bool is_simple = layout.offset == 0 && layout.blocks.empty();
  return is_simple ? layout.strides : cnn::Shape{};
}

std::optional<Desc> blocked_desc(const cnn::Shape& shape, std::int64_t block) {
  const auto tag = tag_of(shape.size(), block);
  if (!tag) return std::nullopt;
  return Desc(shape, dnnl::memory::data_type::f32, *tag);
}

bool is_plain(const Desc& desc) {
  const auto layout = layout_of(desc);
  if (!is_dense(desc) || !layout.blocks.empty()) return false;
  const auto dims = dims_of(desc);
  const auto expected = row_major(dims);
  for (std::size_t i = 0; i < dims.size(); ++i) {
    if (dims[i] > 1 && layout.strides[i] != expected[i]) return false;
  }
  return true;
}

bool is_dense(const Desc& desc) {
  const auto layout = layout_of(desc);
  return layout.blocked && layout.offset == 0 &&
         desc.get_size() ==
             static_cast<std::size_t>(cnn::element_count(dims_of(desc))) * sizeof(float);
}

std::optional<Desc> with_batch(const Desc& desc, std::int64_t batch) {
  if (batch == 1) return desc;
  const auto layout = layout_of(desc);
  if (layout.strides.size() < 2 || !blocks_only_channels(layout)) return std::nullopt;
  const auto stride = layout.strides[0];
  const bool fills_it = static_cast<std::size_t>(stride) * sizeof(float) == desc.get_size();
  if (!is_outermost_from(layout, 0) || !fills_it) return std::nullopt;
  return resized(desc, batch, dims_of(desc)[1], stride);
}

std::optional<Desc> with_channels(const Desc& desc, std::int64_t channels) {
  const auto layout = layout_of(desc);
  if (!has_channels(layout) || dims_of(desc)[0] != 1) return std::nullopt;
  const auto blocks = blocks_for(channels, block_of(layout));
  return resized(desc, 1, channels, blocks * layout.strides[1]);
}

std::int64_t channel_block(const Desc& desc) { return block_of(layout_of(desc)); }

void append_layout(const Desc& desc, std::vector<std::int64_t>& numbers) {
  const auto dims = dims_of(desc);
  const auto layout = layout_of(desc);
  numbers.insert(numbers.end(), {static_cast<std::int64_t>(dims.size()), layout.type, layout.kind,
                                 layout.offset, static_cast<std::int64_t>(desc.get_size())});
  numbers.insert(numbers.end(), dims.begin(), dims.end());
  numbers.insert(numbers.end(), layout.strides.begin(), layout.strides.end());
  for (const auto& [axis, extent] : layout.blocks) numbers.insert(numbers.end(), {axis, extent});
}

std::optional<Slice> channel_slice(const Desc& whole, std::int64_t n, std::int64_t begin,
                                   std::int64_t end) {
  const auto layout = layout_of(whole);
  if (!has_channels(layout)) return std::nullopt;
  const auto block = block_of(layout);
  if (begin % block != 0 || (end % block != 0 && end != dims_of(whole)[1])) return std::nullopt;
  const auto stride = layout.strides[1];
  const auto desc = resized(whole, 1, end - begin, blocks_for(end - begin, block) * stride);
  if (!desc) return std::nullopt;
  const auto offset = n * layout.strides[0] + begin / block * stride;
  return Slice{static_cast<std::size_t>(offset) * sizeof(float), *desc};
}

}  // namespace hyps::engine
