// Operator: everything hyps knows of one ONNX operator, in one file of ops/. A new operator is one
// new file there: ops/max_pool.cpp defines `Operator hyps::cnn::ops::max_pool()`, and the build
// collects all of them into the table behind find_operator. Partitioners and engines ask the
// operator; they hold no list of names.
#pragma once

#include <functional>
#include <optional>
#include <string_view>
#include <vector>

#include "common/model/cnn/form.hpp"
#include "common/model/cnn/kernel.hpp"
#include "common/model/cnn/region.hpp"

namespace hyps::cnn {

// A node with what is known of its surroundings. Borrows node and constants.
struct NodeContext {
  const Node& node;
  int opset = 0;
  std::vector<Value> inputs;             // shape and type; an empty name where omitted
  std::vector<const Tensor*> constants;  // the weight, where the input is one; else nullptr
  std::vector<Value> outputs;            // empty while inferring
  bool may_be_empty = false;             // maps may have no elements: there was nothing to find

  [[nodiscard]] bool has_input(std::size_t i) const {
    return i < inputs.size() && !inputs[i].name.empty();
  }
  [[nodiscard]] const Shape& shape(std::size_t i) const { return inputs.at(i).shape; }
  // The attribute, or the default where it is absent or of another kind.
  [[nodiscard]] std::int64_t integer(const char* name, std::int64_t otherwise) const;
  [[nodiscard]] float real(const char* name, float otherwise) const;
  [[nodiscard]] std::string text(const char* name, const char* otherwise) const;
  [[nodiscard]] std::vector<std::int64_t> integers(const char* name,
                                                   std::vector<std::int64_t> otherwise = {}) const;
  [[nodiscard]] Error error(const std::string& why) const;        // invalid, "Conv 'conv1': <why>"
  [[nodiscard]] Error unsupported(const std::string& why) const;  // understood, and refused
};
// REQUIRES: the node's inputs are weights or have a Value in the graph.
NodeContext context_of(const Graph& graph, const Node& node);

// How a node takes part in layers (what the partitioners may cut between).
enum class LayerRole {
  starts,   // a layer begins here: Conv, Gemm, pooling
  follows,  // belongs to the layer before it: Relu, BatchNormalization, Add, Concat
  leads,    // belongs to the layer after it: Flatten, Reshape, Pad
};

// Horizontal partitioning: the node that computes only `range` of output axis `axis`, and which
// part of each input it needs. The node keeps its name and value names; the cutter renames.
struct NodeSlice {
  Node node;
  struct Part {
    int axis = -1;  // -1: the whole input
    Range range;
  };
  std::vector<Part> inputs;                 // one for each input of the node
  std::map<std::size_t, Tensor> constants;  // what takes the place of an input (Resize's sizes)
};

// Fused tile partitioning: the node that computes a region of its outputs, and which region of each
// input it needs. Batch and channels of a map are whole. The node keeps its name and value names.
struct NodeTile {
  Node node;
  // What the node gives, counted in the whole output. It holds the region that was asked for, and
  // only that part has the numbers of the whole output.
  Region output;
  std::vector<Region> inputs;               // one for each input of the node
  std::map<std::size_t, Tensor> constants;  // what takes the place of an input (Pad's amounts)
};

using Values = Result<std::vector<Value>>;
using Operands = std::vector<const Tensor*>;  // as the node's inputs, omitted ones nullptr

// What an operator is asked of a node.
template <typename Answer, typename... More>
using Question = std::function<Answer(const NodeContext&, More...)>;

// An operator states what makes it different. What it leaves out is as its family has it
// (inheriting), and what the family leaves out is as said here.
struct Operator {
  std::string_view type{};  // ONNX op_type
  bool internal = false;    // ONNX does not have it; the importer creates it.
  int opset_min = 7;
  int opset_max = 23;         // nothing that these operators do changed up to here
  std::vector<Form> forms{};  // the elder first. Left out: one input, no attributes
  // ONNX's name of an output that is refused where something reads it.
  std::string_view refused_output{};
  // Outputs from this one on are optional: fold_constants drops them where nothing reads them.
  std::size_t required_outputs = 1;
  // The first output always is the first input (Identity): fold_constants removes the node.
  bool passes_through = false;
  // The outputs follow from the inputs' shapes alone (Shape): fold_constants makes them constants,
  // and reference() reads no input.
  bool reads_shapes_only = false;
  // The axis of the output that is as long as data says (NonMaxSuppression): `outputs` gives the
  // most, and reference() what there is.
  int measured_axis = -1;
  LayerRole role = LayerRole::follows;
  bool pooling = false;  // an optional split point follows it (feature maps are small there)

  // Shape rule: the outputs' types and shapes (names are filled by the caller), or why it does not
  // fit. Must check everything that reference() and kernel() rely on; the form is checked before.
  Question<Values> outputs{};

  // Floating-point operations of one run (multiply-add counts as two). Left out: none.
  Question<std::int64_t> flops{};

  // Scalar reference, plain loops in a fixed order. Fails only where data names a place outside a
  // tensor.
  Question<Result<std::vector<Tensor>>, const Operands&> reference{};

  // The fast form. Left out: none but the reference.
  Question<Kernel> kernel{};

  // The output axis along which this operator may start an H-partition (FC: the neurons; Conv: the
  // channels), or -1. Only for LayerRole::starts. Left out: -1.
  Question<int> slice_axis{};

  // The slice, or nullopt if that range of that axis cannot be computed from slices of the inputs.
  // Followers are asked too: an element-wise operator passes the range on to its inputs. Left out:
  // never.
  Question<std::optional<NodeSlice>, int, Range> slice{};

  // The tile: `output` has a range for each axis of the first output from the third on; further
  // outputs are cut alike. Its numbers are, bit for bit, those of the whole. nullopt if they cannot
  // be had from regions of the inputs, or if `output` is no such region. Left out: never.
  Question<std::optional<NodeTile>, const Region&> tile{};

  // The gate: checks the node's form, then asks `outputs`.
  [[nodiscard]] Values infer(const NodeContext& context) const;

  // This operator, with the family's forms and answers where it has none of its own.
  [[nodiscard]] Operator inheriting(const Operator& family) const;
};

const Operator* find_operator(std::string_view type);  // nullptr when unknown
// How partitioners and engines see a node: one whose shapes data decides (measured.hpp) follows the
// others, is never cut, and runs as reference. REQUIRES: infer_shapes succeeded.
const Operator* acting_operator(const Graph& graph, const Node& node);
const std::vector<Operator>& all_operators();  // sorted by type

}  // namespace hyps::cnn
