// The linear assignment problem, solved by shortest augmenting paths (the Hungarian method).
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <vector>

namespace hyps::tracking {

// Pairs rows with columns, one to one, so that the sum of their costs is lowest. Only pairs with a
// negative cost are made. `costs` is in row-major order. Returns the row of each column.
std::vector<std::optional<std::size_t>> assign(std::span<const double> costs, std::size_t columns);

}  // namespace hyps::tracking
