// Recognises model files of other formats, so that an error can say how to convert them.
#pragma once

#include <string_view>

#include "common/base/result.hpp"

namespace hyps::onnx {

// Errors: invalid, with the format's name and the commands that convert it.
Status refuse_foreign_format(std::string_view bytes);
// A clone without Git LFS has a short text in place of each large file.
Status refuse_lfs_pointer(std::string_view bytes);

}  // namespace hyps::onnx
