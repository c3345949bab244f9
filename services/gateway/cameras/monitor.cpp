#include "services/gateway/cameras/monitor.hpp"

#include <fmt/format.h>

#include <cmath>

#include "common/vision/video/address.hpp"
#include "services/gateway/cameras/windows.hpp"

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
  return device;
}

tracking::Scene::Options scene_options_of(const Camera& camera, std::string id_prefix) {
  return {
      .zones = camera.zones,
      .lines = camera.lines,
      .confirm = camera.confirm,
      .id_prefix = std::move(id_prefix),
      .is_weak = [camera](const Json& found) { return !reaches_threshold(camera, found); },
      .view = fmt::format("{} {} {}", video::redacted(camera.url), camera.rotation, camera.model)};
}

// Keeps only the objects whose tracks are confirmed, under their voted labels.
Json confirmed(Json result) {
  const auto has_track = [](const Json& found) { return found.contains("track_label"); };
  if (result.contains("top") && !result["top"].empty() && !has_track(result["top"][0])) {
    result["top"].clear();
  }
  if (!result.contains("detections")) return result;
  for (Json& found : std::exchange(result["detections"], Json::array())) {
    if (!has_track(found)) continue;
    found["label"] = found["track_label"];
    result["detections"].push_back(std::move(found));
  }
  return result;
}

Areas untracked_weak_boxes(const Camera& camera, const Json& result) {
  Areas boxes;
  if (!result.contains("crops")) return boxes;
  for (const Json& found : result.at("detections")) {
    if (found.contains("track") || reaches_threshold(camera, found)) continue;
    boxes.push_back(fractions_of(found.at("box"), result));
  }
  return boxes;
}

