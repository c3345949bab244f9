// Finds the arithmetic in which this processor computes a network fastest.
#pragma once

#include "common/model/engine/engine.hpp"
#include "common/plan/bundle/fast.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::worker {

struct Arithmetic {
  std::string name;  // "fp32", "fp16", "int8" or "int8+fp16"
  cnn::Graph graph;
};

// Tests fp16 against fp32, and times each candidate. If `chosen` is the name from an earlier call,
// it returns that one without measuring.
Result<Arithmetic> fastest_arithmetic(const cnn::Graph& network, const bundle::Fast& fast,
                                      const image::Preprocess& settings, engine::Engine& engine,
                                      const std::string& chosen = {});

}  // namespace hyps::worker
