// A deterministic simulation of replication: several leaders at once, delayed and lost requests,
// restarts and wiped disks. It runs the real Ledger and LocalReplica.
#include <array>
#include <list>

#include "common/base/random.hpp"
#include "services/control/ledger.hpp"
#include "services/control/replica.hpp"
#include "tests/support/memory_store.hpp"
#include "tests/unit/control/support.hpp"

namespace hyps::control::test {
namespace {

class Simulation {
 public:
  Simulation(std::uint64_t seed, std::size_t copies, bool is_fenced)
      : random_(seed), copies_(copies), is_fenced_(is_fenced) {
    for (std::size_t node = 0; node < kNodes; ++node) wipe(node);
    elect();
  }

  // Returns the first violation.
  std::string run() {
    for (int step = 0; step < 600; ++step) {
      act();
      if (const auto key = least_copied(); key && count_copies(*key) < (is_repairing_ ? 1U : 2U)) {
        return *key + " has too few copies";
      }
      const auto key = least_copied();
      is_repairing_ = is_repairing_ && key && count_copies(*key) < 2;
    }
    return converge();
  }

 private:
  static constexpr std::size_t kNodes = 3;
  struct Leader {
    std::int64_t term = 0;
    Ledger ledger;
    std::uint64_t serial = 0;
    std::array<std::function<void()>, kNodes> replies = {};
  };

  void act() {
    Leader& leader = *std::next(leaders_.begin(), pick(leaders_.size()));
    const auto node = static_cast<std::size_t>(pick(kNodes));
    const auto dice = random_.below(100);
    if (dice < 15) return write(leader);
    if (dice < 30) return commit(leader);
    if (dice < 93) return replicate(leader, node, /*may_fail=*/true);
    if (dice < 95 && !delayed_.empty()) {
      return delayed_[static_cast<std::size_t>(pick(delayed_.size()))]();
    }
    if (dice < 97) return elect();
    if (dice < 99) return restart(node);
    if (is_repairing_) return;
    // The leader may still count on the lost copies, as it may for a node that dies a moment later.
    for (Leader& each : leaders_) each.replies[node] = nullptr;
    for (Leader& each : leaders_) each.ledger.forget(std::to_string(node));
    is_repairing_ = true;
    wipe(node);
  }

  std::ptrdiff_t pick(std::size_t count) {
    return static_cast<std::ptrdiff_t>(random_.below(count));
  }
  void restart(std::size_t node) { replicas_[node] = std::make_unique<LocalReplica>(disks_[node]); }
  void wipe(std::size_t node) {
    disks_[node] = store::make_memory_store();
    restart(node);
  }
  void elect() {
    leaders_.push_back({++term_, Ledger(committed_)});
    if (leaders_.size() > 2) leaders_.pop_front();
  }

  void write(Leader& leader) {
    const bool is_file = random_.below(2) == 0;
    const std::string key = (is_file ? "f/" : "image/") + std::to_string(random_.below(6));
    store::Batch batch = put(key, is_file ? key : std::to_string(random_.below(3)));
    if (random_.below(4) == 0) batch = {{}, {key}, {}};
    if (random_.below(20) == 0) batch.delete_prefixes = {"f/"};
    leader.ledger.write(std::span(&batch, 1), by_prefix);
  }

  void commit(Leader& leader) {
    Ledger& ledger = leader.ledger;
    if (ledger.committed() == ledger.last_commit() || (is_fenced_ && leader.term != term_)) return;
    const Changes* changes = ledger.next_commit(copies_, "0");
    if (changes == nullptr) return;
    apply_changes(*changes, committed_);
    if (random_.below(4) > 0) ledger.finish_commit();  // Otherwise, the reply is lost.
  }

  std::optional<Blob> read(const std::string& location, const Digest& digest) const {
    for (const auto& disk : disks_) {
      const auto value = disk->get(location);
      if (value && digest_of(value->bytes()) == digest) return *value;
    }
    return std::nullopt;
  }

