// Arrivals: inputs on their way from the hub, of which a part is here. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "common/cluster/messaging/inbox.hpp"

namespace hyps::worker {

class Arrivals {
 public:
  using ByStream = std::map<std::uint64_t, bus::TensorComing>;

  [[nodiscard]] bool contains(const bus::TensorComing& input) const;
  // What is under way as the same input has come to nothing.
  void drop_older(const bus::TensorComing& input);
  void add(const bus::TensorComing& input) { under_way_.insert_or_assign(input.stream, input); }
  // All of it is here, or it is lost.
  void end(std::uint64_t stream) { under_way_.erase(stream); }
  void drop(std::uint64_t stream);  // nobody wants it
  // The connection broke; the hub sends them again.
  void end_all() { under_way_.clear(); }

  [[nodiscard]] const ByStream& under_way() const { return under_way_; }
  [[nodiscard]] std::size_t bytes() const;  // as announced
  std::vector<std::uint64_t> take_dropped() { return std::exchange(dropped_, {}); }

 private:
  ByStream under_way_;
  std::vector<std::uint64_t> dropped_;
};

}  // namespace hyps::worker
