// Concatenation along the channels or pixels: parts that were not written into the result's memory
// (joins.hpp) are copied into it.
#include <algorithm>

#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

bool same_place(const Place& a, const Place& b) {
  return a.buffer == b.buffer && a.offset == b.offset && a.desc == b.desc;
}

// Where the parts would be in `whole`.
std::vector<Place> slots_of(const Place& whole, const std::vector<Place>& parts, std::size_t axis) {
  std::vector<Place> slots;
  std::int64_t begin = 0;
  for (const auto& part : parts) {
    slots.push_back((axis == 1 ? channels_of : pixels_from)(whole, begin, dims_of(part.desc)));
    begin += dims_of(part.desc)[axis];
  }
  return slots;
}

}  // namespace

bool emit_last(Builder& builder, const Group& group, const cnn::ConcatKernel& kernel) {
  const auto& inputs = group.head.inputs;
  const auto is_floats = [&](const std::string& input) { return builder.is_floats(input); };
  const auto axis = static_cast<std::size_t>(kernel.axis);
  if ((axis != 1 && !joins_pixels(builder.graph(), group.head)) ||
      !std::ranges::all_of(inputs, is_floats))
    return false;
  std::vector<Place> parts;
  parts.reserve(inputs.size());
  for (const auto& input : inputs) parts.push_back(builder.place(input));
  const auto& output = group.outputs().front();

  // They may make up the result where they are: as the first parts of a wider one.
  const auto first = pixels_of(parts[0].desc);
  if (axis == 1 && parts.size() > 1 && first && first->stride >= builder.shape(output)[1]) {
    const auto view = channels_of(parts[0], 0, builder.shape(output));
    if (std::ranges::equal(slots_of(view, parts, axis), parts, same_place)) {
      builder.define_at(output, view);
      return true;
    }
  }
  const bool defined = builder.is_defined(output);
  if (defined ? !pixels_of(builder.place(output).desc) : axis != 1) return false;
  const auto whole = defined ? builder.place(output) : define_last(builder, output);
  const auto slots = slots_of(whole, parts, axis);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (!same_place(parts[i], slots[i])) builder.copy(parts[i], slots[i]);
  }
  return true;
}

}  // namespace hyps::engine
