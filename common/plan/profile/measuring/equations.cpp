#include "common/plan/profile/measuring/equations.hpp"

#include <Eigen/Cholesky>

namespace hyps::profile {

Eigen::VectorXd solve(const Eigen::MatrixXd& matrix, const Eigen::VectorXd& result) {
  return matrix.ldlt().solve(result);
}

}  // namespace hyps::profile
