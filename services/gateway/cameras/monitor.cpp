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
  frame_ = frame.jpeg;
  if (!waiting_since_) waiting_since_ = now_;
}

void Monitor::on(const SourceFailed& failure) {
  source_problem_ = failure.why;
  waiting_since_.reset();
}

void Monitor::on(const Outcome& outcome) {
  try {
    Json result = parse_json(outcome.json.text());
    if (result.at("state") == "done") {
      take_result(filtered(camera_, std::move(result)));
    } else if (result.at("state") != "superseded") {
      job_problem_ = result.at("error").get<std::string>().substr(0, 300);
    }
  } catch (const Json::exception&) {
    job_problem_ = "a worker returned a malformed result";
  }
}

void Monitor::take_result(const Json& result) {
  job_problem_.clear();
  waiting_since_.reset();
  result_times_.push_back(now_);
  while (result_times_.size() > 2 && now_ - result_times_.front() > kRateWindow) {
    result_times_.pop_front();
  }
  effects_.push_back({camera_topic(camera_.name, "result"), Blob::of(to_text(result))});
  if (sensors_.prefix.empty()) return;
  sensor_state_ = home_assistant::state_of(result);
  if (sensor_state_.is_null()) return;
  for (const Json& label : sensor_state_["labels"]) last_seen_[label] = now_;
}

void Monitor::on(const Rediscover& /*event*/) { told_available_.reset(); }

void Monitor::on(const Tick& tick) {
  cluster_problem_ = tick.cluster_problem;
  const std::string why = problem();
  Json state = public_json(camera_);
  state["runs_on"] = gateway_;
  state["state"] = !why.empty() ? "failed" : result_times_.empty() ? "starting" : "online";
  state["problem"] = why;
  state["warnings"] = tick.warnings;
  state["measured_fps"] = why.empty() ? measured_fps() : 0;
  if (!result_times_.empty()) state["age_ms"] = (now_ - result_times_.back()).count();
  effects_.push_back({camera_topic(camera_.name, "state"), Blob::of(to_text(state))});
}

std::string Monitor::problem() const {
  for (const std::string* one : {&source_problem_, &cluster_problem_, &job_problem_}) {
    if (!one->empty()) return *one;
  }
  const bool is_stuck = waiting_since_ && now_ - *waiting_since_ > kResultTimeout;
  return is_stuck ? "frames get no results; see `hyps get status`" : "";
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
  sensor_state_["labels"] = told_labels_ = labels;
  refresh_at_ = now_ + kSensorRefresh;
  if (sensors_.show_pictures) tell_sensors("picture", frame_, false);
  tell_sensors("state", Blob::of(to_text(sensor_state_)), false);
}

void Monitor::tell_sensors(const char* what, Blob payload, bool retained) {
  effects_.push_back({topic_of(sensors_, device_of(camera_), what), std::move(payload), retained});
}

}  // namespace hyps::gateway
