#include "common/model/cnn/ops/support/check.hpp"

#include <algorithm>

#include "common/model/cnn/limits.hpp"

namespace hyps::cnn::ops {

namespace {

Result<const Tensor*> constant_list(const NodeContext& context, std::size_t input,
                                    const char* what) {
  const Tensor* tensor = context.constants[input];
  if (tensor != nullptr) return tensor;
  return context.unsupported(std::string(what) + " ('" + context.inputs[input].name +
                             "') must be a constant");
}

Error no_list(const NodeContext& context, const Tensor& tensor, const char* what,
              const char* wanted) {
  return context.error(std::string(what) + " must be a list of " + wanted + ", it is " +
                       to_string(tensor.type) + " " + to_string(tensor.shape));
}

}  // namespace

Status check_floats(const NodeContext& context) {
  for (std::size_t i = 0; i < context.inputs.size(); ++i) {
    if (context.has_input(i) && context.inputs[i].type != DType::f32) {
      return context.unsupported("input " + std::to_string(i) + " is " +
                                 to_string(context.inputs[i].type) + "; only float32 is supported");
    }
  }
  return {};
}

Status check_map(const NodeContext& context) {
  if (context.inputs[0].type == DType::f32) return check_filled(context);
  return context.unsupported(std::string("input 0 is ") + to_string(context.inputs[0].type) +
                             "; only float32 is supported");
}

Status check_number(const NodeContext& context) {
  if (context.inputs[0].type != DType::boolean) return {};
  return context.unsupported("arithmetic on bool is not supported");
}

Status check_filled(const NodeContext& context) {
  if (element_count(context.shape(0)) > 0) return {};
  return context.error("its input has no elements");
}

Status check_rank(const NodeContext& context, std::size_t input, std::size_t min, std::size_t max) {
  const std::size_t rank = context.shape(input).size();
  if (rank >= min && rank <= max) return {};
  const std::string wanted = min == max        ? std::to_string(min)
                             : max >= kMaxRank ? "at least " + std::to_string(min)
                                               : std::to_string(min) + " to " + std::to_string(max);
  return context.error("input " + std::to_string(input) + " has shape " +
                       to_string(context.shape(input)) + ", its rank must be " + wanted);
}

Status check_shape(const NodeContext& context, std::size_t input, const char* what,
                   const Shape& expected) {
  if (context.shape(input) == expected) return {};
  return context.error(std::string(what) + " has shape " + to_string(context.shape(input)) +
                       ", expected " + to_string(expected));
}

Result<std::size_t> normal_axis(const NodeContext& context, std::int64_t axis, std::size_t rank,
                                std::size_t end) {
  const auto signed_rank = static_cast<std::int64_t>(rank);
  const std::int64_t normal = axis < 0 ? axis + signed_rank : axis;
  if (normal < 0 || normal >= static_cast<std::int64_t>(end)) {
    return context.error("axis " + std::to_string(axis) + " is outside a tensor of rank " +
                         std::to_string(rank));
  }
  return static_cast<std::size_t>(normal);
}

Result<std::size_t> normal_axis(const NodeContext& context, std::int64_t axis, std::size_t rank) {
  return normal_axis(context, axis, rank, rank);
}

Result<std::size_t> axis_of(const NodeContext& context, std::int64_t otherwise) {
  return normal_axis(context, context.integer("axis", otherwise), context.shape(0).size());
}

Result<std::vector<std::int64_t>> constant_integers(const NodeContext& context, std::size_t input,
                                                    const char* what) {
  HYPS_TRY(const Tensor* tensor, constant_list(context, input, what));
  const bool is_integer = tensor->type == DType::i64 || tensor->type == DType::i32;
  if (!is_integer || tensor->shape.size() > 1) return no_list(context, *tensor, what, "int64");
  if (tensor->type == DType::i32) {
    const auto narrow = tensor->values<std::int32_t>();
    return std::vector<std::int64_t>(narrow.begin(), narrow.end());
  }
  return std::vector<std::int64_t>(tensor->i64().begin(), tensor->i64().end());
}

Result<std::vector<float>> constant_floats(const NodeContext& context, std::size_t input,
                                           const char* what) {
  HYPS_TRY(const Tensor* tensor, constant_list(context, input, what));
  if (tensor->type != DType::f32 || tensor->shape.size() > 1) {
    return no_list(context, *tensor, what, "float32");
  }
  return std::vector<float>(tensor->f32().begin(), tensor->f32().end());
}

Result<std::vector<std::int64_t>> listed_integers(const NodeContext& context, const char* name,
                                                  std::size_t input,
                                                  std::vector<std::int64_t> otherwise) {
  if (context.has_input(input)) return constant_integers(context, input, name);
  return context.integers(name, std::move(otherwise));
}

Result<std::vector<bool>> marked_axes(const NodeContext& context,
                                      const std::vector<std::int64_t>& axes, std::size_t rank) {
  std::vector<bool> marked(rank, false);
  for (const std::int64_t axis : axes) {
    HYPS_TRY(const std::size_t normal, normal_axis(context, axis, rank));
    if (marked[normal]) return context.error("axis " + std::to_string(axis) + " is named twice");
    marked[normal] = true;
  }
  return marked;
}

Values one_output(const NodeContext& context, DType type, Shape shape) {
  if (const std::string fault = shape_fault(shape, type); !fault.empty()) {
    return context.error("its output: " + fault);
  }
  return std::vector<Value>{{"", type, std::move(shape)}};
}

Values one_map(const NodeContext& context, Shape shape) {
  if (std::find(shape.begin(), shape.end(), 0) != shape.end()) {
    return context.error("its output of shape " + to_string(shape) + " has no elements");
  }
  return one_output(context, DType::f32, std::move(shape));
}

Values one_moved(const NodeContext& context, Shape shape) {
  return one_output(context, context.inputs[0].type, std::move(shape));
}

Values one_number(const NodeContext& context, Shape shape) {
  const bool is_map = context.inputs[0].type == DType::f32 && !context.may_be_empty;
  if (is_map) return one_map(context, std::move(shape));
  return one_moved(context, std::move(shape));
}

Values like_first_input(const NodeContext& context) {
  HYPS_CHECK(check_floats(context));
  return one_map(context, context.shape(0));
}

Values like_first_element(const NodeContext& context) {
  HYPS_CHECK(check_floats(context));
  return one_number(context, context.shape(0));
}

Values like_first_number(const NodeContext& context) {
  HYPS_CHECK(check_number(context));
  return one_number(context, context.shape(0));
}

std::int64_t extent_product(const Shape& shape, std::size_t begin, std::size_t end) {
  return element_count({shape.begin() + static_cast<std::ptrdiff_t>(begin),
                        shape.begin() + static_cast<std::ptrdiff_t>(end)});
}

std::int64_t input_elements(const NodeContext& context) { return element_count(context.shape(0)); }

std::int64_t output_elements(const NodeContext& context) {
  return element_count(context.outputs.at(0).shape);
}

}  // namespace hyps::cnn::ops
