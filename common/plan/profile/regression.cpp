#include "common/plan/profile/regression.hpp"

#include <algorithm>
#include <cmath>

namespace hyps::profile {

namespace {

// Beyond what was measured a square grows without reason: this many spreads from the mean.
constexpr double kFurthest = 4;

}  // namespace

bool Regression::is_of_logs() const {
  return method != Method::linear && method != Method::lasso && method != Method::ridge;
}

std::vector<double> Regression::scaled(std::span<const double> features) const {
  std::vector<double> x(features.size());
  for (std::size_t i = 0; i < x.size(); ++i) {
    if (spread[i] == 0) continue;
    const double value = is_of_logs() ? std::log1p(features[i]) : features[i];
    x[i] = (value - mean[i]) / spread[i];
    if (is_of_logs()) x[i] = std::clamp(x[i], -kFurthest, kFurthest);
  }
  return x;
}

std::vector<double> terms_of(std::span<const double> scaled, bool is_polynomial) {
  std::vector<double> terms{1};
  terms.insert(terms.end(), scaled.begin(), scaled.end());
  if (!is_polynomial) return terms;
  for (std::size_t i = 0; i < scaled.size(); ++i) {
    for (std::size_t j = i; j < scaled.size(); ++j) terms.push_back(scaled[i] * scaled[j]);
  }
  return terms;
}

double value_of(const Tree& tree, std::span<const double> scaled) {
  const TreeNode* node = tree.data();
  while (node->feature >= 0) {
    const bool is_right = scaled[static_cast<std::size_t>(node->feature)] > node->at;
    node = &tree[static_cast<std::size_t>(node->left) + (is_right ? 1U : 0U)];
  }
  return node->at;
}

double Regression::operator()(std::span<const double> features) const {
  const std::vector<double> x = scaled(features);
  const std::vector<double> terms = terms_of(x, method == Method::polynomial);
  double value = 0;
  for (std::size_t i = 0; i < terms.size(); ++i) value += weights[i] * terms[i];
  for (std::size_t i = 0; i < points.size(); ++i) {
    double distance = 0;
    for (std::size_t j = 0; j < x.size(); ++j) {
      distance += (x[j] - points[i][j]) * (x[j] - points[i][j]);
    }
    value += factors[i] * std::exp(-distance * sharpness);
  }
  for (const Tree& tree : trees) value += value_of(tree, x);
  return std::clamp(is_of_logs() ? std::exp(value) : value, least, most);
}

}  // namespace hyps::profile
