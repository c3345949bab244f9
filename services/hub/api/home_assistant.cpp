#include "services/hub/api/home_assistant.hpp"

#include <fmt/format.h>

#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/answer/labels.hpp"
#include "common/base/json.hpp"
#include "common/protocol/file_parts.hpp"
#include "services/hub/api/queries.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/storage/json_text.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

using nlohmann::json;

namespace {

// Of a model. A home has fewer cameras, and who may send a picture may invent sources, each of
// which Home Assistant would remember.
constexpr std::ptrdiff_t kMostShown = 32;

// Making one small takes a Raspberry Pi tens of ms.
constexpr Milliseconds kPicturePause{1000};

home_assistant::Device device_of(const Line& line) {
  const auto& [model, source] = line;
  return {model.text + "/" + source, model.text + (source.empty() ? "" : " " + source), model.text};
}

}  // namespace

void HomeAssistant::keep_at_broker(const Line& line, const char* what, std::string payload) {
  io_.publish(topic_of(sensor_settings(s_.config), device_of(line), what), std::move(payload),
              true);
}

bool HomeAssistant::may_have(const Line& line) const {
  if (last_answers_.contains(line)) return true;
  const auto first = last_answers_.lower_bound({line.first, {}});
  auto end = first;
  while (end != last_answers_.end() && end->first.first == line.first) ++end;
  return std::distance(first, end) < kMostShown;
}

void HomeAssistant::update_availability(const Line& line) {
  const protocol::ModelRecord* model = s_.models.find(line.first);
  const bool available = model != nullptr && is_available(s_, *model);
  if (std::exchange(sensors_[line].is_available, available) == available) return;
  keep_at_broker(line, "availability", available ? bus::kOnline : bus::kOffline);
}

// Returns whether the source's state has changed.
bool HomeAssistant::turn_off_if_due(const Line& line) {
  auto& off_at = sensors_[line].off_at;
  if (!off_at || s_.now.steady < *off_at) return false;
  off_at.reset();
  json state = parse_json(last_answers_.at(line));
  if (std::exchange(state["labels"], json::array()).empty()) return false;
  last_answers_[line] = dump(state);
  return true;
}

// A sensor that was on before a restart stays on only for the rest of its time.
void HomeAssistant::restore_sensor(const Line& line, const std::string& state) {
  const auto* job = s_.finished.find(JobId(parse_json(state).value("job", "")));
  sensors_[line].off_at = job == nullptr
                              ? s_.now.steady
                              : job->since + std::chrono::seconds(s_.config.home_assistant_off_s);
}

void HomeAssistant::check_watched_labels(const Line& line) {
  const protocol::ModelRecord* model = s_.models.find(line.first);
  if (model == nullptr || std::exchange(sensors_[line].checked_plan, model->plan) == model->plan) {
    return;
  }
  const auto compare = [this, line](const Result<Blob>& text) {
    if (!text.ok() || !sensors_.contains(line)) return;
    auto& missing = sensors_[line].missing_labels;
    missing = home_assistant::missing_labels(s_.config.home_assistant_labels,
                                             answer::parse_labels(std::string(text->text())));
    for (const std::string& label : missing) {
      io_.log(Log::Level::warn, "home_assistant.unknown_label",
              {{"model", line.first.text}, {"label", label}});
    }
    on_warning_();
  };
  const auto file = std::ranges::find(model->files, "labels.txt", &protocol::FileRef::name);
  if (file == model->files.end()) return compare(Blob());
  if (file->bytes <= protocol::kPartBytes) io_.read(file_part_key(file->digest, 0), compare);
}

void HomeAssistant::tell_source(const Line& line, bool is_new) {
  const std::string& answer = last_answers_.at(line);
  if (is_new) {
    keep_at_broker(line, "config", discovery_of(sensor_settings(s_.config), device_of(line)));
    sensors_[line].is_available.reset();
    update_availability(line);
  }
  keep_at_broker(line, "state", answer);
  if (!s_.config.show_pictures) {
    if (is_new) keep_at_broker(line, "picture", {});  // they were shown once
    return;
  }
  const JobId job(parse_json(answer).value("job", ""));
  for (auto& [other, due] : pictures_due_) {
    if (other != line) continue;
    due = job;
    return;
  }
  pictures_due_.emplace_back(line, job);
}

home_assistant::Settings sensor_settings(const Config& config) {
  return {config.home_assistant,
          config.home_assistant_labels,
          bus::status_topic("hub", config.id),
          config.home_assistant_off_s,
          config.home_assistant_expire_s,
          config.show_pictures};
}

std::string birth_topic(const Config& config) { return config.home_assistant + "/status"; }

