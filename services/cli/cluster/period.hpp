// The times that people type after --since and --until. Pure, except for the local time zone.
#pragma once

#include <cstdint>
#include <limits>
#include <string>

#include "common/base/result.hpp"

namespace hyps::cli {

struct Period {
  std::int64_t since_unix_ms = 0;
  std::int64_t until_unix_ms = std::numeric_limits<std::int64_t>::max();
};

// An empty text leaves that end open. A day after --until is included.
Result<Period> parse_period(const std::string& since, const std::string& until,
                            std::int64_t now_unix_ms);

}  // namespace hyps::cli
