#include "common/plan/profile/measuring/trees.hpp"

#include <algorithm>
#include <numeric>
#include <optional>

namespace hyps::profile {

namespace {

constexpr int kTrees = 150;
constexpr int kDepth = 4;
constexpr std::size_t kLeastInLeaf = 6;
constexpr double kCaution = 0.1;  // of each answer is taken
constexpr double kCuts = 24;      // places tried for each feature

using Rows = std::vector<std::vector<double>>;

class Grower {
 public:
  Grower(const Rows& rows, const std::vector<double>& targets) : rows_(rows), targets_(targets) {}

  Tree grow() {
    std::vector<std::size_t> all(rows_.size());
    std::iota(all.begin(), all.end(), std::size_t{0});
    tree_.resize(1);
    grow(0, std::move(all), kDepth);
    return std::move(tree_);
  }

 private:
  struct Split {
    int feature = 0;
    double at = 0;
    double gain = 0;
  };

  [[nodiscard]] double sum_of(const std::vector<std::size_t>& members) const {
    double sum = 0;
    for (const std::size_t i : members) sum += targets_[i];
    return sum;
  }

  void grow(std::size_t node, std::vector<std::size_t> members, int depth) {
    const auto split = depth > 0 ? best_split(members) : std::nullopt;
    if (!split) {
      tree_[node] = {-1, kCaution * sum_of(members) / static_cast<double>(members.size()), 0};
      return;
    }
    const auto feature = static_cast<std::size_t>(split->feature);
    const auto middle = std::partition(members.begin(), members.end(), [&](std::size_t i) {
      return rows_[i][feature] <= split->at;
    });
    const std::size_t left = tree_.size();
    tree_[node] = {split->feature, split->at, static_cast<int>(left)};
    tree_.resize(left + 2);
    grow(left, {members.begin(), middle}, depth - 1);
    grow(left + 1, {middle, members.end()}, depth - 1);
  }

  // The one that leaves least: sums of squares fall by what (sum² / number) rises.
  [[nodiscard]] std::optional<Split> best_split(std::vector<std::size_t>& members) const {
    const auto many = static_cast<double>(members.size());
    const double all = sum_of(members);
    std::optional<Split> best;
    for (std::size_t feature = 0; feature < rows_[0].size(); ++feature) {
      const auto value = [&](std::size_t i) { return rows_[members[i]][feature]; };
      std::sort(members.begin(), members.end(), [&](std::size_t a, std::size_t b) {
        return std::pair(rows_[a][feature], a) < std::pair(rows_[b][feature], b);
      });
      const auto stride = std::max<std::size_t>(1, static_cast<std::size_t>(many / kCuts));
      double left = 0;
      for (std::size_t i = 0; i + 1 < members.size(); ++i) {
        left += targets_[members[i]];
        const std::size_t taken = i + 1;
        if (taken < kLeastInLeaf || members.size() - taken < kLeastInLeaf) continue;
        if (taken % stride != 0 || value(i) == value(i + 1)) continue;
        const auto n = static_cast<double>(taken);
        const double gain =
            left * left / n + (all - left) * (all - left) / (many - n) - all * all / many;
        if (gain > (best ? best->gain : 1e-12)) {
          best = {static_cast<int>(feature), (value(i) + value(i + 1)) / 2, gain};
        }
      }
    }
    return best;
  }

  const Rows& rows_;
  const std::vector<double>& targets_;
  Tree tree_;
};

}  // namespace

std::vector<Tree> grow_trees(const Rows& rows, std::vector<double> targets) {
  std::vector<Tree> trees;
  for (int i = 0; i < kTrees; ++i) {
    trees.push_back(Grower(rows, targets).grow());
    for (std::size_t row = 0; row < rows.size(); ++row) {
      targets[row] -= value_of(trees.back(), rows[row]);
    }
  }
  return trees;
}

}  // namespace hyps::profile
