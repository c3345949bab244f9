// The leader's view of the ledger: which changes may be committed, and which copies each node
// needs (README.md, "Replication"). It is pure.
#pragma once

#include <deque>
#include <span>
#include <vector>

#include "services/control/records.hpp"

namespace hyps::control {

class Ledger {
 public:
  struct Copy {
    std::string location;
    Digest digest;
    std::optional<Blob> value;  // The ledger holds a value until it is committed.
    bool is_lost = false;       // No node has it any more.
  };
  struct Work {
    std::vector<Copy> copies;
    std::vector<std::string> deletes;
    [[nodiscard]] bool empty() const { return copies.empty() && deletes.empty(); }
  };

  static constexpr std::size_t kMaxWorkBytes = 4U << 20U;

  explicit Ledger(Records committed);

  // Records, including uncommitted changes. The changes of one write are committed together.
  [[nodiscard]] const Records& records() const { return records_; }
  void write(std::span<const store::Batch> batches, const PlacementOf& placement_of);
  [[nodiscard]] std::optional<Blob> uncommitted_value(const std::string& location) const;
  [[nodiscard]] std::size_t uncommitted_bytes() const;

  // Commits. Each is numbered, and they complete in order.
  [[nodiscard]] std::uint64_t last_commit() const { return committed_ + commits_.size(); }
  [[nodiscard]] std::uint64_t committed() const { return committed_; }
  // Closes the oldest commit to further writes, and returns it once so many nodes have its values.
  // A single copy must be the leader's. The changes stay valid until finish_commit(). REQUIRES:
  // committed() < last_commit().
  const Changes* next_commit(std::size_t copies, const std::string& leader);
  void finish_commit();

  // Copies. A node is known from set_inventory() until forget().
  void set_inventory(const std::string& node, const std::vector<std::string>& locations);
  void forget(const std::string& node) { nodes_.erase(node); }
  [[nodiscard]] bool knows(const std::string& node) const { return nodes_.contains(node); }
  [[nodiscard]] bool has_copy(const std::string& node, const std::string& location) const;
  // The node's copy is missing or corrupt, and will be written again. Returns false if the copy is
  // not needed any more.
  bool distrust(const std::string& node, const std::string& location, const Digest& expected);
  // Cycles through the copies that the node should have. REQUIRES: knows(node).
  std::optional<Copy> next_to_scrub(const std::string& node);
  // Whether the node has had every committed value since its inventory was taken.
  [[nodiscard]] bool has_caught_up(const std::string& node) const;
  // A node has one piece of work at a time. Without `may_delete`, only uncommitted values are
  // copied. REQUIRES: knows(node).
  Work take_work(const std::string& node, bool may_delete = true);
  // Copies without a value could not be read, and are tried again after all others unless they are
  // lost.
  void finish_work(const std::string& node, const Work& work);

 private:
  struct Commit {
    Changes changes;
    std::vector<std::string> added;     // Locations of its values.
    std::vector<std::string> released;  // Locations of the records that it replaces.
    std::size_t bytes = 0;
    bool is_closed = false;
  };
  struct Wanted {
    Digest digest;
    int references = 0;  // By committed records and by uncommitted ones.
  };
  struct Uncommitted {
    Blob value;
    int commits = 0;
  };
  struct Node {
    std::map<std::string, Digest> copies;
    std::deque<std::string> to_check;  // Locations that may need a copy or a deletion.
    bool has_caught_up = false;
    std::string last_scrubbed;
  };

  Commit& open_commit();
  void erase(const std::string& key);
  void put(const std::string& key, const Blob& value, Placement placement);
  [[nodiscard]] bool holds(const Node& node, const std::string& location) const;

  Records records_;
  std::deque<Commit> commits_;
  std::uint64_t committed_ = 0;
  std::map<std::string, Wanted> wanted_;  // By location, like the next.
  std::map<std::string, Uncommitted> uncommitted_;
  std::map<std::string, Node> nodes_;
};

}  // namespace hyps::control
