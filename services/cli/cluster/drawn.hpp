// Pictures with what was found drawn in (--draw).
#pragma once

#include <string>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/vision/drawing/drawing.hpp"

namespace hyps::cli {

// What is drawn for a result.
std::vector<drawing::Mark> marks_of(const ImageResult& result);

// The picture as a JPEG with boxes and names, or with the best class in its corner. Errors: invalid
// (no picture).
Result<std::string> drawn(const Blob& picture, const ImageResult& result,
                          const std::vector<drawing::Mark>& more = {});

// A .jpg for each of these files, which may share a name, in this folder.
std::vector<std::string> drawn_names(const std::vector<std::string>& pictures,
                                     const std::string& folder);

// Writes it; creates the folder.
Status write_drawn(const Blob& picture, const ImageResult& result, const std::string& file);

}  // namespace hyps::cli
