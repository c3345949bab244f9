// The common kinds of preprocessing, which `--preprocess` and the key `preprocessing` name.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::image {

struct PreprocessKind {
  const char* name;
  const char* summary;
  Preprocess settings;  // Only the resizing and the values count.
};

const std::vector<PreprocessKind>& preprocess_kinds();
std::vector<std::string> preprocess_kind_names();
// Returns null if there is no such kind.
const PreprocessKind* find_preprocess_kind(std::string_view name);

// The error for an image that is sent to a model whose preprocessing is unknown.
Error unknown_preprocessing();

}  // namespace hyps::image