// Suggests a smaller input if at least a quarter of this one is padding.
std::optional<std::string> padding_advice(const Json& result,
                                          const std::vector<std::int64_t>& input) {
  const auto side = [&](const char* name) {
    const Json::json_pointer path("/picture/" + std::string(name));
    return result.contains(path) && result[path].is_number() ? result[path].get<double>() : 0;
  };
  if (input.size() != 4 || side("height") < 1 || side("width") < 1) return std::nullopt;
  const auto rows = static_cast<double>(input[2]);
  const auto columns = static_cast<double>(input[3]);
  const double scale = std::min(rows / side("height"), columns / side("width"));
  const double height = std::round(scale * side("height"));
  const double width = std::round(scale * side("width"));
  const double padding = 1 - height * width / (rows * columns);
  constexpr double kStride = 32;
  const auto covering = [](double pixels) { return std::ceil(pixels / kStride) * kStride; };
  if (padding < 0.25 || covering(height) * covering(width) >= rows * columns) return std::nullopt;
  return fmt::format(
      "{:.0f} % of the model's input is padding; deploying it with --input 1x{}x{:.0f}x{:.0f} is "
      "faster",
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

double rounded(double fps) { return std::round(fps * 100) / 100; }

}  // namespace

Monitor::Monitor(Camera camera, std::string gateway, home_assistant::Settings sensors,
                 std::string id_prefix)
    : camera_(std::move(camera)),
      gateway_(std::move(gateway)),
      settings_(std::move(sensors)),
      scene_(scene_options_of(camera_, std::move(id_prefix))),
      sensors_(settings_, device_of(camera_), home_assistant::Sensors::Source::camera) {}

Monitor::Effects Monitor::step(const Event& event, Milliseconds now) {
  now_ = now;
  std::visit([this](const auto& one) { on(one); }, event);
  if (!settings_.prefix.empty()) update_sensors();
  return std::exchange(effects_, {});
}

std::optional<protocol::PutEvents> Monitor::take_history() {
  auto scene = scene_.take_snapshot();
  if (!scene) return std::nullopt;
  return protocol::PutEvents{0, camera_.name, std::exchange(unrecorded_, {}), std::move(*scene)};
}

Sampler::Focus Monitor::focus(double captured_s) const {
  if (windows_ == 0 && !result_.contains("crops")) return {};
  Sampler::Focus focus{windows_, scene_.outlook(captured_s)};
  focus.tracks.known.insert(focus.tracks.known.end(), ignored_.begin(), ignored_.end());
  return focus;
}

Monitor::Effects Monitor::change(const Camera& before, const Camera& after,
                                 const home_assistant::Settings& sensors) {
  const auto is_kept = [&](const auto& zone) { return after.zones.contains(zone.first); };
  if (sensors.prefix.empty() || std::ranges::all_of(before.zones, is_kept)) return {};
  return {{topic_of(sensors, device_of(after), "config"),
           Blob::of(discovery_of(sensors, device_of(after), device_of(before))), true}};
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
  if (!frame.reuses_result || result_.is_null() || !problem().empty()) return;
  result_["reused"] = true;
  result_["time_s"] = frame.time_s;
  result_["captured_unix_ms"] = frame.captured_unix_ms;
  reused_.add(now_);
  publish_result();
  publish_events(scene_.hold(result_, frame.captured_s));
}

void Monitor::on(const SourceFailed& failure) {
  source_problem_ = failure.why;
  waiting_since_.reset();
}

void Monitor::on(const Outcome& outcome) {
  try {
    if (outcome.json.at("state") == "done") {
      if (outcome.frame) take_result(outcome.json, *outcome.frame);
    } else if (outcome.json.at("state") != "superseded") {
      job_problem_ = outcome.json.at("error").get<std::string>().substr(0, 300);
    }
  } catch (const Json::exception&) {
    job_problem_ = "a worker returned a malformed result";
  }
}

void Monitor::take_result(Json result, const Sampler::Sent& frame) {
  result.update({{"time_s", frame.time_s}, {"captured_unix_ms", frame.captured_unix_ms}});
  windows_ = count_windows(result);
  if (result_.contains("picture") && result_["picture"] == result.value("picture", Json())) {
    hold_skipped(camera_, detections_, frame.areas, result);
  }
  auto events = scene_.update(result, frame.captured_s, frame.skipped_s);
  detections_ = windows_ > 0 ? result.at("detections") : Json();
  ignored_ = untracked_weak_boxes(camera_, result);
  result_ = filtered(camera_, std::move(result));
  if (!settings_.prefix.empty()) {
    sensor_state_ = home_assistant::state_of(camera_.confirm > 1 ? confirmed(result_) : result_);
  }
  previous_frame_ = std::exchange(frame_, frame.jpeg);
  job_problem_.clear();
  waiting_since_.reset();
  computed_.add(now_);
  publish_result();
  publish_events(std::move(events));
}

void Monitor::publish_events(tracking::Scene::Events events) {
  for (Json& event : events) {
    event["camera"] = camera_.name;
    const bool is_of_latest = event["captured_unix_ms"] == result_["captured_unix_ms"];
    const Blob frame = event["event"] == "leave" ? Blob() : is_of_latest ? frame_ : previous_frame_;
    unrecorded_.push_back({to_text(tracking::abridged(event, kMaxStoredEventBytes)), frame});
    effects_.push_back({camera_topic(camera_.name, "events"), Blob::of(to_text(event))});
    if (frame.empty()) continue;
    event_frame_ = frame;
    is_event_frame_new_ = true;
    if (!is_of_latest) sensors_.add_label(event["label"], now_);
  }
}

void Monitor::publish_result() {
  result_times_.push_back(now_);
  while (result_times_.size() > 2 && now_ - result_times_.front() > kRateWindow) {
    result_times_.pop_front();
  }
  effects_.push_back({camera_topic(camera_.name, "result"), Blob::of(to_text(result_))});
  if (!sensor_state_.is_null()) sensors_.add_result(sensor_state_, now_);
}

void Monitor::on(const History& history) {
  try {
    publish_events(scene_.close_abandoned(history.events));
  } catch (const Json::exception&) {
    return;  // Such events do not come from a gateway.
  }
}

void Monitor::on(const Rediscover& /*event*/) {
  sensors_.rediscover();
  is_event_frame_new_ = !event_frame_.empty();
}

void Monitor::on(const Tick& tick) {
  cluster_problem_ = tick.cluster_problem;
  decoding_ = tick.decoding;
  if (!tick.deployment.empty()) {
    const std::string earlier = std::exchange(deployment_, tick.deployment);
    if (!earlier.empty() && earlier != deployment_) scene_.forget_readings();
  }
  const std::string why = problem();
  Json state = public_json(camera_);
  state["runs_on"] = gateway_;
  state.update(health());
  state["warnings"] = tick.warnings;
  if (decoding_ != Decoding::all_frames) state["warnings"].push_back(warning_for(decoding_));
  if (const auto advice = padding_advice(result_, tick.letterbox)) state["advice"] = *advice;
  state["decoding"] = to_string(decoding_);
  state["motion"] = camera_.motion;
  state["confirm"] = camera_.confirm;
  state["asked_fps"] = rounded(asked_fps());
  state["computed_fps"] = rounded(computed_.per_second(now_));
  state["reused_fps"] = rounded(reused_.per_second(now_));
  state["measured_fps"] = why.empty() ? measured_fps() : 0;
  if (!result_times_.empty()) state["age_ms"] = (now_ - result_times_.back()).count();
  effects_.push_back({.topic = camera_topic(camera_.name, "state"),
                      .payload = Blob::of(to_text(state)),
                      .is_expendable = true});
}

Json Monitor::health() const {
  const std::string why = problem();
  const char* working = result_times_.empty() ? "starting" : "online";
  return {{"state", why.empty() ? working : "failed"}, {"problem", why}};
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
  for (const auto& [name, polygon] : camera_.zones) by_zone[name] = scene_.counts(name);
  sensors_.set_counts(scene_.counts(), by_zone);
  auto told = sensors_.step(problem().empty(), now_);
  for (auto& message : told.announcements) effects_.push_back(to_bus(std::move(message)));
  if (std::exchange(is_event_frame_new_, false) && settings_.show_pictures) {
    effects_.push_back({topic_of(settings_, device_of(camera_), "event_picture"), event_frame_});
  }
  if (!told.state) return;
  if (settings_.show_pictures && !frame_.empty()) {
    effects_.push_back({topic_of(settings_, device_of(camera_), "picture"), frame_});
  }
  effects_.push_back(to_bus(std::move(*told.state)));
}

}  // namespace hyps::gateway
