// A fitted formula as a value: what it says needs no library (fitting.hpp finds it).
#pragma once

#include <array>
#include <limits>
#include <span>
#include <string_view>
#include <vector>

namespace hyps::profile {

enum class Method { logarithmic, linear, lasso, ridge, kernel_ridge, polynomial, boosted_trees };
inline constexpr std::array<std::string_view, 7> kMethodNames{
    "logarithmic", "linear", "lasso", "ridge", "kernel ridge", "polynomial", "boosted trees"};

// Goes left where the feature is at most `at`. A leaf has no feature, and its answer in `at`.
struct TreeNode {
  int feature = -1;
  double at = 0;
  int left = 0;  // and right is the next one
};
using Tree = std::vector<TreeNode>;

// weights · (1, x, and for a polynomial each x_i · x_j) + kernels + trees, of features that are
// brought to one scale: (log(1 + value) or value - mean) / spread. A spread of 0: the feature never
// varied, and says nothing.
struct Regression {
  Method method = Method::linear;
  std::vector<double> mean;
  std::vector<double> spread;
  std::vector<double> weights;
  std::vector<std::vector<double>> points;  // each adds factor * exp(-|x - point|² * sharpness)
  std::vector<double> factors;
  double sharpness = 0;
  std::vector<Tree> trees;
  // No answer is beyond these: thrice the most that was seen, and a third of the least.
  double least = 0;
  double most = std::numeric_limits<double>::max();

  // Of logarithms, the result too.
  [[nodiscard]] bool is_of_logs() const;
  // On one scale.
  [[nodiscard]] std::vector<double> scaled(std::span<const double> features) const;
  // Never negative. REQUIRES: as many features as it was fitted to.
  [[nodiscard]] double operator()(std::span<const double> features) const;
};

// 1, x_i and, for a polynomial, the products of two.
std::vector<double> terms_of(std::span<const double> scaled, bool is_polynomial);
double value_of(const Tree& tree, std::span<const double> scaled);

}  // namespace hyps::profile
