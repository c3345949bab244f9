#include "common/plan/exposure/guess.hpp"

#include <Eigen/Cholesky>
#include <algorithm>

namespace hyps::exposure {

namespace {

using Eigen::MatrixXf;

// A row for each square of the coarser grid: the light and dark of the fine squares in it.
MatrixXf patches(const std::vector<float>& light, int side) {
  const int inner = kSide / side;
  MatrixXf rows(side * side, inner * inner);
  for (int y = 0; y < kSide; ++y) {
    for (int x = 0; x < kSide; ++x) {
      rows(y / inner * side + x / inner, y % inner * inner + x % inner) =
          light[static_cast<std::size_t>(y) * kSide + x];
    }
  }
  return rows;
}

}  // namespace

double guessed_part(const std::vector<Pair>& pairs) {
  const int side = pairs.front().side;
  const int squares = side * side;
  const Eigen::Index features = static_cast<Eigen::Index>(pairs.front().map.size()) / squares;
  const auto rows = static_cast<Eigen::Index>(pairs.size()) * squares;
  MatrixXf seen(rows, features);
  MatrixXf wanted(rows, kSide * kSide / squares);
  for (std::size_t i = 0; i < pairs.size(); ++i) {
    const auto at = static_cast<Eigen::Index>(i) * squares;
    seen.middleRows(at, squares) =
        Eigen::Map<const MatrixXf>(pairs[i].map.data(), squares, features);
    wanted.middleRows(at, squares) = patches(pairs[i].light, side);
  }
  // Fitted to three quarters of the pictures, and tried on the rest.
  const Eigen::Index fitted = static_cast<Eigen::Index>(pairs.size() * 3 / 4) * squares;
  const Eigen::RowVectorXf middle = seen.topRows(fitted).colwise().mean();
  seen.rowwise() -= middle;
  const float light = wanted.topRows(fitted).mean();
  wanted.array() -= light;
  const auto known = seen.topRows(fitted);
  const MatrixXf products = known.transpose() * known;
  const MatrixXf towards = known.transpose() * wanted.topRows(fitted);
  const float size = std::max(products.trace() / static_cast<float>(features), 1e-20F);
  const auto tried = wanted.bottomRows(rows - fitted);
  const double contrast = std::max<double>(tried.squaredNorm(), 1e-20);
  double best = 0;
  for (const float smoothing : {1e-4F, 1e-2F, 1.0F}) {
    const MatrixXf held = products + MatrixXf::Identity(features, features) * (smoothing * size);
    const MatrixXf guess = seen.bottomRows(rows - fitted) * held.ldlt().solve(towards);
    best = std::max(best, 1 - (tried - guess).squaredNorm() / contrast);
  }
  return best;
}

}  // namespace hyps::exposure
