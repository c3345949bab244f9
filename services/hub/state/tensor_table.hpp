// TensorTable: where each tensor of each job is (tasks/README.md, "Where a tensor is").
#pragma once

#include <algorithm>
#include <optional>
#include <set>

#include "common/cluster/messaging/stream.hpp"
#include "services/hub/state/spot_check.hpp"
#include "services/hub/state/table.hpp"

namespace hyps::hub {

// A tensor on which tasks may depend.
struct Tensor {
  enum class Location : std::uint8_t {
    store,
    memory,  // Its job has no durability.
    worker,  // It is resident: only its holder has it.
  };
  protocol::TensorRef ref;
  Location location = Location::store;
  Blob data = {};                    // If it is in memory, or is @picture.
  std::optional<Maker> holder = {};  // The process that produced it and keeps it for a while.
  WorkerId maker = {};               // The worker that produced it, even if it does not keep it.
  // The workers that have received it, each with the task for which it holds it.
  std::set<std::pair<WorkerId, PartitionName>> readers = {};

  [[nodiscard]] bool has_other_reader(const WorkerId& worker, const PartitionName& task) const {
    return std::ranges::any_of(
        readers, [&](const auto& one) { return one.first == worker && one.second != task; });
  }
};
using Tensors = std::map<std::string, Tensor>;

// A tensor on its way: the hub forwards it while it arrives, for a task that is not dispatched yet.
struct Relay {
  WorkerId sender;
  std::uint64_t stream = 0;  // The sender's number.
  protocol::TaskKey from;    // The task that produces it.
  Epoch from_epoch = 0;
  std::string tensor;
  std::uint64_t bytes = 0;
  WorkerId to;
  std::uint64_t incarnation = 0;  // Identifies the process of the receiving worker.
  protocol::TaskKey task;         // The task that will read it.
  Epoch epoch = 0;
  bool stays = false;  // The receiver is the sender, and keeps it, so nothing is sent.
  std::optional<Milliseconds> arrived = {};  // When the hub had all of it.
  Digest digest = {};                        // Known once it has arrived.
};

class TensorTable {
 public:
  // Unfinished jobs have a row, and so do finished ones whose tensors are kept in memory. A row
  // keeps its address until it is removed.
  const Tensors& open(const JobId& job) { return jobs_[job]; }
  void remove(const JobId& job) { jobs_.erase(job); }
  [[nodiscard]] std::size_t jobs() const { return jobs_.size(); }

  [[nodiscard]] const Tensor* find(const JobId& job, const std::string& name) const {
    const Tensors* tensors = lookup(jobs_, job);
    return tensors == nullptr ? nullptr : lookup(*tensors, name);
  }
  // Returns nullopt unless the tensor is in the hub's memory.
  [[nodiscard]] std::optional<Blob> data(const JobId& job, const std::string& name) const {
    const Tensor* tensor = find(job, name);
    if (tensor == nullptr || tensor->location != Tensor::Location::memory) return std::nullopt;
    return tensor->data;
  }
  void put(const JobId& job, const Tensor& tensor) { jobs_[job][tensor.ref.tensor] = tensor; }
  void erase(const JobId& job, const std::string& name) { jobs_.at(job).erase(name); }
  void add_reader(const protocol::TaskKey& task, const std::string& name, const WorkerId& worker) {
    jobs_.at(task.job).at(name).readers.emplace(worker, task.partition);
  }
  void remove_reader(const protocol::TaskKey& task, const WorkerId& worker,
                     const std::string& except = {}) {
    for (auto& [name, tensor] : jobs_.at(task.job)) {
      if (!tensor.readers.empty() && name != except) tensor.readers.erase({worker, task.partition});
    }
  }

  [[nodiscard]] const std::map<std::uint64_t, Relay>& relays() const { return relays_; }
  // The relay of this input of the task or, by default, of any of its inputs.
  [[nodiscard]] const Relay* find_relay(const protocol::TaskKey& task,
                                        const std::string& name = {}) const {
    for (const auto& [id, relay] : relays_) {
      if (relay.task == task && (name.empty() || relay.tensor == name)) return &relay;
    }
    return nullptr;
  }
  // The other tasks whose inputs are on their way to the worker. Each takes a credit.
  [[nodiscard]] std::set<protocol::TaskKey> expected_tasks(const WorkerId& worker,
                                                           const protocol::TaskKey& except) const {
    std::set<protocol::TaskKey> tasks;
    for (const auto& [id, relay] : relays_) {
      if (relay.to == worker && relay.task != except) tasks.insert(relay.task);
    }
    return tasks;
  }
  // The memory that the bus holds for relays, including those that have been removed here.
  [[nodiscard]] std::uint64_t relay_bytes() const {
    std::uint64_t bytes = 0;
    for (const auto& [id, size] : relay_bytes_) bytes += size;
    return bytes;
  }

  std::uint64_t add_relay(Relay relay) {
    if (!relay.stays) relay_bytes_[next_relay_] = relay.bytes;
    relays_[next_relay_] = std::move(relay);
    return next_relay_++;
  }
  void mark_arrived(const WorkerId& sender, const bus::Arrival& arrival, Milliseconds now) {
    for (auto& [id, relay] : relays_) {
      if (relay.sender != sender || relay.stream != arrival.stream) continue;
      relay.arrived = now;
      relay.digest = arrival.digest;
    }
  }
  void release_relay_bytes(std::uint64_t id) { relay_bytes_.erase(id); }
  // Returns whether any relay was removed.
  template <typename Predicate>
  bool remove_relays_if(Predicate matches) {
    return std::erase_if(relays_, [&](const auto& row) { return matches(row.first, row.second); }) >
           0;
  }
  void clear_relays() {
    relays_.clear();
    relay_bytes_.clear();
  }

 private:
  std::map<JobId, Tensors> jobs_;
  std::map<std::uint64_t, Relay> relays_;
  std::map<std::uint64_t, std::uint64_t> relay_bytes_;
  std::uint64_t next_relay_ = 1;
};

}  // namespace hyps::hub
