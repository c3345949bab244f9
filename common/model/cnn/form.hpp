// Form: how ONNX lets a node of an operator be written: with which inputs, outputs and attributes.
// Opsets change it, mostly by making an input of what was an attribute.
#pragma once

#include <string_view>
#include <vector>

#include "common/model/cnn/graph.hpp"

namespace hyps::cnn {

inline constexpr std::size_t kAny = static_cast<std::size_t>(-1);

// In the order of the alternatives of Attribute.
enum class AttributeKind : std::size_t { integer, real, text, integers, reals, tensor };

struct AttributeRule {
  std::string_view name;
  AttributeKind kind;
};

struct Form {
  struct Count {
    std::size_t min = 1;
    std::size_t max = 1;
  };

  int since = 0;  // opset
  Count inputs{};
  std::vector<AttributeRule> attributes{};
  std::size_t outputs = 1;  // at most
};

// "Conv 'conv1': <why>".
Error error_in(const Node& node, ErrorKind kind, const std::string& why);

// The number of inputs and outputs fits, those that must be there are, and every attribute is known
// and of its kind (one that nobody reads would silently change what the model means).
Status check_form(const Node& node, const Form& form);

}  // namespace hyps::cnn
