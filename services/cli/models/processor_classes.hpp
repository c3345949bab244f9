// The image processors of Transformers whose steps hyps knows, with their defaults.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace hyps::cli {

// Returns "ViT" for the names of all versions, such as ViTFeatureExtractor and
// ViTImageProcessorFast. Without a name, it returns the class of the model type, or "".
std::string processor_class(const std::string& name, const std::string& model_type);
// The keys as the class would save them. It is null for an unknown class.
nlohmann::json processor_defaults(const std::string& processor_class);

}  // namespace hyps::cli
