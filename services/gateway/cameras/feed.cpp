#include "services/gateway/cameras/feed.hpp"

#include <fmt/format.h>

#include <cmath>

#include "common/api/admin/recheck_job.hpp"
#include "common/api/settings/patch.hpp"
#include "common/api/settings/view_mark.hpp"
#include "common/base/random.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/image/shrink.hpp"
#include "common/vision/regions/jpeg_hints.hpp"
#include "common/vision/video/certificate.hpp"
#include "common/vision/video/diagnosis.hpp"
#include "services/gateway/cameras/blanking.hpp"
#include "services/gateway/cameras/still_reader.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kFirstRetry{1000};
constexpr Milliseconds kLongestRetry{16'000};
constexpr Milliseconds kKeyFrameAllowance{10'000};
constexpr Milliseconds kLongestKeyFrameInterval{60'000};
// Damaged frames are left out for so long. A camera without sound key frames must not go blind.
constexpr Milliseconds kMaxDamagedTime{10'000};
constexpr Milliseconds kProbePeriod{100};
constexpr Milliseconds kStopCheckPeriod{250};
constexpr Milliseconds kMeasuringTime{5000};  // A silent camera holds up others for this long.
constexpr Milliseconds kRecheckResendPeriod{5000};
constexpr const char* kRecheckJobs = "recheck-";

Milliseconds steady_now() { return runtime::now().steady; }

video::Source source_of(const Camera& camera) {
  return {.url = camera.url,
          .kind = *video::kind_of(camera.url),
          .is_live = true,
          .fps = camera.fps,
          .rotation = camera.rotation,
          .asks_for_mjpeg = camera.asks_for_mjpeg,
          // systemd sets it for the package's unit.
          .is_sandboxed = environment("RUNTIME_DIRECTORY") == "/run/hyps-gateway",
          .camera = camera.name};
}

// The other kinds consist of JPEGs or raw frames, so they have nothing to skip.
bool has_budget(video::Kind kind) {
  return kind == video::Kind::rtsp || kind == video::Kind::socket || kind == video::Kind::file;
}

struct Patience {
  Milliseconds time;    // How long the next frame may take.
  const char* problem;  // A format string for that time in seconds.
};

Patience patience_for(const video::Source& source, bool is_connected, bool had_frames,
                      Milliseconds timeout) {
  if (source.only_key_frames && is_connected) {
    return {timeout + (had_frames ? 1 : 2) * kKeyFrameAllowance,
            "no key frame for {} s; the stream is frozen, or its key frames are too far apart"};
  }
  if (had_frames) return {timeout, "the stream is frozen: no frame for {} s"};
  if (is_connected) {
    return {timeout + kLongestKeyFrameInterval,
            "the camera is connected, but sent no key frame for {} s; shorten its key-frame "
            "interval, and turn off its smart codec"};
  }
  return {timeout + (source.only_key_frames ? 2 : 1) * kKeyFrameAllowance,
          "the camera does not respond; check its power and address"};
}

// Since 2.1, Mosquitto disconnects a bridge that sends over 2 MB.
Blob fit_for_bridge(const Blob& jpeg) {
  constexpr std::size_t kMaxBytes = 1'000'000;
  constexpr std::int64_t kSide = 1280;
  if (jpeg.size() <= kMaxBytes) return jpeg;
  auto small = image::shrink(jpeg, kSide, 32 << 20);
  return small ? Blob::of(std::move(*small)) : Blob();
}

}  // namespace

Feed::Feed(client::Client& client, Recorder& recorder, std::shared_ptr<Webhook> webhook,
           const Options& options, Camera camera, Admission admission,
           const home_assistant::Settings& sensors)
    : client_(client),
      recorder_(recorder),
      webhook_(std::move(webhook)),
      camera_(std::move(camera)),
      admission_(admission),
      created_at_(steady_now()),
      timeout_(options.camera_timeout_ms + std::llround(1000 / camera_.fps)),
      recheck_prefix_(kRecheckJobs + client::random_name() + "-"),
      certificate_(camera_.certificate),
      monitor_(camera_, options.id, sensors, client::random_name() + "-"),
      sampler_(camera_, view_mark(camera_) + client::random_name() + "-"),
      budget_(random_number()) {
  if (!camera_.is_enabled) {
    thread_ = std::jthread(std::bind_front(&Feed::end_stored_scene, this));
  } else if (!camera_.gateway.empty() && camera_.gateway != options.id) {
    step(Monitor::SourceFailed{"the gateway '" + camera_.gateway +
                               "' is offline; join that machine with a safe token, start "
                               "its container, or change --on"});
  } else if (admission == Admission::refuse) {
    step(Monitor::SourceFailed{
        "the gateway has no memory left for decoding; use substreams or fewer cameras, add a "
        "machine with `sudo hyps token create`, or raise camera_memory"});
  } else if (admission == Admission::read) {
    thread_ = std::jthread([this](const std::stop_token& stop) { supervise(stop); });
  }
}

Feed::~Feed() {
  thread_ = {};
  cancel_recheck();
}

void Feed::cancel_recheck() {
  if (!recheck_job_.text.empty()) client_.notify(protocol::Cancel{1, recheck_job_, {}});
}

void Feed::on_outcome(Json outcome) {
  const std::lock_guard lock(mutex_);
  const JobId job(text_in(outcome, "job"));
  if (job.text.starts_with(kRecheckJobs)) {
    if (job != recheck_job_) return;
    recheck_job_ = {};
    return step(Monitor::Rechecked{recheck_result(outcome)});
  }
  auto sent = sampler_.on_outcome(job, reply::state_in(outcome), steady_now());
  step(Monitor::Outcome{std::move(outcome), std::move(sent)});
}

void Feed::on_permit(const protocol::FramePermit& permit) {
  const std::lock_guard lock(mutex_);
  budget_.on_permit(permit.idle_share, permit.mean_fps);
  sampler_.set_focus(monitor_.focus(captured_s_));
  execute(sampler_.on_permit(steady_now(), permit.idle_share));
}

void Feed::on_history(Json events) {
  const std::lock_guard lock(mutex_);
  step(Monitor::History{std::move(events)});
}

void Feed::on_reconnect() {
  const std::lock_guard lock(mutex_);
  sampler_.reset();
  recheck_due_ = {};
  budget_.on_outage();
  step(Monitor::Rediscover{});
}

void Feed::turn_off() {
  thread_ = {};
  const std::lock_guard lock(mutex_);
  step(Monitor::TurnedOff{});
}

// The camera may have been turned off while nobody read it.
void Feed::end_stored_scene(const std::stop_token& stop) {
  constexpr Milliseconds kHandoverTime{5000};  // For another gateway's last events to be stored.
  std::unique_lock lock(mutex_);
  ticked_.wait_for(lock, stop, kHandoverTime, [] { return false; });
  lock.unlock();
  const std::string scene = stop.stop_requested() ? "" : recorder_.scene_of(camera_.name, stop);
  lock.lock();
  monitor_.restore(scene);
  if (!scene.empty()) step(Monitor::TurnedOff{});
}

void Feed::rediscover() {
  const std::lock_guard lock(mutex_);
  step(Monitor::Rediscover{});
}

void Feed::tick(Monitor::Tick tick, int max_side, protocol::CameraReport& report) {
  const std::lock_guard lock(mutex_);
  max_side_ = max_side;
  ticked_.notify_all();
  if (!tick.cluster_problem.empty()) budget_.on_outage();
  tick.decoding = budget_.decoding();
  if (!webhook_->problem().empty()) tick.warnings.push_back(webhook_->problem());
  step(tick);
  if (auto outage = webhook_->on_health(monitor_.health().get<reply::CameraState>())) {
    recorder_.add({0, "", {{std::move(*outage)}}, ""}, {});  // It replaces no camera's scene.
    recorder_.flush();
  }
  monitor_.add_to(report);
}

int Feed::cost() {
  const std::lock_guard lock(mutex_);
  return camera_.is_enabled && camera_.url != video::kMqttAddress ? budget_.cost() : 1;
}

std::optional<std::int64_t> Feed::memory_mb() {
  constexpr std::int64_t kOverheadMb = 2;  // The pipe, the thread and the page tables.
  const std::lock_guard lock(mutex_);
  const bool is_starting = peak_bytes_ == 0 && steady_now() - created_at_ < kMeasuringTime;
  if (!camera_.is_enabled || !thread_.joinable() || is_starting) return std::nullopt;
  return (peak_bytes_ >> 20) + kOverheadMb;
}

Json Feed::health() {
  const std::lock_guard lock(mutex_);
  return monitor_.health();
}

void Feed::step(const Monitor::Event& event) {
  Monitor::Effects messages = monitor_.step(event, steady_now());
  if (auto batch = monitor_.take_history()) record(std::move(*batch));
  for (bus::Message& message : messages) {
    if (message.topic.ends_with("picture"))
      message.payload = fit_for_bridge(blanked(message.payload, blanks_of(camera_)));
    // Messages must not pile up during an outage. Rediscover restores the retained ones.
    // Events are few, because tracks can only end until results resume.
    if (client_.is_hub_online() || message.topic.ends_with("/events"))
      (void)client_.publish(std::move(message));
  }
  run_recheck();
}

// A notification waits until its event is stored, so that event is not delayed.
void Feed::record(protocol::PutEvents batch) {
  const bool is_urgent = webhook_->mark(batch.events);
  recorder_.add(std::move(batch), blanks_of(camera_));
  if (is_urgent) recorder_.flush();
}

// The hub ignores a job that it already has, and a restarted hub has none.
void Feed::run_recheck() {
  const Milliseconds now = steady_now();
  const auto& request = monitor_.recheck_request(now);
  const JobId job = request ? JobId(recheck_prefix_ + std::to_string(request->number)) : JobId();
  if (job != recheck_job_) {
    cancel_recheck();
    recheck_job_ = job;
    recheck_due_ = now;
  }
  if (!request || now < recheck_due_ || !client_.is_hub_online() || client_.is_queued(job)) return;
  recheck_due_ = now + kRecheckResendPeriod;
  // If the frame cannot be cut, the request times out.
  if (auto submission = recheck_job(*request, job, camera_.recheck, camera_.name)) {
    client_.send(std::move(*submission));
  }
}

void Feed::supervise(const std::stop_token& stop) {
  {
    const std::string scene = recorder_.scene_of(camera_.name, stop);
    std::unique_lock lock(mutex_);
    monitor_.restore(scene);
    if (!ticked_.wait(lock, stop, [this] { return max_side_ > 0; })) return;
  }
  if (camera_.url == video::kMqttAddress) return follow_stills(stop);
  video::Source source = source_of(camera_);
  Milliseconds delay = kFirstRetry;
  std::string logged;
  while (true) {
    const Run run = decode(source, stop);
    if (stop.stop_requested()) return;
    if (run.problem.empty()) continue;
    // Keeping this saves a failed login in each further attempt.
    const bool logs_headers = source.logs_headers;
    source = source_of(camera_);
    source.logs_headers = logs_headers;
    if (std::exchange(logged, run.problem) != run.problem || run.frames > 0) {
      runtime::log_warn("camera.failed", {{"camera", camera_.name}, {"why", run.problem}});
    }
    delay = run.frames > 0 ? kFirstRetry : std::min(delay * 2, kLongestRetry);
    std::unique_lock lock(mutex_);
    step(Monitor::SourceFailed{run.problem});
    std::condition_variable_any().wait_for(lock, stop, delay, [] { return false; });
  }
}

void Feed::follow_stills(const std::stop_token& stop) {
  constexpr Milliseconds kPollPeriod{500};
  StillReader reader(client_, camera_);
  while (!stop.stop_requested()) {
    const auto still = reader.next();
    std::unique_lock lock(mutex_);
    if (still) step(*still);
    if (!still)
      std::condition_variable_any().wait_for(lock, stop, kPollPeriod, [] { return false; });
  }
}

Status Feed::pin_certificate(const std::stop_token& stop) {
  constexpr Milliseconds kHubTimeout{2000};
  constexpr Milliseconds kReplacementTime{5000};
  const auto server = video::tls_endpoint(camera_.url);
  if (!server || !camera_.certificate.empty()) return {};
  if (certificate_.empty()) {
    HYPS_TRY(const auto connection, video::connect_tls(*server, stop));
    certificate_ = connection.pin();
    runtime::log_info("camera.pinned", {{"camera", camera_.name}, {"certificate", certificate_}});
  }
  const Patch patch{
      kCameraRecords + camera_.name,
      {{"certificate", certificate_},
       {Patch::kCondition, {{"revision", camera_.revision}, {"certificate", nullptr}}}}};
  // If the hub cannot store the pin, this feed still enforces it, and its next run tries again.
  if (client_.request(protocol::PutRecord{0, "", patch.text()}, kHubTimeout)) {
    std::unique_lock lock(mutex_);  // The changed record gets a new feed.
    std::condition_variable_any().wait_for(lock, stop, kReplacementTime, [] { return false; });
  }
  return {};
}

Feed::Run Feed::decode(video::Source& source, const std::stop_token& stop) {
  const Status pinned = pin_certificate(stop);
  if (!pinned || stop.stop_requested()) return {.problem = pinned ? "" : pinned.error().message};
  source.certificate = certificate_;
  std::unique_lock lock(mutex_);
  budget_.start();
  source.max_side = max_side_;
  source.only_key_frames = has_only_key_frames(budget_.decoding());
  source.only_reference_frames = budget_.decoding() == Decoding::reference_frames;
  lock.unlock();
  const auto started = video::Decoder::start(source);
  if (!started) return {.problem = started.error().message};
  video::Decoder& decoder = **started;
  const Milliseconds started_at = steady_now();
  Milliseconds frame_at = started_at;
  Milliseconds sound_at = started_at;
  Milliseconds probe_at = started_at;
  Run run;
  while (!decoder.has_ended() && !stop.stop_requested() && run.problem.empty()) {
    auto frame = decoder.next(probe_at - steady_now());
    if (decoder.is_connected() && std::exchange(source.logs_headers, false)) return {};
    const Milliseconds now = steady_now();
    const Patience patience =
        patience_for(source, decoder.is_connected(), run.frames > 0, timeout_);
    const std::lock_guard guard(mutex_);
    if (frame) {
      ++run.frames;
      frame_at = now;
      // The gateway holds the newest frame and the one that is arriving.
      const auto frame_bytes = static_cast<std::int64_t>(frame->image.size());
      peak_bytes_ = std::max(peak_bytes_, decoder.memory_bytes() + 2 * frame_bytes);
      if (source.kind == video::Kind::http) {  // An MJPEG stream has no timestamps.
        frame->time_s = std::chrono::duration<double>(now - started_at).count();
      }
      if (!frame->is_damaged) sound_at = now;
      if (!frame->is_damaged || now - sound_at > kMaxDamagedTime)
        on_frame(std::move(*frame), decoder.cpu_seconds(), has_budget(source.kind));
      if (!budget_.is_lagging()) probe_at = now + kStopCheckPeriod;
    } else if (now - frame_at > patience.time) {
      run.problem = fmt::format(fmt::runtime(patience.problem), patience.time.count() / 1000);
    } else {
      if (budget_.is_lagging()) budget_.on_probe(decoder.is_idle(), now);
      probe_at = now + (budget_.is_lagging() ? kProbePeriod : kStopCheckPeriod);
    }
    if (source.max_side != max_side_) return {};
    if (budget_.needs_restart()) {
      runtime::log_info("camera.decoding",
                        {{"camera", camera_.name}, {"frames", to_string(budget_.decoding())}});
      return {};
    }
  }
  if (run.problem.empty()) {
    const video::Ending ending{decoder.log(), run.frames, decoder.has_failed(),
                               decoder.tls_problem()};
    if (auto next = video::next_attempt(source, ending)) {
      source = std::move(*next);
      return {};
    }
    run.problem = video::diagnose(source, ending);
  }
  // rpicam-vid restarts after each client, so its refusal must not undo a change of the budget.
  lock.lock();
  if (decoder.is_connected() || !decoder.has_ended()) budget_.fail();
  return run;
}

void Feed::on_frame(video::Frame frame, double cpu_s, bool has_budget) {
  const Milliseconds backlog = budget_.backlog(steady_now());
  frame.captured_unix_ms = runtime::now().unix_ms - backlog.count();
  frame.captured_s = std::chrono::duration<double>(steady_now() - backlog).count();
  // A slow link drops frames instead of delaying them.
  const bool is_online = client_.is_hub_online();
  const auto hub = !is_online || client_.is_queued(last_job_) ? Sampler::Hub::unreachable
                                                              : Sampler::Hub::reachable;
  captured_s_ = frame.captured_s;
  sampler_.set_focus(monitor_.focus(captured_s_));
  const Sampler::Effects effects =
      sampler_.on_frame(frame, hub, steady_now(), monitor_.needs_frames());
  if (has_budget) budget_.on_frame(frame, effects.is_wanted && is_online, cpu_s, steady_now());
  step(Monitor::Frame{frame.time_s, effects.reuse, frame.captured_unix_ms, frame.captured_s});
  execute(effects);
}

void Feed::execute(const Sampler::Effects& effects) {
  const ModelName model(camera_.model);
  if (effects.offer) {
    const auto period_ms = static_cast<std::uint32_t>(effects.offer->count());
    client_.notify(protocol::FrameOffer{model, camera_.name, period_ms});
  }
  if (effects.is_urgent) client_.notify(protocol::CameraUrgent{model, camera_.name});
  if (!effects.submit) return;
  budget_.on_submit();
  last_job_ = effects.submit->job;
  Blob jpeg = effects.submit->jpeg;
  if (const regions::Hints& hints = effects.submit->hints; hints != regions::Hints()) {
    jpeg = Blob::of(regions::with_hints(std::string(jpeg.text()), hints));
  }
  client_.send({.job = last_job_,
                .model = model,
                .source = camera_.name,
                .keep = "newest",
                .picture = std::move(jpeg),
                .durability = "none",
                .discoverable = false});
}

}  // namespace hyps::gateway
