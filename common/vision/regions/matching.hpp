// Greedy one-to-one matching.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <vector>

namespace hyps::regions {

// Pairs each of `count` items with at most one of `partners`, in the order of falling affinity,
// which must be positive. Returns each item's partner.
std::vector<std::optional<std::size_t>> match(
    std::size_t count, std::size_t partners,
    const std::function<double(std::size_t item, std::size_t partner)>& affinity);

}  // namespace hyps::regions
