// Reads one camera on its own thread, restarts ffmpeg as needed, and executes the decisions of the
// camera's pure cores. Thread-safe.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/cluster/client/client.hpp"
#include "common/vision/video/decoder.hpp"
#include "services/gateway/cameras/memory_budget.hpp"
#include "services/gateway/cameras/monitor.hpp"
#include "services/gateway/cameras/recorder.hpp"
#include "services/gateway/cameras/sampler.hpp"
#include "services/gateway/cameras/webhook.hpp"
#include "services/gateway/options.hpp"

namespace hyps::gateway {

class Feed {
 public:
  // Unless the camera is admitted, the feed only reports its state.
  Feed(client::Client& client, Recorder& recorder, std::shared_ptr<Webhook> webhook,
       const Options& options, Camera camera, Admission admission,
       const home_assistant::Settings& sensors);
  ~Feed();
  Feed(const Feed&) = delete;
  Feed& operator=(const Feed&) = delete;

  [[nodiscard]] const Camera& camera() const { return camera_; }
  [[nodiscard]] const std::shared_ptr<Webhook>& webhook() const { return webhook_; }
  [[nodiscard]] Admission admission() const { return admission_; }
  void on_outcome(Json outcome);
  void on_permit(const protocol::FramePermit& permit);
  void on_history(Json events);
  void on_reconnect();
  void rediscover();
  // Stops reading, and lets all objects leave.
  void turn_off();
  // Publishes the camera's state, and adds its rates to the report. Call it once per second.
  // Decoding begins at the first call, and restarts if `max_side` changes.
  void tick(Monitor::Tick tick, int max_side, protocol::CameraReport& report);
  [[nodiscard]] int cost();
  // What decoding has taken at most. It is unknown until the first frame, or for some seconds.
  [[nodiscard]] std::optional<std::int64_t> memory_mb();
  [[nodiscard]] Json health();

 private:
  struct Run {
    std::size_t frames = 0;
    std::string problem = {};  // It is empty if the next run should start at once.
  };
  void end_stored_scene(const std::stop_token& stop);
  void supervise(const std::stop_token& stop);
  void follow_stills(const std::stop_token& stop);
  // Pins the first certificate of a camera that has none, and stores it in the camera's record.
  Status pin_certificate(const std::stop_token& stop);
  // Runs ffmpeg once, and adapts `source` for the next run.
  Run decode(video::Source& source, const std::stop_token& stop);

  // These require mutex_.
  void on_frame(video::Frame frame, double cpu_s, bool has_budget);
  void execute(const Sampler::Effects& effects);
  void step(const Monitor::Event& event);
  void record(protocol::PutEvents batch);
  void run_recheck();
  void cancel_recheck();

  client::Client& client_;
  Recorder& recorder_;
  const std::shared_ptr<Webhook> webhook_;
  const Camera camera_;
  const Admission admission_;
  const Milliseconds created_at_;
  const Milliseconds timeout_;
  const std::string recheck_prefix_;
  std::string certificate_;  // Only the thread uses it.
  std::mutex mutex_;         // Guards the next nine.
  Monitor monitor_;
  Sampler sampler_;
  DecodeBudget budget_;
  JobId last_job_;
  JobId recheck_job_;
  Milliseconds recheck_due_{0};  // When to send it, or to repeat it.
  double captured_s_ = 0;        // When the newest frame was captured.
  int max_side_ = 0;
  std::int64_t peak_bytes_ = 0;
  std::condition_variable_any ticked_;
  std::jthread thread_;
};

}  // namespace hyps::gateway
