#include "common/vision/tracking/assignment.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace hyps::tracking {

std::vector<std::optional<std::size_t>> assign(std::span<const double> costs, std::size_t columns) {
  if (columns == 0) return {};
  const std::size_t rows = costs.size() / columns;
  // Further columns of no cost let every row have one. The last is the root of each search.
  const std::size_t root = std::max(rows, columns);
  const auto cost = [&](std::size_t row, std::size_t column) {
    return column < columns && costs[row * columns + column] < 0 ? costs[row * columns + column]
                                                                 : 0;
  };
  std::vector<std::optional<std::size_t>> row_of(root + 1);
  std::vector<double> row_potential(rows);
  std::vector<double> column_potential(root + 1);
  std::vector<std::size_t> previous(root + 1);
  for (std::size_t new_row = 0; new_row < rows; ++new_row) {
    std::vector<double> distance(root + 1, HUGE_VAL);
    std::vector<std::pair<std::size_t, std::size_t>> visited;  // Columns with their rows.
    std::vector<char> is_visited(root + 1);
    std::size_t at = root;
    distance[root] = 0;
    row_of[root] = new_row;
    while (const auto row = row_of[at]) {
      visited.emplace_back(at, *row);
      is_visited[at] = 1;
      const std::size_t from = std::exchange(at, root);
      for (std::size_t column = 0; column < root; ++column) {
        if (is_visited[column] != 0) continue;
        const double through =
            distance[from] + cost(*row, column) - row_potential[*row] - column_potential[column];
        if (through < distance[column]) {
          distance[column] = through;
          previous[column] = from;
        }
        // A free column ends the search, so it wins ties.
        if (at == root || distance[column] < distance[at] ||
            (distance[column] == distance[at] && !row_of[column])) {
          at = column;
        }
      }
    }
    for (const auto& [column, row] : visited) {
      row_potential[row] += distance[at] - distance[column];
      column_potential[column] -= distance[at] - distance[column];
    }
    for (; at != root; at = previous[at]) row_of[at] = row_of[previous[at]];
  }
  row_of.resize(columns);
  for (std::size_t column = 0; column < columns; ++column) {
    auto& row = row_of[column];
    if (row && cost(*row, column) == 0) row.reset();
  }
  return row_of;
}

}  // namespace hyps::tracking
