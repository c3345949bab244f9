// Files below a store that nobody reads without its key.
#pragma once

#include <rocksdb/env.h>

#include <filesystem>
#include <memory>
#include <string>

#include "common/base/result.hpp"

namespace hyps::store {

// RocksDB's way to encrypted files: AES-256 in counter mode; a file's first bytes say so, name the
// key and have the random number from which its counter runs. Reading one of another key is
// Corruption. Errors: invalid (the key has not 32 bytes); io.
Result<std::unique_ptr<rocksdb::Env>> make_encrypted_env(const std::string& key);

// Whether the file was written through such an Env.
bool is_encrypted_file(const std::filesystem::path& file);

// Whether the file ends inside its encryption header, as after a power cut during its creation.
// RocksDB aborts when it opens such a file.
bool has_torn_header(const std::filesystem::path& file);

}  // namespace hyps::store
