// What `hyps watch` shows of a cluster. Pure.
#pragma once

#include <string>
#include <vector>

#include "common/api/replies/replies.hpp"
#include "services/cli/output/screen.hpp"

namespace hyps::cli {

// Every table with all its columns, for a file or a large terminal.
std::vector<std::string> detailed_tables(const reply::Overview& cluster);

// One screen. A small one has fewer columns, and lists the partitions beside their workers.
// A `warning` comes first.
std::string screen_of(const reply::Overview& cluster, const std::string& warning,
                      const ScreenSize& size);

}  // namespace hyps::cli
