// Saves a backup of the hub's store on this machine.
#pragma once

#include <filesystem>
#include <string>

#include "common/cluster/client/client.hpp"

namespace hyps::cli {

// Downloads the files that `reply` lists, and returns the absolute path of `folder`. The folder
// appears only when it is complete, and only its owner can read it.
// Errors: invalid (something other than an empty folder is there); io; those of Client::fetch().
Result<std::string> download_backup(client::Client& client, const nlohmann::json& reply,
                                    const std::filesystem::path& folder);

}  // namespace hyps::cli
