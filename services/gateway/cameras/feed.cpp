#include "services/gateway/cameras/feed.hpp"

#include <fmt/format.h>

#include <cmath>
#include <condition_variable>

#include "common/runtime/log.hpp"
#include "common/runtime/process.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kFirstRetry{1000};
constexpr Milliseconds kLongestRetry{16'000};
// The first frame may have to wait for a key frame.
constexpr Milliseconds kStartupAllowance{10'000};

}  // namespace

Feed::Feed(client::Client& client, const Options& options, Camera camera,
           const home_assistant::Settings& sensors)
    : client_(client),
      camera_(std::move(camera)),
      timeout_(options.camera_timeout_ms + std::llround(1000 / camera_.fps)),
      monitor_(camera_, options.id, sensors) {
  if (camera_.gateway.empty() || camera_.gateway == options.id) {
    thread_ = std::jthread([this](const std::stop_token& stop) { supervise(stop); });
  } else {
    step(Monitor::SourceFailed{"the gateway '" + camera_.gateway +
                               "' is offline; run `sudo hyps join --safe` on that machine, start "
                               "its container, or change --on"});
  }
}

void Feed::step(const Monitor::Event& event) {
  const std::lock_guard lock(mutex_);
  for (bus::Message& message : monitor_.step(event, runtime::now().steady)) {
    // Messages must not pile up during an outage. Rediscover restores the retained ones.
    if (client_.is_hub_online()) (void)client_.publish(std::move(message));
  }
}

void Feed::supervise(const std::stop_token& stop) {
  const video::Kind kind = *video::kind_of(camera_.url);
  video::Source source{camera_.url, kind, true, camera_.fps, camera_.rotation, camera_.max_side};
  Milliseconds delay = kFirstRetry;
  std::string logged;
  while (true) {
    const Run run = decode(source, stop);
    if (stop.stop_requested()) return;
    const bool is_snapshot = source.kind == video::Kind::http && run.frames == 1;
    const bool is_playlist_done = source.kind == video::Kind::snapshots && run.frames > 1;
    if (run.has_ended_normally && (is_snapshot || is_playlist_done)) {
      source.kind = video::Kind::snapshots;
      continue;
    }
    source.kind = kind;
    step(Monitor::SourceFailed{run.problem});
    if (std::exchange(logged, run.problem) != run.problem || run.frames > 0) {
      runtime::log_warn("camera.failed", {{"camera", camera_.name}, {"why", run.problem}});
    }
    delay = run.frames > 0 ? kFirstRetry : std::min(delay * 2, kLongestRetry);
    std::unique_lock lock(mutex_);
    std::condition_variable_any().wait_for(lock, stop, delay, [] { return false; });
  }
}

Feed::Run Feed::decode(const video::Source& source, const std::stop_token& stop) {
  const auto started = video::Decoder::start(source);
  if (!started) return {.problem = started.error().message};
  video::Decoder& decoder = **started;
  std::size_t frames = 0;
  Milliseconds deadline = runtime::now().steady + timeout_ + kStartupAllowance;
  while (!decoder.has_ended() && !stop.stop_requested()) {
    if (const auto frame = decoder.next(Milliseconds(100))) {
      ++frames;
      deadline = runtime::now().steady + timeout_;
      submit(*frame);
    } else if (runtime::now().steady > deadline) {
      return {frames, false,
              frames == 0 ? "the camera does not respond; check its power and address"
                          : fmt::format("the stream is frozen: no frame for {} s",
                                        timeout_.count() / 1000)};
    }
  }
  return {frames, !decoder.has_failed(), video::diagnose(decoder.log(), frames > 0)};
}

void Feed::submit(const Blob& frame) {
  step(Monitor::Frame{frame});
  // A slow link drops frames instead of delaying them.
  if (!client_.is_hub_online() || client_.is_queued(last_job_)) return;
  last_job_ = JobId(client::random_name());
  client_.submit_with_options(
      {.submit = {last_job_, ModelName(camera_.model), camera_.name, "newest", {}, frame},
       .durable = false,
       .discoverable = false});
}

}  // namespace hyps::gateway
