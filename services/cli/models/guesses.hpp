// What somebody outside the safe zone could guess of a picture, plan by plan.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/plan/partition/plan.hpp"
#include "services/cli/models/cut_options.hpp"

namespace hyps::cli {

struct Guess {
  std::string map;                      // a feature map that crosses a cut
  std::vector<PartitionName> taken_by;  // of those that may be outside
  double part = 0;                      // exposure::guessed_part
};
// In the order of the plan. Runs the network on these pictures, four at least. Errors: of the
// network.
Result<std::vector<Guess>> guesses_of(const Model& model, const partition::Plan& plan,
                                      const std::vector<Blob>& pictures);

}  // namespace hyps::cli
