#include "common/model/engine/executor/pixel_op.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/pieces.hpp"

namespace hyps::engine {
namespace {

constexpr std::int64_t kChunkFloats = 1024;

template <typename Element>
Rows<Element> rows_at(const PixelMap& map, const Addresses& addresses, const MapPatch& patch) {
  return {reinterpret_cast<Element*>(map.at(addresses, patch.pixels.begin, patch.channels.begin)),
          map.stride};
}

RowsExtent extent_of(const MapPatch& patch) { return {patch.pixels.size(), patch.channels.size()}; }

// REQUIRES: if an operand is fp16, the patch has at most kChunkFloats elements.
void run_on_patch(const LoopKernel& kernel, const std::vector<PixelMap>& operands,
                  const Addresses& addresses, const MapPatch& patch) {
  const RowsExtent extent = extent_of(patch);
  std::array<std::array<float, kChunkFloats>, kMaxOperands> chunks;
  LoopTile tile{extent.rows, extent.length, {}, {}, {}};
  bool is_contiguous = true;
  for (std::size_t k = 0; k < operands.size(); ++k) {
    const PixelMap& map = operands[k];
    const Rows<float> rows = map.is_half() ? Rows<float>{chunks[k].data(), extent.length}
                                           : rows_at<float>(map, addresses, patch);
    if (map.is_half() && k > 0) convert(rows, rows_at<Half>(map, addresses, patch), extent);
    tile.data[k] = rows.data;
    tile.row_step[k] = rows.stride;
    tile.step[k] = 1;
    is_contiguous = is_contiguous && rows.stride == extent.length;
  }
  if (is_contiguous) tile.length *= std::exchange(tile.rows, 1);
  kernel.body(tile);
  if (!operands[0].is_half()) return;
  convert(rows_at<Half>(operands[0], addresses, patch), {chunks[0].data(), extent.length}, extent);
  require_finite(rows_at<Half>(operands[0], addresses, patch), extent);
}

}  // namespace

PixelMap pixel_map(const Place& place) {
  const Pixels pixels = pixels_of(place.desc).value();
  return {place.buffer, place.offset, pixels.count, pixels.channels, pixels.stride};
}

PixelMap new_pixel_map(Builder& builder, const cnn::Shape& shape, std::size_t element_bytes) {
  const std::int64_t count = cnn::element_count(shape);
  const BufferId buffer = builder.scratch(static_cast<std::size_t>(count) * element_bytes);
  return {buffer, 0, count / shape[1], shape[1], shape[1], element_bytes};
}

PixelOp elementwise(LoopKernel kernel, const std::vector<PixelMap>& operands) {
  PixelOp op{kernel.name, kernel.cost, operands, {}};
  const bool converts = std::ranges::any_of(operands, &PixelMap::is_half);
  op.run = [=, kernel = std::move(kernel)](const Addresses& addresses, const MapPatch& patch) {
    if (!converts) return run_on_patch(kernel, operands, addresses, patch);
    const auto& [pixels, channels] = patch;
    const std::int64_t width = std::min(channels.size(), kChunkFloats);
    const std::int64_t height = kChunkFloats / width;
    for (std::int64_t p = pixels.begin; p < pixels.end; p += height) {
      for (std::int64_t c = channels.begin; c < channels.end; c += width) {
        run_on_patch(
            kernel, operands, addresses,
            {{p, std::min(p + height, pixels.end)}, {c, std::min(c + width, channels.end)}});
      }
    }
  };
  return op;
}

PixelOp copying(const PixelMap& to, const PixelMap& from) {
  const bool converts = to.element_bytes != from.element_bytes;
  const auto run = [=](const Addresses& addresses, const MapPatch& patch) {
    if (converts && to.is_half()) {
      convert(rows_at<Half>(to, addresses, patch), rows_at<float>(from, addresses, patch),
              extent_of(patch));
      require_finite(rows_at<Half>(to, addresses, patch), extent_of(patch));
    } else if (converts) {
      require_finite(rows_at<Half>(from, addresses, patch), extent_of(patch));
      convert(rows_at<float>(to, addresses, patch), rows_at<Half>(from, addresses, patch),
              extent_of(patch));
    } else {
      const auto& [pixels, channels] = patch;
      for (std::int64_t p = pixels.begin; p < pixels.end; ++p) {
        std::memcpy(to.at(addresses, p, channels.begin), from.at(addresses, p, channels.begin),
                    static_cast<std::size_t>(channels.size()) * to.element_bytes);
      }
    }
  };
  return {!converts ? "copy" : to.is_half() ? "to fp16" : "to fp32", kMoveCost, {to, from}, run};
}

bool is_nearest(const cnn::ResizeKernel& kernel) {
  const auto copies = [](const cnn::ResizeKernel::Filter& filter) {
    return filter.taps == 1 && std::ranges::count(filter.weights, 1) == std::ssize(filter.weights);
  };
  return copies(kernel.rows) && copies(kernel.columns);
}

PixelOp nearest(const PixelMap& to, const PixelMap& from, const cnn::Shape& shape,
                const cnn::ResizeKernel& kernel) {
  const auto run = [=, rows = kernel.rows.sources, columns = kernel.columns.sources](
                       const Addresses& addresses, const MapPatch& patch) {
    const auto& [pixels, channels] = patch;
    for (std::int64_t p = pixels.begin; p < pixels.end; ++p) {
      const auto column = static_cast<std::size_t>(p) % columns.size();
      const auto row = static_cast<std::size_t>(p) / columns.size();
      const auto image = static_cast<std::int64_t>(row / rows.size());
      const auto source = (image * shape[2] + rows[row % rows.size()]) * shape[3] + columns[column];
      std::memcpy(to.at(addresses, p, channels.begin), from.at(addresses, source, channels.begin),
                  static_cast<std::size_t>(channels.size()) * to.element_bytes);
    }
  };
  return {"resize", kMoveCost, {to, from}, run};
}

std::vector<BufferId> with_operands(std::vector<BufferId> buffers, std::span<const PixelOp> ops) {
  for (const PixelOp& op : ops) {
    for (const PixelMap& operand : op.operands) buffers.push_back(operand.buffer);
  }
  return buffers;
}

void add_pixel_op(Builder& builder, PixelOp op) {
  const PixelMap y = op.operands[0];
  std::vector<BufferId> buffers(op.operands.size());
  std::ranges::transform(op.operands, buffers.begin(), &PixelMap::buffer);
  auto body = [run = std::move(op.run), y](const Addresses& addresses, const cnn::Range& pixels) {
    run(addresses, {pixels, {0, y.channels}});
  };
  const double work = op.cost * static_cast<double>(y.pixels * y.channels);
  builder.add(std::make_unique<LoopStep>(split(y.pixels, 1, work), std::move(body)), buffers,
              op.name);
}

}  // namespace hyps::engine
