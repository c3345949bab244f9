// The worker as a pure state machine; README.md tells its states and rules.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "common/base/time.hpp"
#include "common/cluster/protocol/messages.hpp"
#include "services/worker/events.hpp"
#include "services/worker/partitions.hpp"
#include "services/worker/tasks.hpp"

namespace hyps::worker {

struct CoreConfig {
  protocol::WorkerInfo info;  // memory_bytes is the budget for all it holds
  protocol::Pace pace;
  std::vector<std::string> sources;  // that are its own
  TaskLimits limits;                 // what of it is for inputs and results
  std::uint64_t process_bytes = 0;   // and for the process itself
  Milliseconds batch_wait{0};  // for more tasks of a partition, while there is nothing else to do
  Milliseconds batch_latency{1000};  // a task's time here, which none exceeds for others' sake
  bool overlaps_frames = false;      // The computer takes two fused tasks at a time.
};

class Core {
 public:
  explicit Core(CoreConfig config);
  // Of the inbox in front. It has room for an input beside the one that it replaces, which is
  // dropped then.
  static bus::Inbox::Bounds arriving(const CoreConfig& config);

  Effects step(const Event& event, Now now);

  [[nodiscard]] const Counters& counters() const { return tasks_.counters(); }
  [[nodiscard]] std::size_t held_bytes() const { return tasks_.held_bytes(); }
  // What must hold between steps and does not; empty: all does.
  [[nodiscard]] std::string broken_invariant() const;

 private:
  void on(const Connected& event);
  void on(const Disconnected& event);
  void on(const HubOnline& event);
  void on(const TensorComing& event);
  void on(const TensorArrived& event);
  void on(const TensorLost& event);
  void on(const Received& event);
  void on(const Malformed& event);
  void on(const Measured& event);
  void on(const Fetched& event);
  void on(const FetchFailed& event);
  void on(const Loaded& event);
  void on(const LoadFailed& event);
  void on(const Computed& event);
  void on(const ComputeFailed& event);
  void on(const WeightsChanged& event);
  void on(const Waited& event);
  void on(const Sent& event);
  void on(const Tick& event);

  void on_message(const protocol::Assign& assign);
  void on_message(const protocol::TaskAssignment& assignment);
  void on_message(const protocol::Forget& forget);
  void on_message(const protocol::SayHello&);
  template <typename Other>
  void on_message(const Other& other);

  void start_step(const Step& step);
  void ask_for_shared();
  // Gives the compute thread its next work, if it is free.
  void schedule();
  [[nodiscard]] Task* choose_task(Partition*& partition);
  using Batch = std::vector<std::pair<protocol::TaskKey, Task*>>;
  [[nodiscard]] std::size_t most_in_batch(const Partition& partition) const;
  [[nodiscard]] Batch batch_of(const Partition& partition);
  [[nodiscard]] std::vector<Milliseconds> ages_of(const Batch& batch) const;
  [[nodiscard]] Milliseconds patience(const Partition& partition, const Batch& batch) const;
  void wait(Milliseconds time);
  void start_second_frame();
  void answered(std::optional<TaskId> task = {});
  void lend_to_frames();
  void learn(const Computed& event);
  void start_computing(Partition& partition, const Batch& batch);
  void start_loading(Partition& partition);
  [[nodiscard]] bool has_work(const Partition& partition);

  void say_hello();
  [[nodiscard]] protocol::Heartbeat heartbeat() const;
  void beat();
  void pulse();
  void send_results(const protocol::TaskKey& key, Task& task);
  // All that nothing was said of yet.
  void send_results_of(const JobId& job);
  void stop_sending(Task& task);
  void resend_all();
  void resend_due();
  void fail(const protocol::TaskKey& key, Epoch epoch, protocol::FailureCode code,
            const std::string& message);
  void fail_tasks_of(const PartitionKey& partition, const std::string& message);
  // Lets the task run again with more memory for its image. Returns false if there is no more.
  bool raise_loan(Task& task);
  void drop_unassigned();
  void report_drops();
  [[nodiscard]] std::optional<protocol::TaskKey> key_of_task(TaskId id);
  void add(Effects effects);
  void publish(protocol::Message message);
  void log(Log::Level level, std::string_view event, runtime::Fields fields);

  const CoreConfig config_;
  protocol::Pace pace_;
  Tasks tasks_;
  Partitions partitions_;
  bool connected_ = false;
  std::size_t outstanding_ = 0;           // answers of the compute thread: it loads or computes
  Serial computing_ = 0;                  // the partition that it computed with last
  std::map<TaskId, std::size_t> frames_;  // The input bytes of running tasks that may overlap.
  bool waiting_ = false;                  // for more tasks of a batch
  bool waited_ = false;                   // long enough: now it is computed as it is
  Milliseconds preloaded_at_{0};          // When it was last loading, or had nothing to preload.
  std::uint64_t wait_ = 0;                // the number of the last wait
  std::uint64_t next_stream_;
  Milliseconds last_hello_{0};
  Milliseconds last_beat_{0};
  Milliseconds last_pulse_{0};
  protocol::WeightFault fault_;  // The latest one.
  Milliseconds intact_at_{0};
  Milliseconds fault_found_at_{0};
  int fault_reports_due_ = 0;
  Counters reported_;
  Milliseconds last_report_{0};
  Now now_;          // of the step going on
  Effects effects_;  // of the step going on
};

}  // namespace hyps::worker
