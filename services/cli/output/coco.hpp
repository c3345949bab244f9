// Converts saved results to COCO's result format.
#pragma once

#include "common/api/replies/json.hpp"
#include "common/base/result.hpp"

namespace hyps::cli {

// A data set's IDs. Without one, an image's ID is its file's stem, and a category's its class
// number.
struct CocoIds {
  static Result<CocoIds> read(const std::string& annotations);  // The path may be empty.

  struct Image {
    std::vector<std::string> path;  // Its components, beginning with the file's name.
    Json id;
  };
  std::multimap<std::string, Image> images;  // By the file's name.
  std::map<std::string, Json> categories;    // By name, in lower case.
};

// Writes the boxes of a JSON Lines file, and names on standard error what the data set lacks.
Status write_coco(const std::string& results, const CocoIds& ids, const std::string& path);

}  // namespace hyps::cli
