#include "services/gateway/cameras/monitor.hpp"

#include <fmt/format.h>

#include <cmath>

#include "common/vision/types/codec.hpp"
#include "common/vision/video/address.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kResultTimeout{30'000};
constexpr Milliseconds kRateWindow{10'000};
constexpr std::size_t kMaxStoredEventBytes = 4096;  // The hub refuses more.

home_assistant::Device device_of(const Camera& camera) {
  home_assistant::Device device{home_assistant::camera_key(camera.name), camera.display_name,
                                camera.model};
  auto& zones = device.counted_zones.emplace();
  for (const auto& [name, polygon] : camera.zones) zones.push_back(name);
  for (const auto& [name, line] : camera.lines) device.lines.push_back(name);
  device.is_enabled = camera.is_enabled;
  if (!camera.webhook.empty()) device.is_muted = camera.notifications.is_muted;
  return device;
}

std::string view_of(const Camera& camera) {
  return fmt::format("{} {} {}", video::redacted(camera.url), camera.rotation, camera.model);
}

// Suggests a smaller input if at least a quarter of this one is padding.
std::optional<std::string> padding_advice(const ImageSize& image,
                                          const std::vector<std::int64_t>& input) {
  if (input.size() != 4 || image.height < 1 || image.width < 1) return std::nullopt;
  const auto rows = static_cast<double>(input[2]);
  const auto columns = static_cast<double>(input[3]);
  const double scale = std::min(rows / image.height, columns / image.width);
  const double height = std::round(scale * image.height);
  const double width = std::round(scale * image.width);
  const double padding = 1 - height * width / (rows * columns);
  constexpr double kStride = 32;
  const auto covering = [](double pixels) { return std::ceil(pixels / kStride) * kStride; };
  if (padding < 0.25 || covering(height) * covering(width) >= rows * columns) return std::nullopt;
  return fmt::format(
      "{:.0f} % of the model's input is padding; deploying it with --fast or --input "
      "1x{}x{:.0f}x{:.0f} is faster",
      100 * padding, input[1], covering(height), covering(width));
}

const char* warning_for(Decoding decoding) {
  if (decoding == Decoding::reference_frames) {
    return "the decoder fell behind and skips some frames; use the camera's substream, or lower "
           "its resolution or frame rate";
  }
  return decoding == Decoding::decoder_is_slow
             ? "only key frames are decoded, because the decoder fell behind; use the camera's "
               "substream, or lower its resolution or frame rate"
             : "only key frames are decoded, because the cluster cannot compute more frames; use "
               "--motion on, a smaller model or more workers";
}

bus::Message to_bus(home_assistant::Sensors::Message message) {
  return {std::move(message.topic), Blob::of(std::move(message.payload)), message.retained};
}

double in_seconds(Milliseconds time) { return std::chrono::duration<double>(time).count(); }

double rounded(double fps) { return std::round(fps * 100) / 100; }

}  // namespace

Monitor::Monitor(Camera camera, std::string gateway, home_assistant::Settings sensors,
                 std::string id_prefix)
    : camera_(std::move(camera)),
      gateway_(std::move(gateway)),
      settings_(std::move(sensors)),
      pipeline_({camera_, std::move(id_prefix), view_of(camera_)}),
      sensors_(settings_, device_of(camera_), home_assistant::Sensors::Source::camera) {}

Monitor::Effects Monitor::step(const Event& event, Milliseconds now) {
  now_ = now;
  std::visit([this](const auto& one) { on(one); }, event);
  if (CameraEvents released = pipeline_.release(in_seconds(now_)); !released.empty()) {
    update_sensor_state();
    publish_events(std::move(released));
  }
  if (!settings_.prefix.empty()) update_sensors();
  return std::exchange(effects_, {});
}

// The objects of a malformed snapshot are announced again.
void Monitor::restore(const std::string& snapshot) {
  if (const auto scene = parse_snapshot(snapshot)) pipeline_.restore(*scene);
  if (camera_.url == video::kMqttAddress) awake_at_ = now_;
}

const std::optional<tracking::Rechecks::Request>& Monitor::recheck_request(Milliseconds now) {
  return pipeline_.rechecks().request(in_seconds(now));
}

std::optional<protocol::PutEvents> Monitor::take_history() {
  const auto scene = pipeline_.take_snapshot();
  if (!scene) return std::nullopt;
  return protocol::PutEvents{0, camera_.name, std::exchange(unrecorded_, {}), to_json_text(*scene)};
}

Monitor::Effects Monitor::removal(const Camera& camera, const home_assistant::Settings& sensors) {
  if (sensors.prefix.empty()) return {};
  Effects effects;
  for (auto& message : home_assistant::Sensors::removal(sensors, device_of(camera))) {
    effects.push_back(to_bus(std::move(message)));
  }
  return effects;
}

