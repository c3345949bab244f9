// Decides how a model's images are prepared, or that this is unknown (README.md, "Family
// defaults").
#pragma once

#include <set>
#include <string>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/answer/metadata.hpp"
#include "common/vision/answer/stated_keys.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::answer {

struct Preprocessing {
  image::Preprocess defaults;       // The YAML's keys apply on top of these.
  std::string family;               // The name of the family that the defaults come from.
  std::set<std::string> kind_keys;  // The keys whose defaults come from the stated kind instead.
};

Result<Preprocessing> choose_preprocessing(const cnn::Graph& graph, const Metadata& metadata,
                                           const Reader& reader, const StatedKeys& stated);

// Whether the only input has the shape of one colour or grey image.
bool takes_one_image(const cnn::Graph& graph);

}  // namespace hyps::answer
