// The messages of Frigate's ZeroMQ detector. Pure functions.
#pragma once

#include <vector>

#include "common/api/replies/json.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/types/image_result.hpp"

namespace hyps::gateway::frigate {

// Returns an empty object unless the first frame is a short JSON object.
Json header_of(const std::vector<Blob>& frames);

// The square region of a camera's frame that a detection request holds.
Result<image::Image> image_of(const std::vector<Blob>& frames);

// The detector that is called `file`, with or without its extension.
Result<std::string> detector_for(const std::string& file,
                                 const std::vector<std::string>& detectors);

// Twenty rows of six floats: class, score, top, left, bottom and right, in fractions of the image.
std::string detection_rows(const ImageResult& result, const image::Image& image);
// The protocol has no errors, so this also stands for a failure.
std::string empty_rows();

}  // namespace hyps::gateway::frigate