void Monitor::on(const Frame& frame) {
  source_problem_.clear();
  frames_.add(now_);
  if (!waiting_since_) waiting_since_ = now_;
  if (!frame.reuses_result || result_times_.empty() || !problem().empty()) return;
  CameraEvents events = pipeline_.repeat({frame.time_s, frame.captured_unix_ms}, frame.captured_s);
  reused_.add(now_);
  publish_result();
  publish_events(std::move(events));
}

void Monitor::on(const SourceFailed& failure) {
  source_problem_ = failure.why;
  waiting_since_.reset();
}

void Monitor::on(const Outcome& outcome) {
  const protocol::JobState state = reply::state_in(outcome.json);
  if (state == protocol::JobState::superseded ||
      (state == protocol::JobState::done && !outcome.frame))
    return;
  auto result = read_result(outcome.json);
  if (result && result->is(ImageResult::Kind::boxes) && !result->picture) {
    result = invalid("it has no 'picture'");
  }
  if (!result) {
    job_problem_ = "a worker returned a malformed result: " + result.error().message;
  } else if (state == protocol::JobState::done) {
    take_result(std::move(*result), *outcome.frame);
  } else {
    job_problem_ = text_in(outcome.json, "error").substr(0, 300);
  }
}

void Monitor::take_result(ImageResult result, const Sampler::Sent& sent) {
  result.times = sent.times;
  CameraEvents events = pipeline_.update(std::move(result), sent.frame, sent.jpeg);
  update_sensor_state();
  job_problem_.clear();
  waiting_since_.reset();
  computed_.add(now_);
  if (camera_.url == video::kMqttAddress) awake_at_ = now_;
  publish_result();
  publish_events(std::move(events));
}

void Monitor::publish_events(CameraEvents events) {
  for (CameraEvent& event : events) {
    event.camera = camera_.name;
    const bool is_of_latest =
        event.sighting.times.captured_unix_ms == pipeline_.tracked().times.captured_unix_ms;
    const Blob& frame = event.jpeg;
    unrecorded_.push_back({to_json_text(event, kMaxStoredEventBytes), frame});
    if (event.kind == CameraEvent::Kind::reject) continue;
    effects_.push_back({camera_topic(camera_.name, "events"), Blob::of(to_json_text(event))});
    if (!settings_.prefix.empty()) sensor_events_.push_back(home_assistant::event_message(event));
    if (event.kind == CameraEvent::Kind::update) sensors_.note_change();
    if (frame.empty()) continue;
    event_frame_ = frame;
    is_event_frame_new_ = true;
    if ((!is_of_latest || event.recheck) && event.kind == CameraEvent::Kind::enter)
      sensors_.add_label(event.label, now_);
  }
}

void Monitor::publish_result() {
  result_times_.push_back(now_);
  while (result_times_.size() > 2 && now_ - result_times_.front() > kRateWindow) {
    result_times_.pop_front();
  }
  effects_.push_back(
      {camera_topic(camera_.name, "result"), Blob::of(to_json_text(pipeline_.reported()))});
  if (!sensor_state_.is_null()) sensors_.add_result(sensor_state_, now_);
}

void Monitor::update_sensor_state() {
  if (settings_.prefix.empty()) return;
  const ImageResult reported = pipeline_.reported();
  const bool needs_tracks = camera_.confirm > 1 || !camera_.recheck.empty();
  sensor_state_ = home_assistant::state_of(needs_tracks ? tracking::confirmed(reported) : reported);
}

void Monitor::on(const History& history) {
  const auto events = read_events(history.events);  // Malformed ones do not come from a gateway.
  if (events) publish_events(pipeline_.close_abandoned(*events));
}

void Monitor::on(const Rechecked& rechecked) { pipeline_.rechecks().take_result(rechecked.result); }

void Monitor::on(const TurnedOff& /*event*/) { publish_events(pipeline_.stop(in_seconds(now_))); }

void Monitor::on(const Rediscover& /*event*/) {
  sensors_.rediscover();
  is_event_frame_new_ = !event_frame_.empty();
}

