// A database whose files become encrypted, or readable again.
#pragma once

#include <rocksdb/env.h>

#include <cstdint>
#include <filesystem>
#include <functional>

#include "common/base/result.hpp"

namespace hyps::store {

// Of a database that nobody has open; one file after another, each replaced when its new form is on
// the disk, so it takes little room, and what a crash interrupts goes on at the next call. Until
// all is done the database counts as encrypted. `begins` is told how many bytes are to be
// rewritten, if any. Errors: invalid (it has another key); overloaded (no room on the disk); io.
Status rewrite(const std::filesystem::path& folder, rocksdb::Env& encrypted, bool to_encrypted,
               const std::function<void(std::int64_t)>& begins);
// The same for an encrypted store whose image files are in use, and must be left alone.
Status repair_headers(const std::filesystem::path& folder, rocksdb::Env& encrypted);

}  // namespace hyps::store