  // Sends the node's next request, or delivers the reply to the last one.
  void replicate(Leader& leader, std::size_t node, bool may_fail) {
    if (leader.replies[node]) return std::exchange(leader.replies[node], nullptr)();
    Ledger& ledger = leader.ledger;
    const std::string name = std::to_string(node);
    const Stamp stamp{leader.term, ++leader.serial};
    if (!ledger.knows(name)) {
      const auto inventory = replicas_[node]->list(stamp);
      if (inventory)
        leader.replies[node] = [=, &ledger] { ledger.set_inventory(name, *inventory); };
      return;
    }
    Ledger::Work work = ledger.take_work(name);
    store::Batch batch{{}, work.deletes, {}};
    for (Ledger::Copy& copy : work.copies) {
      if (!copy.value) copy.value = read(copy.location, copy.digest);
      if (copy.value) batch.puts.emplace_back(copy.location, *copy.value);
    }
    const auto send = [=, this] { return replicas_[node]->apply(stamp, batch).ok(); };
    const bool times_out = may_fail && random_.below(10) == 0;
    if (times_out) delayed_.emplace_back(send);
    if (times_out || !send()) return ledger.forget(name);
    leader.replies[node] = [=, &ledger] { ledger.finish_work(name, work); };
  }

  [[nodiscard]] std::size_t count_copies(const std::string& key) const {
    const Digest digest = committed_.at(key).digest.value_or(Digest());
    return static_cast<std::size_t>(std::ranges::count_if(disks_, [&](const auto& disk) {
      const auto value = disk->get(location_of(key, digest));
      return value && digest_of(value->bytes()) == digest;
    }));
  }

  [[nodiscard]] std::optional<std::string> least_copied() const {
    const auto least = std::ranges::min_element(
        committed_, {}, [&](const auto& record) { return count_copies(record.first); });
    return least == committed_.end() ? std::nullopt : std::optional(least->first);
  }

  // Without faults, every node ends up with exactly the committed values.
  std::string converge() {
    Leader& leader = leaders_.back();
    for (std::size_t step = 0; step < 600; ++step) {
      replicate(leader, step % kNodes, /*may_fail=*/false);
      commit(leader);
    }
    if (leader.ledger.committed() != leader.ledger.last_commit()) return "a commit is stuck";
    if (const auto key = least_copied(); key && count_copies(*key) < kNodes) return "no repair";
    for (std::size_t node = 0; node < kNodes; ++node) {
      if (!leader.ledger.has_caught_up(std::to_string(node))) return "a node has not caught up";
      if (replicas_[node]->list({term_ + 1, 1})->size() != committed_.size()) return "a copy leaks";
    }
    return {};
  }

  Random random_;
  const std::size_t copies_;
  const bool is_fenced_;
  Records committed_;
  std::int64_t term_ = 0;
  std::list<Leader> leaders_;
  std::array<std::shared_ptr<store::Store>, kNodes> disks_;
  std::array<std::unique_ptr<Replica>, kNodes> replicas_;
  std::vector<std::function<void()>> delayed_;
  bool is_repairing_ = false;
};

bool finds_violation(std::size_t copies, bool is_fenced) {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    if (Simulation(seed, copies, is_fenced).run().ends_with("too few copies")) return true;
  }
  return false;
}

TEST(Replication, KeepsTwoCopiesOfEveryCommittedValue) {
  for (std::uint64_t seed = 1; seed <= 150; ++seed) {
    ASSERT_EQ(Simulation(seed, 2, true).run(), "") << "seed " << seed;
  }
}

TEST(Replication, FailsWithoutFencingOrWithOneCopy) {
  EXPECT_TRUE(finds_violation(2, false));
  EXPECT_TRUE(finds_violation(1, true));
}

}  // namespace
}  // namespace hyps::control::test
