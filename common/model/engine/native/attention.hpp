// Computes attention for a few queries at a time, so that its score matrix is never in memory.
#pragma once

#include <map>

#include "common/model/cnn/attention.hpp"
#include "common/model/engine/executor/builder.hpp"
#include "common/model/engine/program.hpp"

namespace hyps::engine {

// By the index of the last node.
using Attentions = std::map<std::size_t, cnn::Attention>;

// Makes the last operation of each attention read its inputs, so that fuse() drops the others.
// REQUIRES: a program as lower() gives it.
Attentions take_attentions(const cnn::Graph& graph, Program& program);

void emit_attention(Builder& builder, const cnn::Attention& attention);

}  // namespace hyps::engine
