#include "common/model/engine/executor/loop_nest.hpp"

#include <algorithm>
#include <cstdlib>
#include <span>
#include <stdexcept>

#include "common/model/engine/executor/pieces.hpp"

namespace hyps::engine {
namespace {

struct Loop {
  std::int64_t extent = 1;
  LoopTile::Steps steps{};
};

struct Nest {
  LoopTile::Steps offsets{};
  std::vector<Loop> loops;  // The outermost loop is first.
};

// Sorts and merges the loops. At least two remain.
Nest simplified(Nest nest) {
  std::erase_if(nest.loops, [](const Loop& loop) { return loop.extent == 1; });
  std::ranges::stable_sort(nest.loops, std::greater(),
                           [](const Loop& loop) { return loop.steps[0]; });
  std::vector<Loop> loops;
  for (Loop loop : nest.loops) {
    const auto continues = [&](std::int64_t outer, std::int64_t inner) {
      return outer == inner * loop.extent;
    };
    if (!loops.empty() && std::ranges::equal(loops.back().steps, loop.steps, continues)) {
      loop.extent *= loops.back().extent;
      loops.pop_back();
    }
    loops.push_back(loop);
  }
  while (loops.size() < 2) loops.emplace(loops.begin());
  // In a transposition, the source's contiguous loop becomes the tile's rows.
  const auto inner = loops.end() - 1;
  const auto contiguous =
      std::find_if(loops.begin(), inner, [](const Loop& loop) { return loop.steps[1] == 1; });
  if (std::abs(inner->steps[1]) > 1 && contiguous != inner)
    std::rotate(contiguous, contiguous + 1, inner);
  nest.loops = std::move(loops);
  return nest;
}

// One nest, or with blocked operands one for the full blocks and one for the rest.
std::vector<Nest> nests_of(const cnn::Shape& extents, const std::vector<Addressing>& operands) {
  Nest nest;
  for (const std::int64_t extent : extents) nest.loops.push_back({extent, {}});
  for (std::size_t k = 0; k < operands.size(); ++k) {
    nest.offsets[k] = operands[k].offset;
    for (std::size_t i = 0; i < extents.size(); ++i)
      nest.loops[i].steps[k] = operands[k].strides[i];
  }
  const auto blocked = std::ranges::max_element(operands, {}, &Addressing::block);
  const std::int64_t block = blocked->block;
  if (block == 1) return {simplified(nest)};

  const std::size_t axis = blocked->blocked_axis;
  Loop within{block, nest.loops[axis].steps};
  for (std::size_t k = 0; k < operands.size(); ++k) {
    if (operands[k].block == 1) {
      nest.loops[axis].steps[k] *= block;
    } else {
      within.steps[k] = 1;
    }
  }
  nest.loops[axis].extent /= block;
  nest.loops.push_back(within);
  std::vector<Nest> nests;
  if (extents[axis] >= block) nests.push_back(simplified(nest));
  if (extents[axis] % block != 0) {
    for (std::size_t k = 0; k < operands.size(); ++k) {
      nest.offsets[k] += nest.loops[axis].extent * nest.loops[axis].steps[k];
    }
    nest.loops[axis].extent = 1;
    nest.loops.back().extent = extents[axis] % block;
    nests.push_back(simplified(nest));
  }
  return nests;
}

// Divides the outermost loop that gives even pieces, or else the longest one.
void add_pieces_of(const Nest& nest, double cost, std::vector<Nest>& pieces) {
  constexpr std::int64_t kWidestVector = 16;
  for (const Loop& loop : nest.loops) cost *= static_cast<double>(loop.extent);
  const std::int64_t wanted = piece_count(cost);
  // Pieces of a transposition would otherwise read the same cache lines.
  const auto unit = [&](std::size_t i) {
    return i + 1 == nest.loops.size() || nest.loops[i].steps[1] == 1 ? kWidestVector : 1;
  };
  const auto units = [&](std::size_t i) { return (nest.loops[i].extent + unit(i) - 1) / unit(i); };
  std::size_t divided = 0;
  for (std::size_t i = 1; i < nest.loops.size(); ++i) {
    if (units(divided) % wanted == 0 || units(divided) >= 2 * wanted) break;
    if (units(i) > units(divided)) divided = i;
  }
  const Loop& loop = nest.loops[divided];
  for (const auto& range :
       ranges_of(loop.extent, unit(divided), std::min(wanted, units(divided)))) {
    Nest& piece = pieces.emplace_back(nest);
    piece.loops[divided].extent = range.size();
    for (std::size_t k = 0; k < kMaxOperands; ++k) piece.offsets[k] += range.begin * loop.steps[k];
  }
}

class LoopNestStep : public Step {
 public:
  LoopNestStep(std::vector<Nest> pieces, std::vector<BufferId> buffers, LoopKernel kernel)
      : pieces_(std::move(pieces)), buffers_(std::move(buffers)), kernel_(std::move(kernel)) {}

