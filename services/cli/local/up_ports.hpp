// The ports of `hyps up`, all on 127.0.0.1.
#pragma once

#include <filesystem>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::cli {

struct Ports {
  int broker = 0;
  int page = 0;
  int metrics = 0;
  int http = 0;
  int control = 0;  // The first of three.
};

// The first control node gets the wanted ports, and 0 picks a free one. Several control nodes know
// each other by port, so theirs are kept in `folder`.
Result<std::vector<Ports>> choose_ports(const Ports& wanted, int nodes,
                                        const std::filesystem::path& folder);

}  // namespace hyps::cli
