// Where a network's input lies on the picture that it was made of: what a detector's boxes need to
// be boxes on the picture. Travels from the ingest to the report partition as a tensor.
#pragma once

#include <string>

#include "common/model/cnn/graph.hpp"

namespace hyps::image {

struct Placement {
  float width = 0;  // of the picture as it was sent, in pixels
  float height = 0;
  // x on the picture is (x on the input - left) * across; y likewise.
  float left = 0;
  float top = 0;
  float across = 1;
  float down = 1;
  float input_width = 0;  // of the network's input, in pixels
  float input_height = 0;
  bool operator==(const Placement&) const = default;
};

cnn::Value placement_value(const std::string& name);  // what its tensor is called and looks like
cnn::Tensor to_tensor(const Placement& placement);
// Nowhere, if that is no tensor of a placement.
Placement placement_of(const cnn::Tensor& tensor);

}  // namespace hyps::image
