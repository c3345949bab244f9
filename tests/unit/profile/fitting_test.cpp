// Each regression finds a rule of its kind in samples that are made by it.
#include "common/plan/profile/measuring/fitting.hpp"

#include <gtest/gtest.h>

#include <cmath>

#include "common/base/random.hpp"
#include "common/plan/profile/measuring/scores.hpp"

namespace hyps::profile {
namespace {

struct MadeUp {
  std::vector<std::vector<double>> rows;
  std::vector<double> targets;
};

// The third feature never varies, the fourth says nothing.
template <typename Rule>
MadeUp made_by(const Rule& rule, std::uint64_t seed) {
  Random random(seed);
  MadeUp made;
  for (int i = 0; i < 300; ++i) {
    const double a = std::exp(random.real() * 6);
    const double b = std::exp(random.real() * 3);
    made.rows.push_back({a, b, 7, random.real()});
    made.targets.push_back(rule(a, b));
  }
  return made;
}

template <typename Rule>
Score score_by(Method method, const Rule& rule) {
  const MadeUp seen = made_by(rule, 1);
  const MadeUp unseen = made_by(rule, 2);
  const Regression found = fit(method, seen.rows, seen.targets);
  std::vector<double> predicted;
  predicted.reserve(unseen.rows.size());
  for (const auto& row : unseen.rows) predicted.push_back(found(row));
  return score_of(unseen.targets, predicted);
}

double sum_rule(double a, double b) { return 1e-6 * (3 + 2 * a + 5 * b); }
double product_rule(double a, double b) { return 1e-6 * std::pow(1 + a, 0.8) * (1 + b); }
double two_rules(double a, double b) { return 1e-6 * (1 + a) * (b > 5 ? 4 : 1); }

TEST(Fitting, SumsAreFoundByLinearRegressions) {
  EXPECT_GT(score_by(Method::linear, sum_rule).r2, 0.9999);
  EXPECT_GT(score_by(Method::ridge, sum_rule).r2, 0.999);
  EXPECT_GT(score_by(Method::lasso, sum_rule).r2, 0.999);
}

TEST(Fitting, ProductsAreFoundByLogarithms) {
  EXPECT_GT(score_by(Method::logarithmic, product_rule).r2, 0.9999);
  EXPECT_GT(score_by(Method::polynomial, product_rule).r2, 0.95);
  EXPECT_LT(score_by(Method::linear, product_rule).r2, 0.95);
}

TEST(Fitting, WhatIsLeftIsFoundByKernelsAndTrees) {
  const double beside_a_step = score_by(Method::logarithmic, two_rules).missed;
  EXPECT_LT(score_by(Method::boosted_trees, two_rules).missed, beside_a_step / 4);
  const double beside_a_bend = score_by(Method::logarithmic, sum_rule).missed;
  EXPECT_LT(score_by(Method::kernel_ridge, sum_rule).missed, beside_a_bend / 4);
}

TEST(Fitting, IsTheSameEachTime) {
  const MadeUp made = made_by(two_rules, 3);
  for (std::size_t i = 0; i < kMethodNames.size(); ++i) {
    const auto method = static_cast<Method>(i);
    const std::vector<double> row{40, 6, 7, 0.5};
    EXPECT_EQ(fit(method, made.rows, made.targets)(row), fit(method, made.rows, made.targets)(row))
        << kMethodNames[i];
  }
}

TEST(Fitting, OneSampleIsRepeated) {
  const std::vector<std::vector<double>> rows{{5, 6}};
  for (std::size_t i = 0; i < kMethodNames.size(); ++i) {
    const Regression found = fit(static_cast<Method>(i), rows, {0.25});
    EXPECT_NEAR(found(std::vector<double>{50, 1}), 0.25, 1e-6) << kMethodNames[i];
  }
}

}  // namespace
}  // namespace hyps::profile