void Monitor::on(const Tick& tick) {
  constexpr Milliseconds kSleepAfter{30'000};
  if (awake_at_ && now_ - *awake_at_ > kSleepAfter) {
    awake_at_.reset();
    while (result_times_.size() > 1) result_times_.pop_front();
    publish_events(pipeline_.sleep(in_seconds(now_)));
  }
  cluster_problem_ = tick.cluster_problem;
  decoding_ = tick.decoding;
  if (!tick.deployment.empty()) {
    const std::string earlier = std::exchange(deployment_, tick.deployment);
    if (!earlier.empty() && earlier != deployment_) pipeline_.scene().forget_readings();
  }
  recheck_problem_ = tick.recheck ? "" : tick.recheck.error().message;
  if (tick.recheck) pipeline_.rechecks().set_labels(*tick.recheck);
  // A model that has lost a worker is usually back before the timeout.
  const bool may_return = !tick.recheck && tick.recheck.error().kind == ErrorKind::disconnected;
  pipeline_.rechecks().set_problem(may_return ? "" : recheck_problem_);
  auto measured = health().get<reply::CameraState>();
  measured.runs_on = gateway_;
  measured.warnings = tick.warnings;
  if (decoding_ != Decoding::all_frames) measured.warnings.emplace_back(warning_for(decoding_));
  const ImageSize image = pipeline_.tracked().picture.value_or(ImageSize());
  measured.advice = padding_advice(image, tick.letterbox).value_or("");
  measured.decoding = to_string(decoding_);
  measured.asked_fps = rounded(asked_fps());
  measured.computed_fps = rounded(computed_.per_second(now_));
  measured.reused_fps = rounded(reused_.per_second(now_));
  measured.measured_fps = problem().empty() ? measured_fps() : 0;
  if (!result_times_.empty()) measured.age_ms = (now_ - result_times_.back()).count();
  Json state = public_json(camera_);
  state.update(Json(measured));
  effects_.push_back({.topic = camera_topic(camera_.name, "state"),
                      .payload = Blob::of(dump(state)),
                      .is_expendable = true});
}

Json Monitor::health() const {
  const std::string why = problem();
  const char* working =
      result_times_.empty() && camera_.url != video::kMqttAddress ? "starting" : "online";
  if (!camera_.is_enabled) return {{"state", "off"}, {"problem", ""}};
  Json health{{"state", why.empty() ? working : "failed"}, {"problem", why}};
  if (camera_.recheck.empty()) return health;
  const auto totals = pipeline_.rechecks().totals(in_seconds(now_));
  health["rechecks"] = {
      {"confirmed", totals.confirmed},
      {"rejected", totals.rejected},
      {"late", totals.late},
      {"per_minute", rounded(totals.per_minute)},
      {"delay_ms", std::llround(1000 * totals.delay_s)},
      {"problem", recheck_problem_.empty() ? pipeline_.rechecks().failure(in_seconds(now_))
                                           : recheck_problem_}};
  return health;
}

std::string Monitor::problem() const {
  for (const std::string* one : {&source_problem_, &cluster_problem_, &job_problem_}) {
    if (!one->empty()) return *one;
  }
  const bool is_stuck = waiting_since_ && now_ - *waiting_since_ > kResultTimeout;
  return is_stuck ? "frames get no results; see `hyps get status`" : "";
}

// A camera may deliver fewer frames than its limit.
double Monitor::asked_fps() const {
  if (decoding_ != Decoding::all_frames) return camera_.fps;
  return std::min(camera_.fps, frames_.per_second(now_));
}

void Monitor::add_to(protocol::CameraReport& report) const {
  report.asked_fps += asked_fps();
  report.reused_fps += reused_.per_second(now_);
  if (decoding_ != Decoding::all_frames) ++report.skipping;
  if (decoding_ == Decoding::reference_frames) ++report.saturated;
}

double Monitor::measured_fps() const {
  if (result_times_.size() < 2) return 0;
  const auto span = std::max(result_times_.back() - result_times_.front(), Milliseconds(1));
  return std::round(1e5 * static_cast<double>(result_times_.size() - 1) /
                    static_cast<double>(span.count())) /
         100;
}

void Monitor::update_sensors() {
  std::map<std::string, home_assistant::Counts> by_zone;
  for (const auto& [name, polygon] : camera_.zones) by_zone[name] = pipeline_.counts(name);
  sensors_.set_counts(pipeline_.counts(), by_zone);
  sensors_.set_crossings(pipeline_.crossings());
  auto told = sensors_.step(problem().empty(), now_);
  for (auto& message : told.announcements) effects_.push_back(to_bus(std::move(message)));
  if (std::exchange(is_event_frame_new_, false) && settings_.show_pictures) {
    effects_.push_back({topic_of(settings_, device_of(camera_), "event_picture"), event_frame_});
  }
  for (std::string& event : std::exchange(sensor_events_, {})) {
    effects_.push_back(
        {topic_of(settings_, device_of(camera_), "event"), Blob::of(std::move(event))});
  }
  if (!told.state) return;
  if (settings_.show_pictures && !pipeline_.jpeg().empty()) {
    effects_.push_back({topic_of(settings_, device_of(camera_), "picture"), pipeline_.jpeg()});
  }
  effects_.push_back(to_bus(std::move(*told.state)));
}

}  // namespace hyps::gateway
