// The messages of the DeepStack and CodeProject.AI API. Pure functions.
#pragma once

#include "common/api/replies/json.hpp"
#include "common/cluster/http/form.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::gateway {

struct DetectionRequest {
  Blob image;
  double min_confidence = 0.4;
};

Result<DetectionRequest> parse_detection_request(const http::Form& form);
Json detection_reply(const ImageResult& result, double min_confidence);

}  // namespace hyps::gateway
