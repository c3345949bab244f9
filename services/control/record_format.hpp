// How the ledger is stored in etcd (README.md, "Leadership").
#pragma once

#include <utility>

#include "services/control/records.hpp"

namespace hyps::control {

inline constexpr const char* kHeadKey = "head";
inline constexpr const char* kRecordPrefix = "r/";
inline constexpr const char* kRecordsEnd = "r0";  // The first key after all with the prefix.

// etcd sees only a pseudonym of the key, so the value repeats it.
std::string encode_record(const std::string& key, const Record& record);
Result<std::pair<std::string, Record>> decode_record(std::string_view text);

}  // namespace hyps::control
