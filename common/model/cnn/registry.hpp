// The one function the build generates: every operator of ops/, in the order of the file names.
#pragma once

#include <vector>

#include "common/model/cnn/operator.hpp"

namespace hyps::cnn {

std::vector<Operator> collect_operators();

}  // namespace hyps::cnn
