#include "common/vision/regions/matching.hpp"

#include <algorithm>
#include <tuple>

namespace hyps::regions {

std::vector<std::optional<std::size_t>> match(
    std::size_t count, std::size_t partners,
    const std::function<double(std::size_t, std::size_t)>& affinity) {
  std::vector<std::tuple<double, std::size_t, std::size_t>> pairs;
  for (std::size_t item = 0; item < count; ++item) {
    for (std::size_t partner = 0; partner < partners; ++partner) {
      const double value = affinity(item, partner);
      if (value > 0) pairs.emplace_back(-value, item, partner);
    }
  }
  std::sort(pairs.begin(), pairs.end());
  std::vector<std::optional<std::size_t>> matches(count);
  std::vector<bool> taken(partners);
  for (const auto& [order, item, partner] : pairs) {
    if (matches[item] || taken[partner]) continue;
    matches[item] = partner;
    taken[partner] = true;
  }
  return matches;
}

}  // namespace hyps::regions
