// Well-known trained networks that are fetched by their names: models/networks.txt says what they
// are, models/sources.txt where they come from, models/fetch.sh brings them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::cli {

struct Network {
  std::string name;
  std::string licence;
  std::string what;
  std::int64_t bytes = 0;
  std::string sha256 = {};  // of its .onnx
};

// Those of the folder of models that belongs to this program. Errors: not_found (there is none).
Result<std::vector<Network>> networks();

// The file with the names of COCO's 80 classes. Errors: not_found.
Result<std::filesystem::path> coco_labels_file();

// Path of the network's .onnx, with labels and YAML beside it; fetched, if it is not there yet.
Result<std::filesystem::path> fetched(const Network& network);

}  // namespace hyps::cli
