#include "common/model/cnn/ops/support/indexing.hpp"

#include <algorithm>

#include "common/model/cnn/ops/support/elements.hpp"
#include "common/model/cnn/ops/support/moving.hpp"

namespace hyps::cnn::ops {

namespace {

using Places = Result<std::vector<std::int64_t>>;

Error do_not_fit(const NodeContext& context) {
  return context.error("indices of shape " + to_string(context.shape(1)) +
                       " do not fit an input of shape " + to_string(context.shape(0)));
}

// ---- Elements

Status check_elements(const NodeContext& context) {
  HYPS_TRY(const std::size_t axis, axis_of(context, 0));
  const Shape& data = context.shape(0);
  const Shape& indices = context.shape(1);
  if (indices.size() != data.size()) return do_not_fit(context);
  for (std::size_t i = 0; i < data.size(); ++i) {
    if (i != axis && indices[i] > data[i]) return do_not_fit(context);
  }
  return check_indices(context, {data[axis]});
}

Shape shape_of_indices(const NodeContext& context) { return context.shape(1); }

Places places_of_elements(const NodeContext& context, const Tensor& indices) {
  const std::size_t axis = axis_of(context, 0).value();
  const Shape strides = strides_of(context.shape(0));
  HYPS_TRY(auto places, indices_within(context, indices, {context.shape(0)[axis]}));
  auto place = places.begin();
  if (places.empty()) return places;
  for_each_position(indices.shape, [&](const Shape& position) {
    *place = offset_of(position, strides) + (*place - position[axis]) * strides[axis];
    ++place;
  });
  return places;
}

// ---- Rows

// The axes that both inputs share, and those of the data that a row of indices names.
struct RowAxes {
  std::ptrdiff_t shared = 0;
  std::ptrdiff_t named = 0;
};
RowAxes row_axes(const NodeContext& context) {
  return {context.integer("batch_dims", 0), context.shape(1).back()};
}

Shape named_extents(const NodeContext& context) {
  const auto [shared, named] = row_axes(context);
  const auto begin = context.shape(0).begin() + shared;
  return {begin, begin + named};
}

Status check_rows(const NodeContext& context) {
  const Shape& data = context.shape(0);
  const Shape& indices = context.shape(1);
  if (indices.empty()) return do_not_fit(context);
  const auto [shared, named] = row_axes(context);
  if (shared < 0 || shared >= std::min(std::ssize(data) + 1, std::ssize(indices)) ||
      named > std::ssize(data) - shared ||
      !std::equal(data.begin(), data.begin() + shared, indices.begin())) {
    return do_not_fit(context);
  }
  return check_indices(context, named_extents(context));
}

Shape shape_of_rows(const NodeContext& context) {
  const auto [shared, named] = row_axes(context);
  const Shape& data = context.shape(0);
  Shape shape(context.shape(1).begin(), context.shape(1).end() - 1);
  shape.insert(shape.end(), data.begin() + shared + named, data.end());
  return shape;
}

Places places_of_rows(const NodeContext& context, const Tensor& indices) {
  const Shape& data = context.shape(0);
  const Shape extents = named_extents(context);
  const auto shared = static_cast<std::size_t>(row_axes(context).shared);
  const Shape strides = strides_of(data);
  HYPS_TRY(const auto within, indices_within(context, indices, extents));
  const auto rows = extent_product(indices.shape, 0, indices.shape.size() - 1);
  const auto batches = extent_product(data, 0, shared);
  const auto image = extent_product(data, shared, data.size());
  std::vector<std::int64_t> places;
  for (std::int64_t row = 0; row < rows; ++row) {
    std::int64_t place = row / (rows / batches) * image;
    for (std::size_t i = 0; i < extents.size(); ++i) {
      place += within[places.size() * extents.size() + i] * strides[shared + i];
    }
    places.push_back(place);
  }
  return places;
}

// ---- Updates

// What takes the place of `old`; both are Wide.
template <typename Number>
Number combined(const std::string& reduction, Number old, Number update) {
  if (reduction == "add") return old + update;
  if (reduction == "mul") return old * update;
  if (reduction == "max") return std::max(old, update);
  if (reduction == "min") return std::min(old, update);
  return update;
}

template <typename Element>
Tensor scatter(const std::string& reduction, const Operands& inputs,
               const std::vector<std::int64_t>& places) {
  const auto data = inputs[0]->values<Element>();
  const auto updates = inputs[2]->values<Element>();
  const std::size_t size = updates.size() / std::max<std::size_t>(places.size(), 1);
  std::vector<Element> y(data.begin(), data.end());
  for (std::size_t i = 0; i < updates.size(); ++i) {
    Element& y_i = y[static_cast<std::size_t>(places[i / size]) + i % size];
    const Wide<Element> old(y_i);
    y_i = static_cast<Element>(combined(reduction, old, Wide<Element>(updates[i])));
  }
  return {inputs[0]->type, inputs[0]->shape, Blob::of(std::move(y))};
}

Status check_updates(const NodeContext& context, const Shape& expected) {
  const std::string reduction = context.text("reduction", "none");
  const auto known = {"none", "add", "mul", "max", "min"};
  if (std::find(known.begin(), known.end(), reduction) == known.end()) {
    return context.error("there is no reduction '" + reduction + "'");
  }
  if (reduction != "none") HYPS_CHECK(check_number(context));
  if (context.inputs[2].type != context.inputs[0].type) {
    return context.error("inputs 0 and 2 differ in type");
  }
  return check_shape(context, 2, "the tensor of updates", expected);
}

}  // namespace

const Naming kElements{check_elements, shape_of_indices, places_of_elements};
const Naming kRows{check_rows, shape_of_rows, places_of_rows};

Result<std::vector<std::int64_t>> indices_within(const NodeContext& context, const Tensor& indices,
                                                 const Shape& extents) {
  const auto count = static_cast<std::size_t>(element_count(indices.shape));
  std::vector<std::int64_t> within;
  within.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    const auto index = element_as<std::int64_t>(indices, i);
    const std::int64_t extent = extents[i % extents.size()];
    if (index < -extent || index >= extent) {
      return context.error("index " + std::to_string(index) + " is outside an extent of " +
                           std::to_string(extent));
    }
    within.push_back(index < 0 ? index + extent : index);
  }
  return within;
}

