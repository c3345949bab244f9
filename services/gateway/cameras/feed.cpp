#include "services/gateway/cameras/feed.hpp"

#include <fmt/format.h>

#include <cmath>
#include <condition_variable>

#include "common/base/random.hpp"
#include "common/runtime/log.hpp"
#include "common/runtime/process.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kFirstRetry{1000};
constexpr Milliseconds kLongestRetry{16'000};
constexpr Milliseconds kKeyFrameAllowance{10'000};
constexpr Milliseconds kProbePeriod{100};
constexpr Milliseconds kStopCheckPeriod{250};

Milliseconds steady_now() { return runtime::now().steady; }

}  // namespace

Feed::Feed(client::Client& client, const Options& options, Camera camera,
           const home_assistant::Settings& sensors, const std::atomic<bool>& hub_takes_offers)
    : client_(client),
      camera_(std::move(camera)),
      timeout_(options.camera_timeout_ms + std::llround(1000 / camera_.fps)),
      hub_takes_offers_(hub_takes_offers),
      monitor_(camera_, options.id, sensors),
      sampler_(camera_, client::random_name() + "-"),
      budget_(random_number()) {
  if (camera_.gateway.empty() || camera_.gateway == options.id) {
    thread_ = std::jthread([this](const std::stop_token& stop) { supervise(stop); });
  } else {
    step(Monitor::SourceFailed{"the gateway '" + camera_.gateway +
                               "' is offline; run `sudo hyps join --safe` on that machine, start "
                               "its container, or change --on"});
  }
}

void Feed::on_outcome(Json outcome) {
  const std::lock_guard lock(mutex_);
  const auto sent =
      sampler_.on_outcome(JobId(text_in(outcome, "job")), text_in(outcome, "state"), steady_now());
  if (sent) outcome["time_s"] = sent->time_s;
  step(Monitor::Outcome{std::move(outcome), sent ? sent->jpeg : Blob()});
}

void Feed::on_permit(const protocol::FramePermit& permit) {
  const std::lock_guard lock(mutex_);
  budget_.on_permit(permit.idle_share, permit.mean_fps);
  execute(sampler_.on_permit(steady_now()));
}

void Feed::on_reconnect() {
  const std::lock_guard lock(mutex_);
  sampler_.reset();
  budget_.on_outage();
  step(Monitor::Rediscover{});
}

void Feed::rediscover() {
  const std::lock_guard lock(mutex_);
  step(Monitor::Rediscover{});
}

void Feed::tick(Monitor::Tick tick, protocol::CameraReport& report) {
  const std::lock_guard lock(mutex_);
  if (!tick.cluster_problem.empty()) budget_.on_outage();
  tick.decoding = budget_.decoding();
  step(tick);
  monitor_.add_to(report);
}

int Feed::cost() {
  const std::lock_guard lock(mutex_);
  return budget_.cost();
}

void Feed::step(const Monitor::Event& event) {
  for (bus::Message& message : monitor_.step(event, steady_now())) {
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
    if (run.problem.empty()) continue;
    const bool is_snapshot = source.kind == video::Kind::http && run.frames == 1;
    const bool is_playlist_done = source.kind == video::Kind::snapshots && run.frames > 1;
    if (run.has_ended_normally && (is_snapshot || is_playlist_done)) {
      source.kind = video::Kind::snapshots;
      continue;
    }
    source.kind = kind;
    if (std::exchange(logged, run.problem) != run.problem || run.frames > 0) {
      runtime::log_warn("camera.failed", {{"camera", camera_.name}, {"why", run.problem}});
    }
    delay = run.frames > 0 ? kFirstRetry : std::min(delay * 2, kLongestRetry);
    std::unique_lock lock(mutex_);
    budget_.fail();
    step(Monitor::SourceFailed{run.problem});
    std::condition_variable_any().wait_for(lock, stop, delay, [] { return false; });
  }
}

Feed::Run Feed::decode(video::Source source, const std::stop_token& stop) {
  // The other kinds consist of JPEGs or raw frames, so they have nothing to skip.
  const bool has_budget = source.kind == video::Kind::rtsp || source.kind == video::Kind::file;
  std::unique_lock lock(mutex_);
  budget_.start();
  source.only_key_frames = has_only_key_frames(budget_.decoding());
  source.only_reference_frames = budget_.decoding() == Decoding::reference_frames;
  lock.unlock();
  const auto started = video::Decoder::start(source);
  if (!started) return {.problem = started.error().message};
  video::Decoder& decoder = **started;
  const Milliseconds timeout = source.only_key_frames ? timeout_ + kKeyFrameAllowance : timeout_;
  Milliseconds deadline = steady_now() + timeout + kKeyFrameAllowance;
  Milliseconds probe_at = steady_now();
  std::size_t frames = 0;
  while (!decoder.has_ended() && !stop.stop_requested()) {
    const auto frame = decoder.next(probe_at - steady_now());
    const Milliseconds now = steady_now();
    const std::lock_guard guard(mutex_);
    if (frame) {
      ++frames;
      deadline = now + timeout;
      on_frame(*frame, decoder.cpu_seconds(), has_budget);
      if (!budget_.is_lagging()) probe_at = now + kStopCheckPeriod;
    } else if (now > deadline) {
      return {frames, false,
              frames == 0
                  ? "the camera does not respond; check its power and address"
                  : fmt::format("the stream is frozen: no frame for {} s", timeout.count() / 1000)};
    } else {
      if (budget_.is_lagging()) budget_.on_probe(decoder.is_idle(), now);
      probe_at = now + (budget_.is_lagging() ? kProbePeriod : kStopCheckPeriod);
    }
    if (budget_.needs_restart()) {
      runtime::log_info("camera.decoding",
                        {{"camera", camera_.name}, {"frames", to_string(budget_.decoding())}});
      return {frames};
    }
  }
  return {frames, !decoder.has_failed(), video::diagnose(decoder.log(), frames > 0)};
}

void Feed::on_frame(const video::Frame& frame, double cpu_s, bool has_budget) {
  // A slow link drops frames instead of delaying them.
  const bool is_online = client_.is_hub_online();
  const auto hub = !is_online || client_.is_queued(last_job_) ? Sampler::Hub::unreachable
                   : hub_takes_offers_                        ? Sampler::Hub::with_offers
                                                              : Sampler::Hub::without_offers;
  const Sampler::Effects effects = sampler_.on_frame(frame, hub, steady_now());
  if (has_budget) budget_.on_frame(frame, effects.is_wanted && is_online, cpu_s, steady_now());
  step(Monitor::Frame{frame.time_s, effects.reuse});
  execute(effects);
}

void Feed::execute(const Sampler::Effects& effects) {
  const ModelName model(camera_.model);
  if (effects.offer) {
    const auto period_ms = static_cast<std::uint32_t>(effects.offer->count());
    client_.notify(protocol::FrameOffer{model, camera_.name, period_ms});
  }
  if (!effects.submit) return;
  budget_.on_submit();
  last_job_ = effects.submit->job;
  client_.submit_with_options(
      {.submit = {last_job_, model, camera_.name, "newest", {}, effects.submit->jpeg},
       .durable = false,
       .discoverable = false});
}

}  // namespace hyps::gateway