  void run(const Addresses& addresses, Pool& pool, Weights& /*weights*/) override {
    pool.run(static_cast<int>(pieces_.size()), [&](int number, int /*lane*/) {
      const Nest& piece = pieces_[static_cast<std::size_t>(number)];
      const std::span loops(piece.loops);
      const auto inner = loops.last(2);
      LoopTile tile{inner[0].extent, inner[1].extent, {}, inner[0].steps, inner[1].steps};
      for (std::size_t k = 0; k < buffers_.size(); ++k) {
        tile.data[k] = reinterpret_cast<float*>(addresses[buffers_[k]]) + piece.offsets[k];
      }
      iterate(loops.first(loops.size() - 2), tile);
    });
  }

 private:
  void iterate(std::span<const Loop> outer, const LoopTile& tile) const {
    if (outer.empty()) return kernel_.body(tile);
    LoopTile moved = tile;
    for (std::int64_t i = 0; i < outer[0].extent; ++i) {
      for (std::size_t k = 0; k < buffers_.size(); ++k)
        moved.data[k] = tile.data[k] + i * outer[0].steps[k];
      iterate(outer.subspan(1), moved);
    }
  }

  const std::vector<Nest> pieces_;
  const std::vector<BufferId> buffers_;
  const LoopKernel kernel_;
};

}  // namespace

Addressing addressing_of(const Place& place) {
  const MemoryLayout layout = layout_of(place.desc);
  const bool blocks_channels = layout.blocks.size() == 1 && layout.blocks[0].first == 1;
  if (!layout.blocked || layout.offset != 0 || !(layout.blocks.empty() || blocks_channels)) {
    throw std::logic_error("a feature map has an unknown layout");
  }
  return {place.buffer, static_cast<std::int64_t>(place.offset / sizeof(float)), layout.strides,
          channel_block(place.desc)};
}

Addressing broadcast(const Place& place, const cnn::Shape& extents) {
  Addressing result = addressing_of(place);
  const cnn::Shape own = dims_of(place.desc);
  for (std::size_t i = 0; i < own.size(); ++i) {
    if (own[i] == 1) result.strides[i] = 0;
  }
  result.strides.insert(result.strides.begin(), extents.size() - own.size(), 0);
  return result;
}

void add_loop_nest(Builder& builder, const cnn::Shape& extents,
                   const std::vector<Addressing>& operands, LoopKernel kernel) {
  std::vector<Nest> pieces;
  for (const Nest& nest : nests_of(extents, operands)) add_pieces_of(nest, kernel.cost, pieces);
  std::vector<BufferId> buffers(operands.size());
  std::ranges::transform(operands, buffers.begin(), &Addressing::buffer);
  const std::string name = kernel.name;
  builder.add(std::make_unique<LoopNestStep>(std::move(pieces), buffers, std::move(kernel)),
              buffers, name);
}

}  // namespace hyps::engine