Status check_indices(const NodeContext& context, const Shape& extents) {
  const DType type = context.inputs[1].type;
  if (type != DType::i64 && type != DType::i32) {
    return context.error(std::string("the indices are ") + to_string(type) + " instead of int64");
  }
  if (context.constants[1] == nullptr) return {};
  const auto within = indices_within(context, *context.constants[1], extents);
  return within ? Status() : within.error();
}

Operator gathering(const Operator& op, const Naming& naming) {
  const auto outputs = [=](const NodeContext& context) -> Values {
    HYPS_CHECK(naming.check(context));
    return one_moved(context, naming.shape(context));
  };
  const auto reference = [=](const NodeContext& context,
                             const Operands& inputs) -> Result<std::vector<Tensor>> {
    HYPS_TRY(const auto places, naming.places(context, *inputs[1]));
    const Value& output = context.outputs[0];
    const std::size_t size = size_of(output.type);
    const auto count = std::ssize(places);
    const auto part = static_cast<std::size_t>(output.bytes() / std::max(count, std::ptrdiff_t{1}));
    return std::vector{assembled(output, count, [&](std::size_t i, const auto& append) {
      append(*inputs[0], static_cast<std::size_t>(places[i]) * size, part);
    })};
  };
  return op.inheriting({.outputs = outputs, .reference = reference});
}

Operator scattering(const Operator& op, const Naming& naming) {
  const auto outputs = [=](const NodeContext& context) -> Values {
    HYPS_CHECK(naming.check(context));
    HYPS_CHECK(check_updates(context, naming.shape(context)));
    return one_moved(context, context.shape(0));
  };
  const auto reference = [=](const NodeContext& context,
                             const Operands& inputs) -> Result<std::vector<Tensor>> {
    HYPS_TRY(const auto places, naming.places(context, *inputs[1]));
    return std::vector{with_element(inputs[0]->type, [&](auto element) {
      return scatter<decltype(element)>(context.text("reduction", "none"), inputs, places);
    })};
  };
  return op.inheriting({.outputs = outputs, .reference = reference});
}

}  // namespace hyps::cnn::ops
