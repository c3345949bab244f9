// Tasks: what was accepted and is not finished, from its first input to the word that nobody needs
// its results. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "services/worker/buffers.hpp"
#include "services/worker/kept_results.hpp"
#include "services/worker/shared_inputs.hpp"

namespace hyps::worker {

struct Counters {
  std::uint64_t malformed = 0;   // no message, or one a hub does not send
  std::uint64_t stale = 0;       // of an older epoch or another incarnation
  std::uint64_t mismatched = 0;  // an input that is not what its step says, or a broken stream
  std::uint64_t refused = 0;     // beyond a bound
  std::uint64_t expired = 0;     // dropped for want of progress
  std::uint64_t repeated = 0;    // known already

  bool operator==(const Counters&) const = default;
};

struct TaskLimits {
  std::size_t tasks = 256;
  std::size_t bytes = 256U << 20U;  // inputs and results held, unfinished streams included
  std::size_t alone = 0;            // the same where no other task holds any; 0: `bytes`
  [[nodiscard]] std::size_t most() const { return std::max(bytes, alone); }
};

class Tasks {
 public:
  explicit Tasks(TaskLimits limits) : limits_(limits), buffers_(limits.bytes, limits.most()) {}

  // known: the same step again; ready: all inputs are here now; too_large: never to be accepted.
  enum class Outcome { waiting, ready, known, dropped, too_large };
  Outcome on_step(const Step& step, Milliseconds now);
  // Holds a step until earlier ones have produced its inputs. Beyond a limit, it is dropped, and
  // the hub assigns it again when those inputs are stored.
  void chain(const Step& step);
  // Returns the job's chained steps whose inputs now exist, with their digests.
  std::vector<Step> take_unblocked(const JobId& job);
  // Inputs. What is not wanted, or has no room, is dropped.
  void on_coming(const bus::TensorComing& input, Milliseconds now);
  void on_arrived(bus::Arrival arrival, Milliseconds now);
  void on_lost(const bus::TensorLost& lost);
  std::vector<std::uint64_t> take_dropped() { return arrivals_.take_dropped(); }

  [[nodiscard]] Task* find(const protocol::TaskKey& key);
  [[nodiscard]] Task* find(TaskId id);
  void erase(const protocol::TaskKey& key);
  // The same, when nobody needs its results; they are kept where there is room. Told again: nobody
  // will go on with them.
  void forget(const protocol::TaskKey& key, Milliseconds now);
  // Keeps the task's image in the same way, because more of its regions may follow.
  void keep_image(const protocol::TaskKey& key, Milliseconds now);
  // Of what is kept, what others need the room of goes.
  void trim_kept(Milliseconds now) { kept_.trim(free_bytes(), now); }
  // Results of tasks that were erased or begun anew, still being sent: to be stopped.
  std::vector<std::uint64_t> take_abandoned() { return std::exchange(abandoned_, {}); }
  [[nodiscard]] TaskMap& all() { return tasks_; }
  [[nodiscard]] const TaskMap& all() const { return tasks_; }
  [[nodiscard]] std::vector<protocol::TaskKey> keys() const;
  std::vector<protocol::TaskKey> take_lacking() { return worker::take_lacking(tasks_, arrivals_); }

  // Unfinished streams of a connection that broke are lost; the hub sends them again.
  void drop_streams() { arrivals_.end_all(); }
  // Forgets tasks that saw nothing new for kStall and wait for the hub: for inputs, or for
  // the partition to be assigned.
  std::vector<protocol::TaskKey> expire(
      Milliseconds now, const std::function<bool(const protocol::TaskKey&)>& is_assigned);

  // Without what is kept.
  [[nodiscard]] std::size_t held_bytes() const { return buffers_.held(tasks_, arrivals_); }
  [[nodiscard]] std::size_t kept_bytes() const { return kept_.bytes(); }
  [[nodiscard]] std::size_t free_bytes() const { return buffers_.free(tasks_, arrivals_); }
  // See Buffers::lend.
  void begin_computing(std::size_t input_bytes, std::size_t result_bytes) {
    buffers_.lend(input_bytes, result_bytes);
  }
  void end_computing() { buffers_.take_back(); }
  Counters& counters() { return counters_; }
  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  static constexpr Milliseconds kStall{5000};  // It doubles whenever it proves too short.
  static constexpr Milliseconds kMaxStall{40'000};
  static constexpr std::size_t kMaxChained = 1024;
  static constexpr std::size_t kMaxInputs = 1024;  // of a task whose step is not here yet

  Task* open(const protocol::TaskKey& key, Epoch epoch, Milliseconds now);
  void unchain(const protocol::TaskKey& key);
  Outcome take_step(Task& task, const Step& step, Milliseconds now);
  [[nodiscard]] static bool takes(const Task& task, const bus::TensorComing& input);
  // Whether it is wanted; then its task is open from now on.
  bool admit(const bus::TensorComing& input, Milliseconds now);

  TaskLimits limits_;
  Buffers buffers_;
  Arrivals arrivals_;
  KeptResults kept_;
  TaskMap tasks_;
  std::vector<Step> chained_;
  TaskId last_id_ = 0;
  Milliseconds stall_ = kStall;
  Milliseconds last_expiry_{0};
  std::vector<protocol::TaskKey> expired_;  // At that time, and not requested again since.
  std::vector<std::uint64_t> abandoned_;
  Counters counters_;
};

}  // namespace hyps::worker
