// Precautions for the files that commands write.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::cli {

// Fails if an output is the same file as an input, by any path or link. Empty paths are ignored.
Status check_outputs(const std::vector<std::string>& outputs,
                     const std::vector<std::string>& inputs);

// Writes a file that only its owner and group can read.
Status write_private_file(const std::filesystem::path& path, std::string_view text);

Status make_folder(const std::string& folder);  // It also creates the parents.

}  // namespace hyps::cli
