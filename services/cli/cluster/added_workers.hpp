// Predicts what further workers would gain.
#pragma once

#include "services/cli/models/cut_options.hpp"

namespace hyps::cli {

// Compares a stream on all of `cut.devices` with one on the first `present` of them.
std::string gain_text(const Model& model, CutOptions cut, std::size_t present);

}  // namespace hyps::cli
