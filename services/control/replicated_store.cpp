#include "services/control/replicated_store.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/store/backup_folder.hpp"
#include "common/cluster/store/backups.hpp"
#include "common/cluster/store/journal_cost.hpp"
#include "services/control/conversion.hpp"

namespace hyps::control {
namespace {

constexpr Milliseconds kLazyCommitDelay{1000};  // For writes that no sync waits for.
constexpr Milliseconds kCommitRetryDelay{100};
constexpr Milliseconds kHeartbeatPeriod{500};
constexpr Milliseconds kReplicaTimeout{10'000};
constexpr std::size_t kBacklogBytes = 4U << 20U;
constexpr std::size_t kMaxUncommittedBytes = 32U << 20U;

Error term_ended() { return {ErrorKind::disconnected, "this control node no longer leads"}; }

bool is_lost(const Error& error) {
  return error.kind == ErrorKind::not_found || error.kind == ErrorKind::corrupt;
}

store::Batch local_part(store::Batch local, const PlacementOf& placement_of) {
  local.sync = false;  // Local values never outlive the process.
  std::erase_if(local.puts,
                [&](const auto& put) { return placement_of(put.first) != Placement::local; });
  std::erase_if(local.deletes,
                [&](const auto& key) { return placement_of(key) != Placement::local; });
  // The copies of a file's parts must stay until the deletion is committed.
  std::erase_if(local.delete_prefixes,
                [&](const auto& prefix) { return placement_of(prefix) != Placement::local; });
  return local;
}

// etcd preallocates its log, so a commit costs the file system extra only if it begins a new block.
std::int64_t sync_overhead_of(const Changes& changes) {
  constexpr std::int64_t kEntryBytes = 100;
  std::int64_t bytes = kEntryBytes;
  for (const auto& [key, record] : changes) {
    bytes += kEntryBytes + (record ? static_cast<std::int64_t>(record->value.size()) : 0);
  }
  return store::journal_bytes_for_blocks(bytes);
}

}  // namespace

Result<std::shared_ptr<ReplicatedStore>> ReplicatedStore::open(Parts parts) {
  HYPS_TRY(Records records, parts.journal->load());
  HYPS_CHECK(discard_local_values(*parts.local, parts.placement_of));
  return std::shared_ptr<ReplicatedStore>(
      new ReplicatedStore(std::move(parts), std::move(records)));
}

ReplicatedStore::ReplicatedStore(Parts parts, Records records)
    : parts_(std::move(parts)),
      ledger_(std::move(records)),
      committer_([this] { run_commits(); }) {}

ReplicatedStore::~ReplicatedStore() {
  end();
  for (Node& node : nodes_) node.thread.join();
}

void ReplicatedStore::end() {
  const Lock lock(mutex_);
  has_ended_ = true;
  parts_.journal->cancel();
  for (const Node& node : nodes_) node.replica->cancel();
  changed_.notify_all();
}

bool ReplicatedStore::has_ended() const {
  const Lock lock(mutex_);
  return has_ended_;
}

void ReplicatedStore::add_node(const std::string& name, std::shared_ptr<Replica> replica) {
  const Lock lock(mutex_);
  Node& node = nodes_.emplace_back(Node{name, std::move(replica), runtime::now().steady});
  node.thread = std::jthread([this, &node] { run_copies(node); });
}

void ReplicatedStore::remove_node(const std::string& name) {
  Lock lock(mutex_);
  const auto node = std::ranges::find(nodes_, name, &Node::name);
  node->is_removed = true;
  node->replica->cancel();
  changed_.notify_all();
  lock.unlock();
  node->thread.join();
  lock.lock();
  ledger_.forget(name);
  nodes_.erase(node);
}

void ReplicatedStore::set_required_copies(std::size_t copies) {
  const Lock lock(mutex_);
  if (std::exchange(required_copies_, copies) != copies) changed_.notify_all();
}

std::map<std::string, ReplicatedStore::NodeState> ReplicatedStore::nodes() const {
  const Lock lock(mutex_);
  std::map<std::string, NodeState> states;
  for (const Node& node : nodes_) {
    states[node.name] = {runtime::now().steady - node.last_reply, ledger_.has_caught_up(node.name),
                         node.error, node.has_consensus};
  }
  return states;
}

// Small records get extra space, so that accepted jobs can still finish.
Status ReplicatedStore::check_capacity(std::size_t bytes) const {
  const bool is_small = bytes <= kMaxLedgerValueBytes;
  if (ledger_.uncommitted_bytes() >= kMaxUncommittedBytes * (is_small ? 2 : 1)) {
    return Error{ErrorKind::overloaded,
                 "the control nodes' disks or links are too slow; send fewer images, or use "
                 "--durability none"};
  }
  std::size_t working = 0;
  std::string failures;
  for (const Node& node : nodes_) {
    const bool works = runtime::now().steady - node.last_reply < kReplicaTimeout;
    working += works ? 1 : 0;
    if (!works)
      failures += "; " + node.name + ": " + (node.error.empty() ? "no reply" : node.error);
  }
  if (is_small || working >= required_copies_) return {};
  return Error{ErrorKind::io, "too few control nodes can store a copy" + failures};
}

std::int64_t ReplicatedStore::free_bytes() const {
  const std::int64_t own = parts_.local->free_bytes();
  const Lock lock(mutex_);
  std::optional<std::int64_t> most;
  for (const Node& node : nodes_) {
    if (&node != &nodes_.front()) most = std::max(most, node.free_bytes);
  }
  return required_copies_ > 1 ? std::min(own, most.value_or(own)) : own;
}

std::int64_t ReplicatedStore::written_bytes() const {
  const std::int64_t bytes = parts_.local->written_bytes() + parts_.journal_written_bytes();
  const Lock lock(mutex_);
  return bytes + sync_overhead_bytes_;
}

Status ReplicatedStore::write(std::span<const store::Batch> batches) {
  std::vector<store::Batch> local;
  std::size_t bytes = 0;
  for (const store::Batch& batch : batches) {
    local.push_back(local_part(batch, parts_.placement_of));
    bytes += batch.value_bytes() - local.back().value_bytes();
  }
  Lock lock(mutex_);
  HYPS_CHECK(check_capacity(bytes));
  lock.unlock();
  if (!std::ranges::all_of(local, &store::Batch::empty)) HYPS_CHECK(parts_.local->write(local));
  lock.lock();
  ledger_.write(batches, parts_.placement_of);
  const bool is_awaited = std::ranges::any_of(batches, &store::Batch::sync) ||
                          ledger_.uncommitted_bytes() >= kBacklogBytes / 2;
  if (is_awaited) awaited_commit_ = ledger_.last_commit();
  if (is_awaited || bytes > 0) changed_.notify_all();
  return {};
}

bool ReplicatedStore::has_backlog() const {
  const Lock lock(mutex_);
  return ledger_.uncommitted_bytes() >= kBacklogBytes || parts_.local->has_backlog();
}

std::vector<std::string> ReplicatedStore::lost_keys() const {
  std::vector<std::string> keys = parts_.local->lost_keys();
  std::erase_if(
      keys, [&](const std::string& key) { return parts_.placement_of(key) != Placement::local; });
  return keys;
}

Status ReplicatedStore::sync() {
  // This is only backpressure for checkpoints, so a failure must not refuse a job.
  if (parts_.local->has_backlog()) (void)parts_.local->sync();
  Lock lock(mutex_);
  const std::uint64_t target = awaited_commit_ = ledger_.last_commit();
  changed_.notify_all();
  changed_.wait(lock, [&] { return has_ended_ || ledger_.committed() >= target; });
  return has_ended_ ? term_ended() : Status();
}

void ReplicatedStore::run_commits() {
  Lock lock(mutex_);
  while (!has_ended_) {
    changed_.wait_for(lock, kLazyCommitDelay,
                      [&] { return has_ended_ || ledger_.committed() < awaited_commit_; });
    if (ledger_.committed() == ledger_.last_commit()) continue;
    const Changes* changes = nullptr;
    changed_.wait(lock, [&] {
      if (required_copies_ > 0)
        changes = ledger_.next_commit(required_copies_, nodes_.front().name);
      return has_ended_ || changes != nullptr;
    });
    if (has_ended_) break;
    lock.unlock();
    const Status status = parts_.journal->commit(*changes);
    if (!status) runtime::log_warn("ledger.not_committed", {{"why", status.error().message}});
    if (!status && status.error().kind == ErrorKind::unsupported) end();
    lock.lock();
    if (status) {
      sync_overhead_bytes_ += sync_overhead_of(*changes);
      ledger_.finish_commit();
    }
    changed_.notify_all();
    if (!status) changed_.wait_for(lock, kCommitRetryDelay, [&] { return has_ended_; });
  }
}

// An empty request is a heartbeat. The lock is released meanwhile.
Status ReplicatedStore::send_work(Node& node, Ledger::Work& work, Lock& lock) {
  const Stamp stamp{parts_.term, next_serial_++};
  const bool needs_inventory = !ledger_.knows(node.name);
  lock.unlock();
  if (needs_inventory) {
    const auto inventory = node.replica->list(stamp);
    lock.lock();
    if (inventory) ledger_.set_inventory(node.name, *inventory);
    return inventory ? Status() : inventory.error();
  }
  store::Batch batch;
  batch.deletes = work.deletes;
  std::size_t repaired_bytes = 0;
  for (Ledger::Copy& copy : work.copies) {
    if (!copy.value && repaired_bytes < Ledger::kMaxWorkBytes) {
      const auto value = read_copy(copy.location, copy.digest);
      if (value) repaired_bytes += copy.value.emplace(*value).size();
      copy.is_lost = !value && is_lost(value.error());
      if (copy.is_lost) runtime::log_error("copy.lost", {{"why", value.error().message}});
    }
    if (copy.value) batch.puts.emplace_back(copy.location, *copy.value);
  }
  const auto state = node.replica->apply(stamp, std::move(batch));
  lock.lock();
  if (!state) {
    ledger_.forget(node.name);
    return state.error();
  }
  ledger_.finish_work(node.name, work);
  node.free_bytes = state->free_bytes;
  node.has_consensus = state->has_consensus;
  return {};
}

// The hub's scrubber reads the leader's own copies. The lock is released meanwhile.
void ReplicatedStore::scrub(Node& node, Lock& lock) {
  const Milliseconds now = runtime::now().steady;
  if (parts_.scrub_period.count() == 0 || now - node.last_scrub < parts_.scrub_period) return;
  node.last_scrub = now;
  const auto copy = ledger_.next_to_scrub(node.name);
  if (!copy) return;
  lock.unlock();
  const auto digest = node.replica->digest(copy->location);
  lock.lock();
  const bool is_bad = digest ? *digest != copy->digest : is_lost(digest.error());
  if (is_bad && ledger_.distrust(node.name, copy->location, copy->digest)) {
    runtime::log_warn("copy.corrupt", {{"node", node.name}, {"then", "it is written again"}});
  }
}

void ReplicatedStore::run_copies(Node& node) {
  Lock lock(mutex_);
  const auto is_over = [&] { return has_ended_ || node.is_removed; };
  changed_.wait(lock, [&] { return is_over() || required_copies_ > 0; });
  while (!is_over()) {
    const bool is_listing = !ledger_.knows(node.name);
    Ledger::Work work;
    changed_.wait_for(lock, kHeartbeatPeriod, [&] {
      if (is_over() || !ledger_.knows(node.name)) return true;
      work = ledger_.take_work(node.name, /*may_delete=*/exports_ == 0);
      return !work.empty();
    });
    if (is_over()) break;
    const Status status = send_work(node, work, lock);
    const bool is_own = &node == &nodes_.front();
    // A later leader has written to this node, whose own etcd may be unable to say so.
    if (is_own && !status && status.error().kind == ErrorKind::unsupported) {
      lock.unlock();
      return end();
    }
    if (!status) node.free_bytes.reset();
    // A node with a full disk can still list its copies.
    if (!status || !is_listing) node.error = status ? "" : status.error().message;
    if (status && !is_listing) node.last_reply = runtime::now().steady;
    changed_.notify_all();
    const bool is_stuck = !work.copies.empty() && std::ranges::none_of(work.copies, [](auto& copy) {
      return copy.value.has_value();
    });
    if (status && !is_own) scrub(node, lock);
    if (!status || is_stuck) changed_.wait_for(lock, kHeartbeatPeriod, is_over);
  }
}

Result<Blob> ReplicatedStore::read_copy(const std::string& location, const Digest& digest) const {
  Lock lock(mutex_);
  if (auto value = ledger_.uncommitted_value(location)) return std::move(*value);
  // This node comes first, then the nodes that are known to have a copy.
  std::vector<std::pair<std::string, std::shared_ptr<Replica>>> sources;
  for (const bool is_likely : {true, false}) {
    for (const Node& node : nodes_) {
      const bool is_first = &node == &nodes_.front();
      if (is_likely == (is_first || ledger_.has_copy(node.name, location))) {
        sources.emplace_back(node.name, node.replica);
      }
    }
  }
  lock.unlock();
  Error error{ErrorKind::corrupt, "no control node has an intact copy of " + location};
  for (const auto& [name, replica] : sources) {
    auto value = replica->get(location);
    if (value && digest_of(value->bytes()) == digest) return value;
    if (!value && !is_lost(value.error())) {
      error = {ErrorKind::overloaded, "cannot fetch " + location + ": " + value.error().message};
      continue;
    }
    const Lock repairing(mutex_);
    ledger_.distrust(name, location, digest);
    changed_.notify_all();
  }
  return error;
}

Result<Blob> ReplicatedStore::get(std::string_view key) const {
  if (parts_.placement_of(key) == Placement::local) return parts_.local->get(key);
  Lock lock(mutex_);
  const auto found = ledger_.records().find(key);
  if (found == ledger_.records().end()) {
    return Error{ErrorKind::not_found, "no entry '" + std::string(key) + "' in the store"};
  }
  const Record record = found->second;
  lock.unlock();
  return record.digest ? read_copy(location_of(key, *record.digest), *record.digest) : record.value;
}

Status ReplicatedStore::scan_keys(std::string_view prefix,
                                  const std::function<bool(std::string_view)>& found) const {
  std::set<std::string> keys;
  HYPS_CHECK(parts_.local->scan_keys(prefix, [&](std::string_view key) {
    if (parts_.placement_of(key) == Placement::local) keys.emplace(key);
    return true;
  }));
  Lock lock(mutex_);
  const Records& records = ledger_.records();
  for (auto at = records.lower_bound(prefix); at != records.end() && at->first.starts_with(prefix);
       ++at) {
    keys.insert(at->first);
  }
  lock.unlock();
  (void)std::ranges::all_of(keys, found);
  return {};
}

Status ReplicatedStore::scan(
    std::string_view prefix,
    const std::function<bool(std::string_view, const Blob&)>& found) const {
  Status status;
  HYPS_CHECK(scan_keys(prefix, [&](std::string_view key) {
    const auto value = get(key);
    if (!value && value.error().kind != ErrorKind::not_found) status = value.error();
    return value ? found(key, *value) : status.ok();
  }));
  return status;
}

Status ReplicatedStore::export_to(store::Store& target, bool skips_unreachable) const {
  Lock lock(mutex_);
  const Records records = ledger_.records();
  ++exports_;
  lock.unlock();
  Status status =
      write_plain_records(records, target, [&](const std::string& key, const Digest& digest) {
        auto value = read_copy(location_of(key, digest), digest);
        return value || !skips_unreachable ? value
                                           : Error{ErrorKind::corrupt, value.error().message};
      });
  lock.lock();
  --exports_;
  return status;
}

Status ReplicatedStore::backup(const std::filesystem::path& folder) const {
  HYPS_CHECK(store::clear_backup_folder(folder));
  const std::filesystem::path partial = folder.string() + ".partial";
  std::error_code error;
  std::filesystem::remove_all(partial, error);
  HYPS_CHECK(parts_.local->backup(partial));
  {
    HYPS_TRY(const auto target, parts_.open_backup(partial));
    HYPS_CHECK(discard_local_values(*target, parts_.placement_of));
    HYPS_CHECK(export_to(*target, false));
    HYPS_CHECK(remove_membership(*target));
  }
  store::mark_as_unused_backup(partial);
  std::filesystem::rename(partial, folder, error);
  return error ? Error{ErrorKind::io, folder.string() + ": " + error.message()} : Status();
}

}  // namespace hyps::control
