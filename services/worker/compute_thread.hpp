// ComputeThread: the thread that loads partitions and computes. Answers with core events. A second
// thread joins it when frames overlap (README.md, "Overlapping frames").
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <span>
#include <thread>

#include "common/base/bounded_queue.hpp"
#include "common/model/engine/engine.hpp"
#include "common/vision/image/kept_images.hpp"
#include "services/worker/computer.hpp"
#include "services/worker/open_cached.hpp"
#include "services/worker/pairing.hpp"
#include "services/worker/runner.hpp"
#include "services/worker/shared_clock.hpp"

namespace hyps::worker {

class ComputeThread final : public Computer {
 public:
  using Clock = std::chrono::steady_clock;

  static constexpr Milliseconds kCheckPeriod{20'000};

  // `post` is called on either thread. The cache outlives this.
  ComputeThread(std::unique_ptr<engine::Engine> engine, BundleCache& cache,
                std::function<void(Event)> post, Milliseconds check_period = kCheckPeriod);
  ~ComputeThread() override;  // waits for the work going on
  ComputeThread(const ComputeThread&) = delete;
  ComputeThread& operator=(const ComputeThread&) = delete;

  void add(Work work) override;

 private:
  static constexpr std::size_t kMaxWork = 1U << 16U;  // the core gives one at a time, and unloads

  void loop();
  void work_on(const Load& load);
  void work_on(const Unload& unload);
  void work_on(const Retain& retain);
  void work_on(const Compute& compute);
  void work_on(const Wait& wait);
  void open_or_close_twin(const Compute& compute);
  void prefetch_after(Serial serial);
  // These need the exclusive lock.
  [[nodiscard]] engine::WeightList weights_of(Serial serial) const;
  void check_weights();
  void flip_weight();
  void set_loan(std::int64_t bytes);  // 0 ends it.
  // Reports that the partition's weights have changed, and loads it again.
  Status replace_weights(Serial serial, const std::string& why);
  Status load_anew(Serial serial);
  [[nodiscard]] bool compute_together(const Compute& compute);
  void compute_alone(const Compute& compute, const Compute::Item& item);
  [[nodiscard]] Result<std::vector<std::vector<Output>>> run(const Compute& compute,
                                                             std::span<const Compute::Item> items,
                                                             std::string& numerics);
  // Runs one partition, and adds its outputs to each item's tensors.
  [[nodiscard]] Status run_stage(Serial serial, std::vector<std::vector<NamedBlob>>& tensors,
                                 std::string& numerics);
  // Does the work of a fused task's three partitions, at the input shape that suits the image.
  [[nodiscard]] Result<Blob> run_shaped(Serial serial, const Blob& file, std::string& numerics);
  // These take the locks for decoding or postprocessing, and for a network or its twin.
  [[nodiscard]] Status beside_network(const std::function<Status()>& work);
  [[nodiscard]] Status with_network(Serial serial, const std::function<Status(Runner&)>& work);

  std::unique_ptr<engine::Engine> engine_;
  BundleCache& cache_;
  std::function<void(Event)> post_;
  struct Partition {
    Load load;
    std::unique_ptr<Runner> runner;
    std::optional<std::uint64_t> retained;        // the last Retain's bytes
    Clock::time_point checked_at = Clock::now();  // Its weights were intact then.
    Pairing pairing = {};
    std::shared_ptr<ImageStages> stages = {};  // They stay valid while the runner is replaced.
  };
  // A second instance of one network.
  struct Twin {
    Serial serial = 0;
    std::unique_ptr<Runner> runner;
  };

  std::mutex dispatch_mutex_;     // Keeps the work in order until it has the next lock.
  std::shared_mutex work_mutex_;  // Shared while computing, and exclusive for all other work.
  std::mutex image_mutex_;        // Guards the ingest and report partitions.
  std::mutex network_mutex_;      // Guards all other partitions, and the cache.
  std::mutex twin_mutex_;         // Guards the twin's runner.
  std::mutex pairing_mutex_;
  Twin twin_;
  std::int64_t borrowed_bytes_ = 0;  // As in the running Compute.
  SharedClock clock_;
  image::KeptImages images_;
  Clock::time_point next_drop_;  // When unused images are dropped next.
  const Milliseconds check_period_;
  Clock::time_point next_check_ = Clock::now() + check_period_;
  std::map<Serial, Partition> partitions_;
  MappedWeights mapped_;
  BoundedQueue<Work> queue_{kMaxWork};
  std::uint64_t wait_ = 0;  // the number of the last Wait
  std::optional<Clock::time_point> waits_until_;
  std::atomic<bool> stopping_ = false;
  std::thread thread_;
  std::thread second_thread_;
};

}  // namespace hyps::worker
