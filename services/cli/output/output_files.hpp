// Precautions for the files that commands write.
#pragma once

#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::cli {

// Fails if an output is the same file as an input, by any path or link. Empty paths are ignored.
Status check_outputs(const std::vector<std::string>& outputs,
                     const std::vector<std::string>& inputs);

// Tells from a file's content whether hyps has written it.
using IsOwnContent = std::function<bool(std::string_view)>;

// Every command calls this before it writes a file whose name the user has not typed. It fails if
// that would replace anything but an empty file, or one that `is_own` recognises.
Status check_derived_output(const std::filesystem::path& file, const IsOwnContent& is_own = {});

// A name for this process's unfinished version of a file or folder.
std::string temporary_beside(const std::filesystem::path& path);
Status move_into_place(const std::filesystem::path& temporary, const std::filesystem::path& path);

// Writes a file that only its owner and group can read.
Status write_private_file(const std::filesystem::path& path, std::string_view text);

Status make_folder(const std::string& folder);  // It also creates the parents.

}  // namespace hyps::cli
