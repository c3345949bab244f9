#include "tests/bench/cameras/gating.hpp"

#include <cmath>
#include <deque>

#include "common/vision/video/decoder.hpp"
#include "services/gateway/cameras/sampler.hpp"
#include "tests/bench/support/report.hpp"

namespace hyps::bench {

Gated replay_gated(const std::string& video, double fps,
                   const std::function<bool(const Blob& jpeg)>& verdict_of) {
  using gateway::Sampler;
  constexpr Milliseconds kLatency{500};
  const auto decoder = video::Decoder::start({.url = video, .fps = fps});
  if (!decoder) fail(decoder.error().message);
  Camera camera;
  camera.motion = true;
  Sampler sampler(camera, "");
  std::deque<std::pair<JobId, Milliseconds>> running;
  bool held = false;  // The verdict of the latest frame that was computed.
  double frames = 0;
  double computed = 0;
  double agreeing = 0;
  while (const auto frame = (*decoder)->next(std::chrono::minutes(1))) {
    const Milliseconds now(std::llround(++frames * 1000 / fps));
    for (; !running.empty() && running.front().second <= now; running.pop_front()) {
      sampler.on_outcome(running.front().first, protocol::JobState::done, now);
    }
    const bool verdict = verdict_of(Blob::of(image::to_jpeg(frame->image).value()));
    sampler.on_frame(*frame, Sampler::Hub::reachable, now);
    if (const auto sent = sampler.on_permit(now).submit) {
      running.emplace_back(sent->job, now + kLatency);
      held = verdict;
      ++computed;
    }
    if (held == verdict) ++agreeing;
  }
  if (frames == 0) fail("ffmpeg cannot read " + video);
  return {computed / frames, agreeing / frames};
}

}  // namespace hyps::bench
