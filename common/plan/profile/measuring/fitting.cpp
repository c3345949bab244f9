#include "common/plan/profile/measuring/fitting.hpp"

#include <algorithm>
#include <cmath>

#include "common/plan/profile/measuring/equations.hpp"
#include "common/plan/profile/measuring/trees.hpp"

namespace hyps::profile {

namespace {

using Eigen::MatrixXd;
using Eigen::VectorXd;
using Rows = std::vector<std::vector<double>>;

// Of each regression; with 0 features that say the same would leave it without an answer.
constexpr double kLeastRidge = 1e-8;
constexpr double kRidge = 1e-2;
constexpr double kLasso = 1e-3;
constexpr double kPolynomialRidge = 0.1;
constexpr double kKernelRidge = 0.05;
constexpr double kSharpness = 0.03;
constexpr std::size_t kMostPoints = 600;
constexpr int kLassoRounds = 300;

void take_scale(const Rows& rows, Regression& fit) {
  const std::size_t features = rows[0].size();
  fit.mean.assign(features, 0);
  fit.spread.assign(features, 0);
  const auto many = static_cast<double>(rows.size());
  const auto value = [&](const std::vector<double>& row, std::size_t i) {
    return fit.is_of_logs() ? std::log1p(row[i]) : row[i];
  };
  for (std::size_t i = 0; i < features; ++i) {
    for (const auto& row : rows) fit.mean[i] += value(row, i) / many;
    for (const auto& row : rows) {
      const double off = value(row, i) - fit.mean[i];
      fit.spread[i] += off * off / many;
    }
    fit.spread[i] = std::sqrt(fit.spread[i]);
    if (fit.spread[i] < 1e-9 * (1 + std::abs(fit.mean[i]))) fit.spread[i] = 0;
  }
}

MatrixXd matrix_of(const Rows& rows) {
  MatrixXd matrix(static_cast<Eigen::Index>(rows.size()),
                  static_cast<Eigen::Index>(rows[0].size()));
  for (std::size_t i = 0; i < rows.size(); ++i) {
    for (std::size_t j = 0; j < rows[i].size(); ++j) {
      matrix(static_cast<Eigen::Index>(i), static_cast<Eigen::Index>(j)) = rows[i][j];
    }
  }
  return matrix;
}

// Least squares with |weights|² * ridge added for each sample; the constant is free.
VectorXd least_squares(const MatrixXd& terms, const VectorXd& y, double ridge) {
  MatrixXd square = terms.transpose() * terms;
  const auto many = static_cast<double>(terms.rows());
  for (Eigen::Index i = 1; i < square.rows(); ++i) {
    square(i, i) += many * std::max(ridge, kLeastRidge);
  }
  return solve(square, terms.transpose() * y);
}

// The same with |weights| instead, one weight after another (Friedman et al. 2010).
VectorXd lasso(const MatrixXd& terms, const VectorXd& y) {
  const MatrixXd square = terms.transpose() * terms;
  const VectorXd wanted = terms.transpose() * y;
  const double free = static_cast<double>(terms.rows()) * kLasso *
                      std::sqrt((y.array() - y.mean()).square().mean());
  VectorXd weights = VectorXd::Zero(terms.cols());
  for (int round = 0; round < kLassoRounds; ++round) {
    for (Eigen::Index i = 0; i < weights.size(); ++i) {
      if (square(i, i) <= 0) continue;
      const double left = wanted(i) - square.row(i).dot(weights) + square(i, i) * weights(i);
      const double margin = i == 0 ? 0 : free;
      weights(i) = std::copysign(std::max(0.0, std::abs(left) - margin), left) / square(i, i);
    }
  }
  return weights;
}

// What the weights leave, by how near a sample is to others (Rasmussen and Williams 2006, 2.3).
void add_kernels(const Rows& x, const VectorXd& left, Regression& fit) {
  const std::size_t stride = (x.size() + kMostPoints - 1) / kMostPoints;
  std::vector<double> targets;
  for (std::size_t i = 0; i < x.size(); i += stride) {
    fit.points.push_back(x[i]);
    targets.push_back(left(static_cast<Eigen::Index>(i)));
  }
  const MatrixXd points = matrix_of(fit.points);
  const VectorXd norms = points.rowwise().squaredNorm();
  fit.sharpness = kSharpness;
  MatrixXd near = -2 * points * points.transpose();
  near.colwise() += norms;
  near.rowwise() += norms.transpose();
  near = (-kSharpness * near.array()).exp();
  near.diagonal().array() += kKernelRidge;
  const VectorXd factors = solve(near, Eigen::Map<const VectorXd>(targets.data(), points.rows()));
  fit.factors.assign(factors.begin(), factors.end());
}

}  // namespace

Regression fit(Method method, const Rows& rows, const std::vector<double>& targets) {
  Regression fit;
  fit.method = method;
  take_scale(rows, fit);
  Rows x;
  Rows all_terms;
  for (const auto& row : rows) {
    x.push_back(fit.scaled(row));
    all_terms.push_back(terms_of(x.back(), method == Method::polynomial));
  }
  const MatrixXd terms = matrix_of(all_terms);
  VectorXd y = Eigen::Map<const VectorXd>(targets.data(), terms.rows());
  if (fit.is_of_logs()) y = y.array().log();
  const double ridge = method == Method::ridge        ? kRidge
                       : method == Method::polynomial ? kPolynomialRidge
                                                      : kLeastRidge;
  const VectorXd weights =
      method == Method::lasso ? lasso(terms, y) : least_squares(terms, y, ridge);
  fit.weights.assign(weights.begin(), weights.end());
  const VectorXd left = y - terms * weights;
  if (method == Method::kernel_ridge) add_kernels(x, left, fit);
  if (method == Method::boosted_trees) fit.trees = grow_trees(x, {left.begin(), left.end()});
  const auto [least, most] = std::minmax_element(targets.begin(), targets.end());
  fit.least = *least / 3;
  fit.most = *most * 3;
  return fit;
}

}  // namespace hyps::profile
