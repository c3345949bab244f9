#include "common/model/engine/onednn/api.hpp"

#include <algorithm>
#include <unordered_map>

namespace hyps::engine {
namespace {

#if DNNL_VERSION_MAJOR >= 3

std::int64_t position_of(const MemoryLayout& layout, cnn::Shape index) {
  std::int64_t position = 0;
  std::int64_t step = 1;
  for (auto block = layout.blocks.rbegin(); block != layout.blocks.rend(); ++block) {
    auto& along = index[static_cast<std::size_t>(block->first)];
    position += along % block->second * step;
    along /= block->second;
    step *= block->second;
  }
  for (std::size_t axis = 0; axis < index.size(); ++axis) {
    position += index[axis] * layout.strides[axis];
  }
  return position;
}

// Into blocks that are not full, 3.7.2 puts some weights where others belong.
bool is_misplaced(const Desc& to) {
  const auto layout = layout_of(to);
  return layout.blocked && !layout.blocks.empty() && to.get_padded_dims() != to.get_dims();
}

void copy_each(const dnnl::memory& from, const dnnl::memory& to, float factor) {
  const auto source = layout_of(from.get_desc());
  const auto target = layout_of(to.get_desc());
  const auto* x = static_cast<const float*>(from.get_data_handle());
  auto* y = static_cast<float*>(to.get_data_handle());
  std::fill_n(y, to.get_desc().get_size() / sizeof(float), 0.0F);
  const auto dims = dims_of(to.get_desc());
  cnn::Shape index(dims.size(), 0);
  for (auto left = cnn::element_count(dims); left > 0; --left) {
    y[position_of(target, index)] = factor * x[position_of(source, index)];
    for (std::size_t axis = dims.size(); axis-- > 0 && ++index[axis] == dims[axis];) {
      index[axis] = 0;
    }
  }
}

#endif

}  // namespace

void copy_scaled(const dnnl::engine& engine, const dnnl::memory& from, const dnnl::memory& to,
                 float factor) {
  dnnl::primitive_attr attributes;
  std::unordered_map<int, dnnl::memory> arguments{{DNNL_ARG_FROM, from}, {DNNL_ARG_TO, to}};
#if DNNL_VERSION_MAJOR < 3
  if (factor != 1) attributes.set_output_scales(0, {factor});
#else
  if (is_misplaced(to.get_desc())) return copy_each(from, to, factor);
  if (factor != 1) {
    attributes.set_scales_mask(DNNL_ARG_FROM, 0);
    const Desc one({1}, dnnl::memory::data_type::f32, dnnl::memory::format_tag::a);
    arguments.emplace(DNNL_ARG_ATTR_SCALES | DNNL_ARG_FROM, dnnl::memory(one, engine, &factor));
  }
#endif
  dnnl::stream stream(engine);
  const dnnl::reorder::primitive_desc how(engine, from.get_desc(), engine, to.get_desc(),
                                          attributes);
  dnnl::reorder(how).execute(stream, arguments);
  stream.wait();
}

}  // namespace hyps::engine