void HomeAssistant::restore(std::map<Line, std::string> last_answers) {
  if (!s_.config.home_assistant.empty()) last_answers_ = std::move(last_answers);
}

// Returns an empty string if Home Assistant is not told of the job.
std::string HomeAssistant::state_of(const JobSummary& job, const std::string& answer) const {
  if (s_.config.home_assistant.empty() || !job.is_discoverable || is_internal(job)) return {};
  if (outcome_of(job) != JobState::done) return {};
  const json state = home_assistant::state_of(parse_json(answer));
  return state.is_null() ? "" : dump(state);
}

void HomeAssistant::on_answered(const Job& job) {
  const Line line = line_of(job.summary);
  std::string state = state_of(job.summary, job.answer);
  if (state.empty()) return;
  if (!may_have(line)) {
    return io_.log(Log::Level::warn, "home_assistant.full",
                   {{"model", line.first.text}, {"source", line.second}});
  }
  last_answers_.try_emplace(line);
  if (job.summary.is_durable)
    io_.put(last_answer_key(line.first, line.second), Blob::of(std::move(state)));
}

void HomeAssistant::on_finished(const Finished& job) {
  const Line line = line_of(job.summary);
  std::string answer = state_of(job.summary, job.answer);
  if (answer.empty() || !last_answers_.contains(line)) return;
  std::string& last = last_answers_[line];
  const bool is_new = last.empty();
  last = std::move(answer);
  sensors_[line].off_at = s_.now.steady + std::chrono::seconds(s_.config.home_assistant_off_s);
  if (io_.is_connected()) tell_source(line, is_new);
}

void HomeAssistant::tell_last_answers() {
  if (s_.config.home_assistant.empty()) return;
  io_.publish(bridge_topic(sensor_settings(s_.config)), "1", true);
  forget_last_answers();
  for (const auto& [line, answer] : last_answers_) {
    if (answer.empty()) continue;
    if (!sensors_.contains(line)) restore_sensor(line, answer);
    turn_off_if_due(line);
    tell_source(line, true);
  }
}

void HomeAssistant::forget_last_answers() {
  if (!io_.is_connected()) return;  // then when it is again
  store::Batch batch;
  std::erase_if(last_answers_, [&](const auto& entry) {
    const Line& line = entry.first;
    if (s_.models.find(line.first) != nullptr) return false;
    for (const char* what : {"config", "state", "picture", "availability"}) {
      keep_at_broker(line, what, {});
    }
    sensors_.erase(line);
    batch.deletes.push_back(last_answer_key(line.first, line.second));
    return true;
  });
  if (!batch.deletes.empty()) io_.persist(std::move(batch));
}

void HomeAssistant::tell_last_picture() {
  const bool is_time = s_.now.steady - picture_told_ >= kPicturePause;
  if (pictures_due_.empty() || !is_time || io_.is_shrinking()) return;
  picture_told_ = s_.now.steady;
  const Line line = pictures_due_.front().first;
  const JobId job = pictures_due_.front().second;
  pictures_due_.pop_front();
  if (!s_.finished.has_feature_maps(job)) return;
  io_.read(feature_map_key(job, partition::kImageTensor),
           [this, line](const Result<Blob>& picture) {
             if (!picture.ok()) return;
             io_.shrink(*picture, kThumbnailPixels, [this, line](const Result<std::string>& jpeg) {
               const bool is_wanted = jpeg.ok() && last_answers_.contains(line);
               if (is_wanted) keep_at_broker(line, "picture", *jpeg);
             });
           });
}

void HomeAssistant::tick() {
  if (!io_.is_connected()) return;
  tell_last_picture();
  for (const auto& [line, sensor] : sensors_) {
    if (turn_off_if_due(line)) keep_at_broker(line, "state", last_answers_.at(line));
    update_availability(line);
    check_watched_labels(line);
  }
}

std::set<std::string> HomeAssistant::label_warnings() const {
  std::set<std::string> warnings;
  for (const auto& [line, sensor] : sensors_) {
    for (const std::string& label : sensor.missing_labels) {
      warnings.insert(
          fmt::format("The model {} has no label '{}', so that Home Assistant sensor stays off. "
                      "Check home_assistant_labels.",
                      line.first.text, label));
    }
  }
  return warnings;
}

void HomeAssistant::on_message(const std::string& topic, const Blob& payload) {
  const bool is_birth = topic == birth_topic(s_.config) && payload.text() == "online";
  if (is_birth) tell_last_answers();
  // A bridge also reports its outage here, and would forward that after it has reconnected.
  if (topic == bridge_topic(sensor_settings(s_.config)) && payload.text() == "0") {
    io_.publish(topic, "1", true);
  }
}

}  // namespace hyps::hub
