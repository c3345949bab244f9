#include "common/plan/planning/baselines/max_flow.hpp"

#include <algorithm>
#include <limits>
#include <queue>

namespace hyps::planning {

namespace {

constexpr double kFull = 1e-12;  // of seconds: what rounding leaves of a capacity

}  // namespace

void FlowNetwork::add_edge(std::size_t from, std::size_t to, double capacity) {
  edges_of_[from].push_back(edges_.size());
  edges_.push_back({to, capacity});
  edges_of_[to].push_back(edges_.size());
  edges_.push_back({from, 0});
}

std::vector<bool> FlowNetwork::cut(std::size_t source, std::size_t sink) {
  while (find_levels(source, sink)) {
    next_.assign(edges_of_.size(), 0);
    while (push(source, sink, std::numeric_limits<double>::infinity()) > 0) {
    }
  }
  std::vector<bool> reached;
  reached.reserve(level_.size());
  for (const int level : level_) reached.push_back(level >= 0);
  return reached;
}

// How far each node is from the source over edges that are not full. False: the sink is not
// reached.
bool FlowNetwork::find_levels(std::size_t source, std::size_t sink) {
  level_.assign(edges_of_.size(), -1);
  level_[source] = 0;
  std::queue<std::size_t> waiting({source});
  while (!waiting.empty()) {
    const std::size_t node = waiting.front();
    waiting.pop();
    for (const std::size_t index : edges_of_[node]) {
      const Edge& edge = edges_[index];
      if (edge.left <= kFull || level_[edge.to] >= 0) continue;
      level_[edge.to] = level_[node] + 1;
      waiting.push(edge.to);
    }
  }
  return level_[sink] >= 0;
}

double FlowNetwork::push(std::size_t from, std::size_t sink, double most) {
  if (from == sink) return most;
  for (std::size_t& next = next_[from]; next < edges_of_[from].size(); ++next) {
    const std::size_t index = edges_of_[from][next];
    const std::size_t to = edges_[index].to;
    if (edges_[index].left <= kFull || level_[to] != level_[from] + 1) continue;
    const double pushed = push(to, sink, std::min(most, edges_[index].left));
    if (pushed <= 0) continue;
    edges_[index].left -= pushed;
    edges_[index ^ 1U].left += pushed;
    return pushed;
  }
  return 0;
}

}  // namespace hyps::planning
