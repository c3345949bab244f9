// Partitions: what is assigned, and what of it is in memory within the budget. Pure.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/digest.hpp"
#include "common/base/time.hpp"
#include "common/cluster/protocol/worker.hpp"
#include "services/worker/batching.hpp"
#include "services/worker/events.hpp"
#include "services/worker/task.hpp"

namespace hyps::worker {

struct PartitionKey {
  PlanId plan;
  PartitionName partition;
  auto operator<=>(const PartitionKey&) const = default;  // NOLINT(modernize-use-nullptr)
};
// For a fused task, this is the partition that holds the network.
PartitionKey key_of(const protocol::TaskKey& task);
bool needs(const protocol::TaskKey& task, const PartitionKey& partition);
std::string to_string(const PartitionKey& key);  // "vgg@1f00/v03"
// The weights that a tile has in common with the others of its group; nothing: with nobody.
std::optional<Digest> common_weights_of(const protocol::AssignedPartition& partition);

// How a worker divides its memory: all that tasks hold, all that partitions need, and what the
// process itself needs beyond the 16 MB that are not counted.
struct MemoryBudget {
  std::uint64_t total = 0;    // a partition that needs more by itself is refused
  std::uint64_t maps = 0;     // set aside for inputs and results of tasks
  std::uint64_t process = 0;  // set aside for the process
};

enum class PartitionState { fetching, on_disk, loading, loaded, refused };

struct Partition {
  Serial serial = 0;
  std::size_t order = 0;  // in the Assign
  protocol::AssignedPartition assigned;
  bool is_reserve = false;  // It has memory for activations only while it is in use.
  PartitionState state = PartitionState::fetching;
  std::uint64_t resident_bytes = 0;
  Needs needs;                      // once loaded
  bool gains_from_batches = false;  // as loaded: it may
  std::string arithmetic;           // What it has chosen under --fast.
  Batching batching;                // what it gains
  std::uint64_t retained = kAll;    // of its streamable weights, as last told
  std::uint64_t last_used = 0;
  std::string problem;  // why it cannot be fetched, loaded or accepted
  protocol::ProblemCode problem_code = protocol::ProblemCode::cannot_hold;
  int refetches = 0;          // Since it was last loaded.
  bool fetch_failed = false;  // to be asked for again, not before retry_at
  Milliseconds retry_at{0};

  static constexpr std::uint64_t kAll = ~std::uint64_t{0};

  [[nodiscard]] PartitionKey key() const { return {assigned.plan, assigned.partition}; }
  [[nodiscard]] bool streams() const {
    return state == PartitionState::loaded && needs.streamable > 0;
  }
};

class Partitions {
 public:
  Partitions(MemoryBudget budget, Milliseconds retry) : budget_(budget), retry_(retry) {}

  // Takes over the whole set: keeps what stays, fetches what is new, unloads what is gone.
  // The last ones may be reserves.
  Effects assign(const std::vector<protocol::AssignedPartition>& partitions,
                 std::size_t reserves = 0, const std::vector<Digest>& networks = {});

  [[nodiscard]] Partition* find(const PartitionKey& key);
  [[nodiscard]] Partition* find(Serial serial);

  // The first partition that the task needs loaded, or its own if all are; nullptr if one of them
  // is
  // not usable yet.
  [[nodiscard]] Partition* next_for(const protocol::TaskKey& task);

  // News of the shell; false when it is about an assignment that is gone.
  bool on_fetched(Serial serial);
  bool on_fetch_failed(Serial serial, const std::string& message, Milliseconds now);
  bool on_loaded(const Loaded& loaded);
  // Fetches the damaged files of its cache at once. It returns nothing if that has not helped.
  Effects refetch(Serial serial);
  bool on_load_failed(Serial serial, const std::string& message, Milliseconds now);
  // Fetches that failed and are due again.
  Effects retry(Milliseconds now);

  // May be computed with or loaded now.
  [[nodiscard]] static bool usable(const Partition& partition);
  // Unloads the least recently used of those that do not stream, those without work first, until it
  // fits (small ones whose room turns out not to be needed stay); then loads.
  // REQUIRES: usable and not loaded; nothing is loading or computing.
  Effects load(Partition& partition, const std::function<bool(const Partition&)>& has_work);
  // The first that may be loaded ahead without evicting another one. For its first load, a part of
  // a network may evict ingest, joins and report, because its plan starts only once it is loaded.
  [[nodiscard]] Partition* preloadable();
  // Divides what room there is among the weights of those that stream: all stay resident if they
  // fit beside the largest activations, else those of the first partitions. Tells what changed.
  Effects retain();
  // Takes memory from the weights if a reserve is about to run, and returns it afterwards.
  Effects begin_computing(Partition& partition);
  // The memory that an image may take to be decoded.
  [[nodiscard]] std::int64_t image_bytes(Loan loan = Loan::none);
  // While their memory is lent to an image, no streamable weights stay resident.
  Effects lend_weights(bool is_lent);

  // For a heartbeat, with the entries that name an arithmetic (common/cluster/protocol/FORMAT.md).
  [[nodiscard]] std::vector<PartitionName> loaded_names() const;
  [[nodiscard]] std::uint64_t resident_bytes() const;
  [[nodiscard]] std::uint64_t used_bytes() const;  // of the budget, by those that do not stream
  [[nodiscard]] std::uint64_t spare_bytes();       // What is left when all weights are resident.
  [[nodiscard]] std::size_t loading() const;       // how many
  [[nodiscard]] std::vector<protocol::WorkerProblem> problems() const;
  [[nodiscard]] std::string problem() const;  // of all, for people; empty: none

 private:
  [[nodiscard]] Partition make(const protocol::AssignedPartition& assigned);
  [[nodiscard]] std::vector<Partition*> streaming();  // in the order of the Assign
  [[nodiscard]] std::uint64_t room_for(const std::vector<Partition*>& streaming) const;
  [[nodiscard]] std::vector<Partition*> victims(
      std::uint64_t needed_bytes, const std::function<bool(const Partition&)>& has_work);

  MemoryBudget budget_;
  Milliseconds retry_;
  std::map<PartitionKey, Partition> partitions_;
  Serial last_serial_ = 0;
  std::uint64_t uses_ = 0;
  Serial running_reserve_ = 0;
  bool are_weights_lent_ = false;
};

}  // namespace hyps::worker
