#include "services/control/ledger.hpp"

#include <algorithm>
#include <utility>

namespace hyps::control {
namespace {

constexpr std::size_t kMaxChangesPerCommit = 200;  // A single write may exceed it.
constexpr std::size_t kMaxRepairsPerWork = 4;
constexpr std::size_t kMaxDeletesPerWork = 1000;

}  // namespace

Ledger::Ledger(Records committed) : records_(std::move(committed)) {
  for (const auto& [key, record] : records_) {
    if (record.digest) wanted_[location_of(key, *record.digest)] = {*record.digest, 1};
  }
}

Ledger::Commit& Ledger::open_commit() {
  if (commits_.empty() || commits_.back().is_closed) commits_.emplace_back();
  return commits_.back();
}

void Ledger::erase(const std::string& key) {
  const auto found = records_.find(key);
  if (found == records_.end()) return;
  Commit& commit = open_commit();
  commit.changes[key] = std::nullopt;
  if (const auto& digest = found->second.digest) {
    commit.released.push_back(location_of(key, *digest));
  }
  records_.erase(found);
}

void Ledger::put(const std::string& key, const Blob& value, Placement placement) {
  Record record = make_record(placement, value);
  // A small value may be a slice of a large message, which it would keep in memory.
  record.value = Blob::copy_of(record.value.text());
  erase(key);
  Commit& commit = open_commit();
  commit.bytes += key.size() + value.size();
  if (record.digest) {
    const std::string& location = commit.added.emplace_back(location_of(key, *record.digest));
    wanted_[location] = {*record.digest, wanted_[location].references + 1};
    uncommitted_[location] = {value, uncommitted_[location].commits + 1};
  }
  commit.changes[key] = records_[key] = record;
}

void Ledger::write(std::span<const store::Batch> batches, const PlacementOf& placement_of) {
  for (const store::Batch& batch : batches) {
    for (const std::string& prefix : batch.delete_prefixes) {
      for (auto at = records_.lower_bound(prefix);
           at != records_.end() && at->first.starts_with(prefix);) {
        erase(std::string((at++)->first));
      }
    }
    for (const std::string& key : batch.deletes) erase(key);
    for (const auto& [key, value] : batch.puts) {
      if (const Placement placement = placement_of(key); placement != Placement::local) {
        put(key, value, placement);
      }
    }
  }
  if (!commits_.empty() && commits_.back().changes.size() >= kMaxChangesPerCommit) {
    commits_.back().is_closed = true;
  }
}

std::optional<Blob> Ledger::uncommitted_value(const std::string& location) const {
  const auto found = uncommitted_.find(location);
  return found == uncommitted_.end() ? std::nullopt : std::optional(found->second.value);
}

std::size_t Ledger::uncommitted_bytes() const {
  std::size_t bytes = 0;
  for (const Commit& commit : commits_) bytes += commit.bytes;
  return bytes;
}

const Changes* Ledger::next_commit(std::size_t copies, const std::string& leader) {
  Commit& commit = commits_.front();
  commit.is_closed = true;
  const auto is_safe = [&](const std::string& location) {
    if (copies == 1) return has_copy(leader, location);
    const auto has_it = [&](const auto& node) { return holds(node.second, location); };
    return std::cmp_greater_equal(std::ranges::count_if(nodes_, has_it), copies);
  };
  return std::ranges::all_of(commit.added, is_safe) ? &commit.changes : nullptr;
}

void Ledger::finish_commit() {
  const Commit& commit = commits_.front();
  const auto check = [this](const std::string& location) {
    for (auto& [name, node] : nodes_) node.to_check.push_back(location);
  };
  for (const std::string& location : commit.added) {
    if (--uncommitted_.at(location).commits == 0) uncommitted_.erase(location);
    check(location);
  }
  for (const std::string& location : commit.released) {
    if (--wanted_.at(location).references == 0) wanted_.erase(location);
    check(location);
  }
  commits_.pop_front();
  ++committed_;
}

bool Ledger::holds(const Node& node, const std::string& location) const {
  const auto copy = node.copies.find(location);
  const auto wanted = wanted_.find(location);
  return copy != node.copies.end() && wanted != wanted_.end() &&
         copy->second == wanted->second.digest;
}

void Ledger::set_inventory(const std::string& name, const std::vector<std::string>& locations) {
  Node& node = nodes_[name] = {};
  for (const std::string& location : locations) {
    const bool is_committed = wanted_.contains(location) && !uncommitted_.contains(location);
    node.copies[location] = is_committed ? wanted_.at(location).digest : Digest();
    if (!is_committed) node.to_check.push_back(location);
  }
  for (const auto& [location, wanted] : wanted_) {
    if (!node.copies.contains(location)) node.to_check.push_back(location);
  }
}

bool Ledger::has_copy(const std::string& node, const std::string& location) const {
  return knows(node) && holds(nodes_.at(node), location);
}

bool Ledger::distrust(const std::string& name, const std::string& location,
                      const Digest& expected) {
  if (!has_copy(name, location) || wanted_.at(location).digest != expected) return false;
  Node& node = nodes_.at(name);
  node.copies[location] = Digest();
  node.to_check.push_back(location);
  return true;
}

std::optional<Ledger::Copy> Ledger::next_to_scrub(const std::string& name) {
  if (wanted_.empty()) return std::nullopt;
  Node& node = nodes_.at(name);
  auto next = wanted_.upper_bound(node.last_scrubbed);
  if (next == wanted_.end()) next = wanted_.begin();
  node.last_scrubbed = next->first;
  if (!holds(node, next->first)) return std::nullopt;
  return Copy{next->first, next->second.digest, std::nullopt};
}

bool Ledger::has_caught_up(const std::string& node) const {
  return knows(node) && nodes_.at(node).has_caught_up;
}

Ledger::Work Ledger::take_work(const std::string& name, bool may_delete) {
  Node& node = nodes_.at(name);
  Work work;
  std::size_t bytes = 0;
  for (const Commit& commit : commits_) {
    for (const std::string& location : commit.added) {
      if (bytes >= kMaxWorkBytes || holds(node, location)) continue;
      const Blob& value = uncommitted_.at(location).value;
      work.copies.push_back({location, wanted_.at(location).digest, value});
      bytes += value.size();
    }
  }
  if (!may_delete) return work;
  std::size_t repairs = 0;
  for (; !node.to_check.empty() && repairs < kMaxRepairsPerWork &&
         work.deletes.size() < kMaxDeletesPerWork;
       node.to_check.pop_front()) {
    const std::string& location = node.to_check.front();
    if (!wanted_.contains(location)) {
      if (node.copies.erase(location) > 0) work.deletes.push_back(location);
    } else if (!uncommitted_.contains(location) && !holds(node, location)) {
      work.copies.push_back({location, wanted_.at(location).digest, std::nullopt});
      ++repairs;
    }
  }
  if (repairs == 0 && node.to_check.empty()) node.has_caught_up = true;
  return work;
}

void Ledger::finish_work(const std::string& name, const Work& work) {
  Node& node = nodes_.at(name);
  for (const Copy& copy : work.copies) {
    if (copy.value) node.copies[copy.location] = copy.digest;
    // The value may have been released meanwhile.
    if (!copy.is_lost && !holds(node, copy.location)) node.to_check.push_back(copy.location);
  }
}

}  // namespace hyps::control
