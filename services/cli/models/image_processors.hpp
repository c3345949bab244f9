// Translates the preprocessing of Transformers and timm into the keys of a model's YAML file.
// Each function throws a std::exception for a malformed value, and adds a step that hyps cannot
// apply to `files.problems`. The JSON has no null members.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "services/cli/models/transformers_files.hpp"

namespace hyps::cli {

// An absent key has the default of the processor's class. If the JSON names no class,
// `files.model_type` decides.
void read_image_processor(const nlohmann::json& json, TransformersFiles& files);
// Reads timm's `pretrained_cfg`.
void read_timm_processor(const nlohmann::json& json, TransformersFiles& files);

}  // namespace hyps::cli
