// Reads one camera on its own thread, restarts ffmpeg as needed, and submits the frames.
#pragma once

#include <mutex>
#include <thread>

#include "common/client/client.hpp"
#include "common/video/decoder.hpp"
#include "services/gateway/cameras/monitor.hpp"
#include "services/gateway/options.hpp"

namespace hyps::gateway {

class Feed {
 public:
  Feed(client::Client& client, const Options& options, Camera camera,
       const home_assistant::Settings& sensors);

  [[nodiscard]] const Camera& camera() const { return camera_; }
  // Passes the event to the monitor, and publishes the effects. Thread-safe.
  void step(const Monitor::Event& event);

 private:
  struct Run {
    std::size_t frames = 0;
    bool has_ended_normally = false;
    std::string problem = {};
  };
  void supervise(const std::stop_token& stop);
  Run decode(const video::Source& source, const std::stop_token& stop);
  void submit(const Blob& frame);

  client::Client& client_;
  const Camera camera_;
  const Milliseconds timeout_;
  JobId last_job_;
  std::mutex mutex_;  // Guards monitor_.
  Monitor monitor_;
  std::jthread thread_;
};

}  // namespace hyps::gateway
