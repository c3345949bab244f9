// Pictures with what was found drawn in (--draw).
#pragma once

#include <functional>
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

// A .jpg in this folder for each of these files. Where names would collide, the copy gets the
// file's whole path. A file that `is_new` also collides with the copies that exist.
std::vector<std::string> drawn_names(const std::vector<std::string>& pictures,
                                     const std::string& folder,
                                     const std::function<bool(const std::string&)>& is_new = {});

// Fails if a copy would replace an input, or any other file that hyps has not drawn. A command
// calls it before its work.
Status check_drawn(const std::vector<std::string>& copies, const std::vector<std::string>& inputs);

// Creates the folder, and replaces only a file that hyps has drawn.
Status write_drawn(const Blob& picture, const ImageResult& result, const std::string& file);

}  // namespace hyps::cli
