// What a file to run on says of the shape of an input that leaves its own open.
#pragma once

#include <optional>
#include <string>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"

namespace hyps::cli {

// `yaml`: how a picture becomes the input, as far as it is said. nullopt where the file says
// nothing: what is wrong with it is told when it is read.
std::optional<cnn::Shape> shape_sent(const Blob& payload, const std::string& yaml,
                                     const cnn::Value& open);

}  // namespace hyps::cli
