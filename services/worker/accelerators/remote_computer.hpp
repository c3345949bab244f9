// The Computer of an accelerator's worker. It sends tasks to the server, and tests it in between.
#pragma once

#include <condition_variable>
#include <thread>

#include "common/base/bounded_queue.hpp"
#include "services/worker/accelerators/examiner.hpp"
#include "services/worker/accelerators/server.hpp"
#include "services/worker/computer.hpp"

namespace hyps::accelerators {

// What outlasts a computer, and what its owner may change while it runs.
struct Exchange {
  std::mutex mutex;
  std::condition_variable changed;
  protocol::Accelerator accelerator;
  SamplePtr known;
  std::vector<SamplePtr> samples;
  std::function<void(protocol::AcceleratorReport)> report;  // It is thread-safe.
};

// Tries to connect. The result is empty, or says why the server cannot be reached.
std::string reach_problem(const protocol::Accelerator& accelerator);

class RemoteComputer final : public worker::Computer {
 public:
  RemoteComputer(std::unique_ptr<Server> server, Exchange& exchange, worker::BundleCache& cache,
                 std::function<void(worker::Event)> post);
  ~RemoteComputer() override;
  RemoteComputer(const RemoteComputer&) = delete;
  RemoteComputer& operator=(const RemoteComputer&) = delete;

  void add(worker::Work work) override { queue_.push(std::move(work)); }

 private:
  using NetworkPtr = std::shared_ptr<const Network>;
  struct Stage {
    PlanId plan;
    std::string output;
  };
  struct Timed {
    Result<ImageResult> result;
    std::chrono::microseconds time{0};
  };

  void work();
  Status load(const worker::Load& load);
  Result<worker::Computed> compute(const worker::Compute& compute,
                                   const worker::Compute::Item& item);
  void examine();
  void run_test(const Examiner::Test& test, const Network& network, bool is_serving);
  // REQUIRES: server_mutex_.
  Timed infer(const Network& network, const image::Prepared& input, Milliseconds timeout);
  [[nodiscard]] protocol::Accelerator accelerator() const;

  std::mutex server_mutex_;  // It is taken before the exchange's mutex.
  const std::unique_ptr<Server> server_;
  std::chrono::microseconds test_time_{0};  // How long the server took for its latest test.

  Exchange& exchange_;  // Its mutex guards the next five.
  std::map<worker::Serial, Stage> stages_;
  std::map<PlanId, NetworkPtr> networks_;
  std::unique_ptr<Examiner> examiner_;  // It exists once a network is complete.
  std::string load_problem_;
  bool is_stopping_ = false;

  worker::BundleCache& cache_;
  const std::function<void(worker::Event)> post_;
  BoundedQueue<worker::Work> queue_{1U << 16U};
  std::vector<std::thread> threads_;
};

}  // namespace hyps::accelerators
