// The metadata that Ultralytics' exporter writes. Its Python literals are parsed, never evaluated.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/model/cnn/graph.hpp"
#include "common/vision/answer/task.hpp"

namespace hyps::answer {

struct Metadata {
  std::optional<Task> task;
  std::vector<std::string> names;
  cnn::Shape image_size;  // Height and width, or empty.
  KeypointShape keypoints;
  bool has_final_boxes = false;  // The model has built-in NMS or needs none.
  bool is_detr = false;
  bool takes_image_size = false;  // The caller sets it for an input such as orig_target_sizes.
  std::vector<std::string> unreadable;  // Keys whose values were ignored.
};

Metadata parse_metadata(const std::map<std::string, std::string>& properties);

// Rewrites a labels file that is a Python or JSON dictionary or list, or whose names are all in
// quotes, with one plain name per line. Other text is returned unchanged.
Result<std::string> plain_labels(const std::string& text);

// The shape of an NCHW input whose open (negative) extents `imgsz` determines.
std::optional<cnn::Shape> input_shape(const Metadata& metadata, const cnn::Shape& open);

}  // namespace hyps::answer
