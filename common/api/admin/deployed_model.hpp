// What a client knows about a deployed model.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"

namespace hyps {

struct DeployedModel {
  std::string name;
  std::vector<cnn::Value> inputs;
  std::vector<cnn::Value> outputs;
  std::vector<std::string> labels;
  std::string layout;  // The value of the setting `detector`; empty for other models.
  std::string task;    // Empty for the default.
  std::vector<int> keypoints;
  bool letterboxes = false;
  bool has_regions = false;     // It has windows or second models, and no `inputs` or `outputs`.
  std::string deployment = {};  // It changes with the model's files, windows and second models.
  std::vector<std::string> classes = {};  // If there are any, it reports only these.
  bool refuses_images = false;            // Its preprocessing is unknown.
};

inline Status check_accepts_images(const DeployedModel& model) {
  if (!model.refuses_images) return {};
  return invalid("the preprocessing of " + model.name +
                 " is unknown, so it refuses images; deploy it again with --preprocess");
}

}  // namespace hyps
