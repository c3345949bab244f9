// Linear equations of a symmetric, positive matrix: apart, because their library takes a compiler's
// memory.
#pragma once

#include <Eigen/Core>

namespace hyps::profile {

Eigen::VectorXd solve(const Eigen::MatrixXd& matrix, const Eigen::VectorXd& result);

}  // namespace hyps::profile
