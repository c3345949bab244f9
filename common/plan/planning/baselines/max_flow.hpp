// A minimum cut (private to this folder): Dinic's maximum flow, for some thousand edges.
#pragma once

#include <cstddef>
#include <vector>

namespace hyps::planning {

class FlowNetwork {
 public:
  explicit FlowNetwork(std::size_t nodes) : edges_of_(nodes) {}

  // Capacity may be infinite.
  void add_edge(std::size_t from, std::size_t to, double capacity);
  // Whether each node is on the source's side of a cut of least capacity. Once.
  std::vector<bool> cut(std::size_t source, std::size_t sink);

 private:
  struct Edge {
    std::size_t to = 0;
    double left = 0;  // of its capacity
  };
  bool find_levels(std::size_t source, std::size_t sink);
  double push(std::size_t from, std::size_t sink, double most);

  std::vector<Edge> edges_;  // [i ^ 1]: the way back of [i]
  std::vector<std::vector<std::size_t>> edges_of_;
  std::vector<int> level_;
  std::vector<std::size_t> next_;  // edge of each node to be tried
};

}  // namespace hyps::planning
