#include "services/gateway/cameras/monitor.hpp"

#include <cmath>

#include "common/messaging/topics.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kResultTimeout{30'000};
constexpr Milliseconds kRateWindow{10'000};
constexpr Milliseconds kSensorRefresh{10'000};
constexpr std::int64_t kSensorExpirySeconds = 30;  // Covers the death of the gateway itself.

home_assistant::Device device_of(const Camera& camera) {
  return {"@camera/" + camera.name, camera.display_name, camera.model};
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

double rounded(double fps) { return std::round(fps * 100) / 100; }

}  // namespace

Monitor::Monitor(Camera camera, std::string gateway, home_assistant::Settings sensors)
    : camera_(std::move(camera)), gateway_(std::move(gateway)), sensors_(std::move(sensors)) {
  sensors_.expire_s = kSensorExpirySeconds;
}

Monitor::Effects Monitor::step(const Event& event, Milliseconds now) {
  now_ = now;
  std::visit([this](const auto& one) { on(one); }, event);
  if (!sensors_.prefix.empty()) update_sensors();
  return std::exchange(effects_, {});
}

Monitor::Effects Monitor::removal(const Camera& camera, const home_assistant::Settings& sensors) {
  if (sensors.prefix.empty()) return {};
  Effects effects;
  for (const char* what : {"config", "availability"}) {
    effects.push_back({.topic = topic_of(sensors, device_of(camera), what), .retained = true});
  }
  return effects;
}

void Monitor::on(const Frame& frame) {
  source_problem_.clear();
  frames_.add(now_);
  if (!waiting_since_) waiting_since_ = now_;
  if (!frame.reuses_result || result_.is_null() || !problem().empty()) return;
  result_["reused"] = true;
  result_["time_s"] = frame.time_s;
  result_["captured_unix_ms"] = frame.captured_unix_ms;
  reused_.add(now_);
  publish_result();
}

void Monitor::on(const SourceFailed& failure) {
  source_problem_ = failure.why;
  waiting_since_.reset();
}

void Monitor::on(const Outcome& outcome) {
  try {
    if (outcome.json.at("state") == "done") {
      result_ = filtered(camera_, outcome.json);
      if (!sensors_.prefix.empty()) sensor_state_ = home_assistant::state_of(result_);
      if (!outcome.jpeg.empty()) frame_ = outcome.jpeg;
      job_problem_.clear();
      waiting_since_.reset();
      computed_.add(now_);
      publish_result();
    } else if (outcome.json.at("state") != "superseded") {
      job_problem_ = outcome.json.at("error").get<std::string>().substr(0, 300);
    }
  } catch (const Json::exception&) {
    job_problem_ = "a worker returned a malformed result";
  }
}

void Monitor::publish_result() {
  result_times_.push_back(now_);
  while (result_times_.size() > 2 && now_ - result_times_.front() > kRateWindow) {
    result_times_.pop_front();
  }
  effects_.push_back({camera_topic(camera_.name, "result"), Blob::of(to_text(result_))});
  if (sensor_state_.is_null()) return;
  for (const Json& label : sensor_state_["labels"]) last_seen_[label] = now_;
}

void Monitor::on(const Rediscover& /*event*/) { told_available_.reset(); }

void Monitor::on(const Tick& tick) {
  cluster_problem_ = tick.cluster_problem;
  decoding_ = tick.decoding;
  const std::string why = problem();
  Json state = public_json(camera_);
  state["runs_on"] = gateway_;
  state["state"] = !why.empty() ? "failed" : result_times_.empty() ? "starting" : "online";
  state["problem"] = why;
  state["warnings"] = tick.warnings;
  if (decoding_ != Decoding::all_frames) state["warnings"].push_back(warning_for(decoding_));
  state["decoding"] = to_string(decoding_);
  state["motion"] = camera_.motion;
  state["asked_fps"] = rounded(asked_fps());
  state["computed_fps"] = rounded(computed_.per_second(now_));
  state["reused_fps"] = rounded(reused_.per_second(now_));
  state["measured_fps"] = why.empty() ? measured_fps() : 0;
  if (!result_times_.empty()) state["age_ms"] = (now_ - result_times_.back()).count();
  effects_.push_back({.topic = camera_topic(camera_.name, "state"),
                      .payload = Blob::of(to_text(state)),
                      .is_expendable = true});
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
  if (!told_available_) {
    tell_sensors("config", Blob::of(discovery_of(sensors_, device_of(camera_))), true);
  }
  const bool is_available = problem().empty() && !sensor_state_.is_null();
  if (std::exchange(told_available_, is_available) != is_available) {
    tell_sensors("availability", Blob::copy_of(is_available ? bus::kOnline : bus::kOffline), true);
    refresh_at_ = now_;
  }
  // A label outlasts its detection, so that one missed frame does not toggle a sensor.
  std::erase_if(last_seen_, [&](const auto& seen) {
    return now_ - seen.second >= std::chrono::seconds(sensors_.off_s);
  });
  Json labels = Json::array();
  for (const auto& seen : last_seen_) labels.push_back(seen.first);
  if (!is_available || (labels == told_labels_ && now_ < refresh_at_)) return;
  Json state = sensor_state_;
  state["labels"] = told_labels_ = labels;
  refresh_at_ = now_ + kSensorRefresh;
  if (sensors_.show_pictures) tell_sensors("picture", frame_, false);
  tell_sensors("state", Blob::of(to_text(state)), false);
}

void Monitor::tell_sensors(const char* what, Blob payload, bool retained) {
  effects_.push_back({topic_of(sensors_, device_of(camera_), what), std::move(payload), retained});
}

}  // namespace hyps::gateway
