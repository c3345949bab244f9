// Proposes layouts for outputs whose names reveal nothing.
#pragma once

#include <string>
#include <vector>

#include "common/model/cnn/graph.hpp"

namespace hyps::answer {

// Returns YAML texts, the more common layouts first. Many will not fit, which resolve() and
// detect() find out. `tensors` are the outputs for some image; they show where keypoints are.
std::vector<std::string> propose_layouts(const std::vector<cnn::Value>& outputs,
                                         const std::vector<cnn::Tensor>& tensors);

}  // namespace hyps::answer
