#include "common/model/onnx/read_inputs.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "common/base/shell_word.hpp"
#include "common/model/onnx/support.hpp"
#include "common/model/onnx/tensor_proto.hpp"

namespace hyps::onnx {

namespace {

using Input = ::onnx::ValueInfoProto;
using Inputs = std::vector<const Input*>;
using Dimension = ::onnx::TensorShapeProto::Dimension;

bool is_open(const Dimension& dimension) {
  return !dimension.has_dim_value() || dimension.dim_value() < 0;
}

bool has_open_shape(const Input& input) {
  const auto& type = input.type().tensor_type();
  return !type.has_shape() ||
         std::any_of(type.shape().dim().begin(), type.shape().dim().end(), is_open);
}

std::string name_of(const Dimension& dimension) {
  if (!is_open(dimension)) return std::to_string(dimension.dim_value());
  return dimension.dim_param().empty() ? "?" : dimension.dim_param();
}

// "[batch, 3, height, width]"
std::string shape_text(const Input& input) {
  const auto& type = input.type().tensor_type();
  if (!type.has_shape()) return "[of any shape]";
  std::vector<std::string> names;
  for (const Dimension& dimension : type.shape().dim()) names.push_back(name_of(dimension));
  return fmt::format("[{}]", fmt::join(names, ", "));
}

std::string list_of(const Inputs& inputs) {
  std::vector<std::string> list;
  for (const Input* input : inputs) {
    list.push_back(fmt::format("'{}' {}", input->name(), shape_text(*input)));
  }
  return fmt::format("{}", fmt::join(list, ", "));
}

// A shape that such an input probably accepts: an image of 224 x 224, or a short sequence.
cnn::Shape likely_shape(const Input& input) {
  constexpr std::int64_t kSide = 224;
  constexpr std::int64_t kTokens = 16;
  constexpr std::int64_t kChannels = 3;
  const auto& type = input.type().tensor_type();
  if (!type.has_shape()) return {1, kChannels, kSide, kSide};
  const auto& axes = type.shape().dim();
  const auto has_channels = [](const Dimension& axis) {
    return is_open(axis) ? axis.dim_param().find("chan") != std::string::npos
                         : axis.dim_value() <= 4;
  };
  const auto named = std::find_if(axes.begin() + 1, axes.end(), has_channels);
  const auto channels = axes.size() != 4 ? -1 : named == axes.end() ? 1 : named - axes.begin();
  const std::int64_t usual =
      axes.size() == 2 && type.elem_type() != ::onnx::TensorProto::FLOAT ? kTokens : kSide;
  cnn::Shape shape;
  for (const Dimension& axis : axes) {
    const std::int64_t likely = shape.empty()                   ? 1
                                : std::ssize(shape) == channels ? kChannels
                                                                : usual;
    shape.push_back(is_open(axis) ? likely : axis.dim_value());
  }
  return shape;
}

// Which dimension is open, what the whole shape is, and how to give it.
Error question(const Input& input) {
  const auto& type = input.type().tensor_type();
  const cnn::Shape example = likely_shape(input);
  const std::string what = type.has_shape()
                               ? fmt::format("its shape {} is dynamic", shape_text(input))
                               : "it has no shape";
  return invalid(fmt::format("{}; specify its shape, as in --input {}={}", what,
                             shell_word(input.name()), cnn::to_string(example)));
}

// A batch size left open is one image at a time; anything else must be known.
Result<cnn::Shape> own_shape(const Input& input) {
  const auto& type = input.type().tensor_type();
  if (!type.has_shape()) return question(input);
  cnn::Shape shape;
  for (const Dimension& dimension : type.shape().dim()) {
    if (is_open(dimension) && !shape.empty()) return question(input);
    shape.push_back(is_open(dimension) ? 1 : dimension.dim_value());
  }
  return shape;
}

Status check_wanted(const Input& input, const cnn::Shape& wanted) {
  const auto& type = input.type().tensor_type();
  if (!type.has_shape()) return {};
  bool fits = std::cmp_equal(wanted.size(), type.shape().dim_size());
  for (std::size_t axis = 0; fits && axis < wanted.size(); ++axis) {
    const Dimension& dimension = type.shape().dim(static_cast<int>(axis));
    fits = is_open(dimension) || dimension.dim_value() == wanted[axis];
  }
  if (fits) return {};
  return invalid(fmt::format("its shape is {}, which is incompatible with {}", shape_text(input),
                             cnn::to_string(wanted)));
}

// `wanted`: nullptr if nobody has said.
Result<cnn::Value> read_input(const Input& input, const cnn::Shape* wanted) {
  if (!input.type().has_tensor_type()) return Error{ErrorKind::unsupported, "it is not a tensor"};
  cnn::Value value;
  value.name = input.name();
  HYPS_TRY(value.type, dtype_of(input.type().tensor_type().elem_type()));
  if (wanted != nullptr) {
    HYPS_CHECK(check_wanted(input, *wanted));
    value.shape = *wanted;
  } else {
    HYPS_TRY(value.shape, own_shape(input));
  }
  HYPS_CHECK(check_shape(value.shape));
  return value;
}

Status check_constant(const Input& input, const cnn::Tensor& tensor) {
  HYPS_TRY(const cnn::Value value, read_input(input, &tensor.shape));
  if (value.type == tensor.type) return {};
  return invalid(fmt::format("its type is {}, but the given tensor is {}; save the tensor as {}",
                             cnn::to_string(value.type), cnn::to_string(tensor.type),
                             cnn::to_string(value.type)));
}

// The input that a shape without a name is meant for.
Result<const Input*> unnamed(const Inputs& inputs, const cnn::Shape& shape) {
  Inputs open;
  for (const Input* input : inputs) {
    if (has_open_shape(*input)) open.push_back(input);
  }
  if (open.size() == 1) return open[0];
  if (open.empty() && inputs.size() == 1) return inputs[0];
  return invalid(fmt::format(
      "the shape {} needs an input name, as in --input {}={}; the model's inputs are {}",
      cnn::to_string(shape), inputs.empty() ? "NAME" : shell_word(inputs[0]->name()),
      cnn::to_string(shape), list_of(inputs)));
}

Status check_names(const Inputs& inputs, const GivenInputs& given) {
  std::vector<std::string> names;
  for (const auto& [name, shape] : given.shapes) names.push_back(name);
  for (const auto& [name, tensor] : given.constants) names.push_back(name);
  for (const std::string& name : names) {
    const auto is_it = [&](const Input* input) { return input->name() == name; };
    if (std::any_of(inputs.begin(), inputs.end(), is_it)) continue;
    return invalid(
        fmt::format("there is no input '{}'; the model's inputs are {}", name, list_of(inputs)));
  }
  return {};
}

// The shape as the file has it, open extents as -1.
cnn::Shape open_shape(const Input& input) {
  cnn::Shape shape;
  for (const Dimension& dimension : input.type().tensor_type().shape().dim()) {
    shape.push_back(is_open(dimension) ? -1 : dimension.dim_value());
  }
  return shape;
}

Result<Inputs> inputs_of(const ::onnx::GraphProto& proto, const cnn::Graph& graph) {
  Inputs inputs;
  for (const Input& input : proto.input()) {
    if (input.name().empty()) return invalid("an input has no name");
    if (!graph.is_weight(input.name())) inputs.push_back(&input);
  }
  return inputs;
}

}  // namespace

void ask_for_shapes(const ::onnx::GraphProto& proto, const ShapeOf& shape_of, GivenInputs& given) {
  if (!given.shape.empty()) return;  // it is meant for the one that is open
  std::set<std::string> weights;
  for (const auto& weight : proto.initializer()) weights.insert(weight.name());
  for (const Input& input : proto.input()) {
    const std::string& name = input.name();
    const auto type = dtype_of(input.type().tensor_type().elem_type());
    const bool fixed = weights.contains(name) || given.constants.contains(name) ||
                       given.shapes.contains(name) || !has_open_shape(input);
    if (fixed || !type) continue;
    const auto shape = shape_of({name, *type, open_shape(input)});
    if (shape && check_wanted(input, *shape)) given.shapes[name] = *shape;
  }
}

Status read_inputs(const ::onnx::GraphProto& proto, const GivenInputs& given, cnn::Graph& graph) {
  HYPS_TRY(const Inputs inputs, inputs_of(proto, graph));
  HYPS_CHECK(check_names(inputs, given));
  Inputs open;
  for (const Input* input : inputs) {
    const auto constant = given.constants.find(input->name());
    if (constant == given.constants.end()) {
      open.push_back(input);
      continue;
    }
    if (const Status fits = check_constant(*input, constant->second); !fits) {
      return fits.error().about(fmt::format("input '{}'", input->name()));
    }
    graph.weights.emplace(*constant);
  }
  if (open.empty() && !inputs.empty()) {
    return invalid(
        "every input is constant; do not pass a file for the input that changes from job to job");
  }
  const Input* shaped = nullptr;
  if (!given.shape.empty()) {
    HYPS_TRY(shaped, unnamed(open, given.shape));
  }
  for (const Input* input : open) {
    const auto shape = given.shapes.find(input->name());
    const cnn::Shape* wanted = shape != given.shapes.end() ? &shape->second
                               : input == shaped           ? &given.shape
                                                           : nullptr;
    auto value = read_input(*input, wanted);
    if (!value) return value.error().about(fmt::format("input '{}'", input->name()));
    graph.inputs.push_back(std::move(value).value());
  }
  return {};
}

}  // namespace hyps::onnx
