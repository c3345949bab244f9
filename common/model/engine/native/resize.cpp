// Resize as two passes, first along the columns and then along the rows.
#include "common/model/engine/executor/copy.hpp"
#include "common/model/engine/executor/vector_loop.hpp"
#include "common/model/engine/native/kernels.hpp"

namespace hyps::engine {
namespace {

void add_filter(Builder& builder, const Place& y, const Place& x, std::size_t axis,
                cnn::ResizeKernel::Filter filter) {
  const Addressing from = addressing_of(x);
  const Addressing to = addressing_of(y);
  for (std::int64_t& source : filter.sources) source *= from.strides[axis];
  const double cost = kMoveCost * static_cast<double>(filter.sources.size());
  auto body = [filter = std::move(filter), step = to.strides[axis]](const LoopTile& tile) {
    vectorised([&]<int lanes>() {
      const std::size_t taps = filter.taps;
      for (std::int64_t r = 0; r < tile.rows; ++r) {
        LoopTile line = tile;
        line.rows = 1;
        line.data[1] += r * tile.row_step[1];
        for (std::size_t output = 0; output * taps < filter.sources.size(); ++output) {
          line.data[0] =
              tile.data[0] + r * tile.row_step[0] + static_cast<std::int64_t>(output) * step;
          const std::int64_t* sources = &filter.sources[output * taps];
          const float* weights = &filter.weights[output * taps];
          for_each_vector<lanes, 2>(line, [=](const auto& at) {
            auto sum = weights[0] * at.read(1, sources[0]);
            for (std::size_t k = 1; k < taps; ++k) sum += weights[k] * at.read(1, sources[k]);
            at.write(sum);
          });
        }
      }
    });
  };
  cnn::Shape extents = dims_of(y.desc);
  extents[axis] = 1;
  add_loop_nest(builder, extents, {to, from}, {"resize", cost, std::move(body)});
}

}  // namespace

bool emit_native(Builder& builder, const Group& group, const cnn::ResizeKernel& kernel) {
  const std::string& output = group.outputs().front();
  if (!builder.is_floats(output)) return false;
  const Place x = builder.place(group.head.inputs[0]);
  cnn::Shape shape = dims_of(x.desc);
  shape[3] = builder.shape(output)[3];
  const Desc layout = layout_like(x.desc, shape);
  Place wide{builder.scratch(layout.get_size()), layout};
  add_filter(builder, wide, x, 3, kernel.columns);
  // The graph's outputs are plain. Reordering is cheaper before the rows are enlarged.
  const auto is_output = [&](const cnn::Value& value) { return value.name == output; };
  if (std::ranges::any_of(builder.graph().outputs, is_output) && !is_plain(layout)) {
    wide = builder.copy_of(wide, plain_desc(shape));
  }
  add_filter(builder, define_like(builder, output, wide.desc), wide, 2, kernel.rows);
  return true;
}

}  // namespace hyps::engine
