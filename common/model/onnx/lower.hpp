// Lowering: rewrites control flow, sequences, quantisation, Attention and CastLike as operators of
// common/model/cnn, so that partitioners and engines see a flat graph.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "common/model/onnx/onnx.hpp"

namespace hyps::onnx {

// A graph as the file has it.
struct SourceGraph {
  cnn::Graph graph;
  std::set<std::string> int8_weights;  // stored as uint8 tensors with the same bytes
  std::vector<SourceGraph> subgraphs;
  // Where a subgraph belongs. Only the names of its inputs are known.
  std::string node;
  std::string attribute;
};

// Whether lower() replaces the operator. `domain` is empty for ONNX's own.
bool is_lowered(const std::string& domain, const std::string& op, int opset);

// Returns the graph unchanged if it has nothing to lower. REQUIRES: check_operators() accepted it.
Result<cnn::Graph> lower(SourceGraph source, Rounding rounding, Int8Weights int8);

}  // namespace hyps::onnx
