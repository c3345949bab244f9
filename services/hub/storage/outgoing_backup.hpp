// The files of a backup that waits on the hub's disk until a client has downloaded it.
#pragma once

#include <filesystem>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/cluster/protocol/refs.hpp"
#include "services/hub/config.hpp"

namespace hyps::hub {

// It is inside the store's folder, so that most of its files are hard links.
std::filesystem::path outgoing_backup_folder(const Config& config);

// The names are relative to `folder`. Errors: io.
Result<std::vector<protocol::FileRef>> list_backup_files(const std::filesystem::path& folder);

// Errors: io.
Result<Blob> read_backup_part(const std::filesystem::path& file, std::uint64_t offset);

}  // namespace hyps::hub
