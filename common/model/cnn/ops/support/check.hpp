// What shape rules share: checks, whose errors name the node, and outputs.
#pragma once

#include <string>
#include <vector>

#include "common/model/cnn/operator.hpp"

namespace hyps::cnn::ops {

// Every given input is float32.
Status check_floats(const NodeContext& context);
// The first input is float32 and has elements.
Status check_map(const NodeContext& context);
// The first input is no bool.
Status check_number(const NodeContext& context);
Status check_filled(const NodeContext& context);  // the first input has elements
Status check_rank(const NodeContext& context, std::size_t input, std::size_t min, std::size_t max);
Status check_shape(const NodeContext& context, std::size_t input, const char* what,
                   const Shape& expected);

// `axis`, counted from the end if negative, in [0, end). REQUIRES: end = the rank, or one more
// where the position after the last axis is allowed.
Result<std::size_t> normal_axis(const NodeContext& context, std::int64_t axis, std::size_t rank,
                                std::size_t end);
Result<std::size_t> normal_axis(const NodeContext& context, std::int64_t axis, std::size_t rank);
// The attribute `axis`, which is one of the first input's.
Result<std::size_t> axis_of(const NodeContext& context, std::int64_t otherwise);

// Which axes a list names, each once.
Result<std::vector<bool>> marked_axes(const NodeContext& context,
                                      const std::vector<std::int64_t>& axes, std::size_t rank);

// The constant list at an input, of int64 (or int32) or float32; or why there is none.
Result<std::vector<std::int64_t>> constant_integers(const NodeContext& context, std::size_t input,
                                                    const char* what);
Result<std::vector<float>> constant_floats(const NodeContext& context, std::size_t input,
                                           const char* what);
// A list that is an attribute in elder forms of the operator and a constant input in later ones.
Result<std::vector<std::int64_t>> listed_integers(const NodeContext& context, const char* name,
                                                  std::size_t input,
                                                  std::vector<std::int64_t> otherwise = {});

// One output of this type and shape, refused if too large.
Values one_output(const NodeContext& context, DType type, Shape shape);
// One float32 output with at least one element.
Values one_map(const NodeContext& context, Shape shape);
// One output of the first input's type: of any; or of numbers, which are a map if float32, unless
// there may be nothing.
Values one_moved(const NodeContext& context, Shape shape);
Values one_number(const NodeContext& context, Shape shape);
// One map shaped as the first input; the same of what looks at single elements; one of numbers.
Values like_first_input(const NodeContext& context);
Values like_first_element(const NodeContext& context);
Values like_first_number(const NodeContext& context);

// The product of extents [begin, end).
std::int64_t extent_product(const Shape& shape, std::size_t begin, std::size_t end);
// Elements of the first input, and of the first output: one operation each.
std::int64_t input_elements(const NodeContext& context);
std::int64_t output_elements(const NodeContext& context);

}  // namespace hyps::cnn::ops
