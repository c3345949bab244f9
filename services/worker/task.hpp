// Task: a partition of a job that this worker was given, and how far it is.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/time.hpp"
#include "common/cluster/protocol/worker.hpp"
#include "services/worker/events.hpp"

namespace hyps::worker {

using Step = protocol::TaskAssignment::Step;

enum class TaskState { receiving, ready, computing, sending };

// What a task borrows to decode a large image: unused memory, or that of the weights too.
enum class Loan { none, spare, weights };

// A feature map and its digest, taken while it arrived.
struct Input {
  Blob data;
  Digest digest;
  [[nodiscard]] bool is(const protocol::TensorRef& ref) const {
    return data.size() == ref.bytes && digest == ref.digest;
  }
};

struct Task {
  TaskId id = 0;  // rises with each accepted task
  Epoch epoch = 0;
  TaskState state = TaskState::receiving;
  bool has_run = false;                     // its step is here
  bool digests_only = false;                // as its last step says: the outputs are not wanted yet
  std::vector<protocol::TensorRef> wanted;  // as the step says
  std::map<std::string, Input> inputs;      // verified once its step is here
  std::set<std::string> shared;             // come with another task of the job, as its step says
  std::vector<std::string> kept;  // Outputs that its last step says to keep and not to send.
  bool wants_secure_digests = false;
  bool is_stored = false;
  bool is_awaited = false;     // The results of earlier steps wait for it, so it runs first.
  Milliseconds progress{0};    // the last time something came
  bool assigned_once = false;  // its partition was here while the task was
  int overtaken = 0;           // by tasks whose partition was loaded
  Loan loan = Loan::none;
  std::vector<Output> outputs;
  std::uint64_t compute_us = 0;
  std::string numerics = {};
  std::uint64_t load_us = 0;
  std::set<std::uint64_t> streams;  // results on their way out
  Milliseconds sent{0};             // when the last of them was out
  int sends = 0;
  bool predates_hub = false;  // A restarted hub discards its results until it has assigned it.

  // What its step says of an input; nullptr: that there is none.
  [[nodiscard]] const protocol::TensorRef* wants(const std::string& tensor) const;
  // Receiving, and everything is here: it is ready from now on.
  bool becomes_ready();
  [[nodiscard]] std::size_t input_bytes() const;
};
using TaskMap = std::map<protocol::TaskKey, Task>;

}  // namespace hyps::worker
