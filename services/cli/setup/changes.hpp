// What `hyps apply` must do to bring a cluster into line with a set-up file.
#pragma once

#include <functional>

#include "services/cli/setup/setup_file.hpp"

namespace hyps::cli {

struct Change {
  std::string summary;
  std::function<Status()> make;
  bool is_removal = false;
};

// Checks all that can be checked beforehand, and changes nothing. The changes are in a workable
// order, and refer to `cli` and `client`.
Result<std::vector<Change>> plan_changes(const Cli& cli, Client& client, const Setup& setup,
                                         const Records& records, bool prunes);

}  // namespace hyps::cli
