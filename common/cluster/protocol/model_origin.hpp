// Where a deployment came from. It affects no result, so it is not part of the revision.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

namespace hyps::protocol {

struct ModelOrigin {
  // The options of `hyps deploy` that the ModelSpec does not show, such as the paths of files.
  std::map<std::string, std::vector<std::string>> arguments = {};
  // It identifies all options and the files' contents. It is empty if they were not recorded.
  std::string fingerprint = {};
  // A converted model without a fingerprint has its former preprocess.yaml here.
  std::string former_reading = {};
  std::string commit = {};  // Only a model from Hugging Face has one.
  std::string digest = {};  // Only a model that gives embeddings has one, for `hyps search`.
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(ModelOrigin, arguments, fingerprint, former_reading,
                                                commit, digest)

}  // namespace hyps::protocol
