#include "services/hub/clients/home_assistant.hpp"

#include <fmt/format.h>

#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/answer/labels.hpp"
#include "common/base/json.hpp"
#include "common/protocol/file_parts.hpp"
#include "services/hub/clients/queries.hpp"
#include "services/hub/jobs/newest.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/records/keys.hpp"
#include "services/hub/votes/spot_checks.hpp"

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

void keep_at_broker(State& s, const Line& line, const char* what, std::string payload) {
  s.publish(topic_of(sensor_settings(s.config), device_of(line), what), std::move(payload), true);
}

bool may_have(const State& s, const Line& line) {
  if (s.last_answers.contains(line)) return true;
  const auto first = s.last_answers.lower_bound({line.first, {}});
  auto end = first;
  while (end != s.last_answers.end() && end->first.first == line.first) ++end;
  return std::distance(first, end) < kMostShown;
}

void update_availability(State& s, const Line& line) {
  const protocol::ModelRecord* model = s.find_model(line.first);
  const bool available = model != nullptr && is_available(s, *model);
  if (std::exchange(s.sensors[line].is_available, available) == available) return;
  keep_at_broker(s, line, "availability", available ? bus::kOnline : bus::kOffline);
}

// Returns whether the source's state has changed.
bool turn_off_if_due(State& s, const Line& line) {
  auto& off_at = s.sensors[line].off_at;
  if (!off_at || s.now.steady < *off_at) return false;
  off_at.reset();
  json state = parse_json(s.last_answers.at(line));
  if (std::exchange(state["labels"], json::array()).empty()) return false;
  s.last_answers[line] = dump(state);
  return true;
}

// A sensor that was on before a restart stays on only for the rest of its time.
void restore_sensor(State& s, const Line& line, const std::string& state) {
  const auto job = s.finished.find(JobId(parse_json(state).value("job", "")));
  s.sensors[line].off_at =
      job == s.finished.end()
          ? s.now.steady
          : job->second.since + std::chrono::seconds(s.config.home_assistant_off_s);
}

void check_watched_labels(State& s, const Line& line) {
  const protocol::ModelRecord* model = s.find_model(line.first);
  if (model == nullptr || std::exchange(s.sensors[line].checked_plan, model->plan) == model->plan) {
    return;
  }
  const auto compare = [&s, line](const Result<Blob>& text) {
    if (!text.ok() || !s.sensors.contains(line)) return;
    auto& missing = s.sensors[line].missing_labels;
    missing = home_assistant::missing_labels(s.config.home_assistant_labels,
                                             answer::parse_labels(std::string(text->text())));
    for (const std::string& label : missing) {
      s.log(Log::Level::warn, "home_assistant.unknown_label",
            {{"model", line.first.text}, {"label", label}});
    }
    s.status_due = true;
  };
  const auto file = std::ranges::find(model->files, "labels.txt", &protocol::FileRef::name);
  if (file == model->files.end()) return compare(Blob());
  if (file->bytes <= protocol::kPartBytes) s.read(file_part_key(file->digest, 0), compare);
}

void tell_source(State& s, const Line& line, bool is_new) {
  const std::string& answer = s.last_answers.at(line);
  if (is_new) {
    keep_at_broker(s, line, "config", discovery_of(sensor_settings(s.config), device_of(line)));
    s.sensors[line].is_available.reset();
    update_availability(s, line);
  }
  keep_at_broker(s, line, "state", answer);
  if (!s.config.show_pictures) {
    if (is_new) keep_at_broker(s, line, "picture", {});  // they were shown once
    return;
  }
  const JobId job(parse_json(answer).value("job", ""));
  for (auto& [other, due] : s.pictures_due) {
    if (other != line) continue;
    due = job;
    return;
  }
  s.pictures_due.emplace_back(line, job);
}

}  // namespace

home_assistant::Settings sensor_settings(const Config& config) {
  return {config.home_assistant,
          config.home_assistant_labels,
          bus::status_topic("hub", config.id),
          config.home_assistant_off_s,
          config.home_assistant_expire_s,
          config.show_pictures};
}

std::string birth_topic(const Config& config) { return config.home_assistant + "/status"; }

std::string last_answer_of(State& s, const JobSummary& job, const json& answer) {
  if (s.config.home_assistant.empty() || !job.is_discoverable || is_internal(job)) return {};
  const json state = home_assistant::state_of(answer);
  if (state.is_null()) return {};
  if (!may_have(s, line_of(job))) {
    s.log(Log::Level::warn, "home_assistant.full",
          {{"model", job.model.text}, {"source", job.source}});
    return {};
  }
  s.last_answers.try_emplace(line_of(job));
  return dump(state);
}

void tell_last_answer(State& s, const Line& line, std::string answer) {
  if (answer.empty()) return;
  std::string& last = s.last_answers[line];
  const bool is_new = last.empty();
  last = std::move(answer);
  s.sensors[line].off_at = s.now.steady + std::chrono::seconds(s.config.home_assistant_off_s);
  if (s.connected) tell_source(s, line, is_new);
}

void tell_last_answers(State& s) {
  if (s.config.home_assistant.empty()) return;
  s.publish(bridge_topic(sensor_settings(s.config)), "1", true);
  forget_last_answers(s);
  for (const auto& [line, answer] : s.last_answers) {
    if (answer.empty()) continue;
    if (!s.sensors.contains(line)) restore_sensor(s, line, answer);
    turn_off_if_due(s, line);
    tell_source(s, line, true);
  }
}

void forget_last_answers(State& s) {
  if (!s.connected) return;  // then when it is again
  store::Batch batch;
  std::erase_if(s.last_answers, [&](const auto& entry) {
    const Line& line = entry.first;
    if (s.find_model(line.first) != nullptr) return false;
    for (const char* what : {"config", "state", "picture", "availability"}) {
      keep_at_broker(s, line, what, {});
    }
    s.sensors.erase(line);
    batch.deletes.push_back(last_answer_key(line.first, line.second));
    return true;
  });
  if (!batch.deletes.empty()) s.persist(std::move(batch), [](const Status&) {});
}

void tell_last_picture(State& s) {
  const bool is_time = s.now.steady - s.picture_told >= kPicturePause;
  if (s.pictures_due.empty() || !is_time || !s.connected || s.wants_picture) return;
  s.picture_told = s.now.steady;
  const Line line = s.pictures_due.front().first;
  const JobId job = s.pictures_due.front().second;
  s.pictures_due.pop_front();
  const auto finished = s.finished.find(job);
  if (finished == s.finished.end() || !finished->second.has_feature_maps) return;
  s.read(feature_map_key(job, partition::kImageTensor), [&s, line](const Result<Blob>& picture) {
    if (!picture.ok()) return;
    s.shrink(*picture, kThumbnailPixels, [&s, line](const Result<std::string>& jpeg) {
      const bool is_wanted = jpeg.ok() && s.last_answers.contains(line);
      if (is_wanted) keep_at_broker(s, line, "picture", *jpeg);
    });
  });
}

void update_sensors(State& s) {
  if (!s.connected) return;
  for (const auto& [line, sensor] : s.sensors) {
    if (turn_off_if_due(s, line)) keep_at_broker(s, line, "state", s.last_answers.at(line));
    update_availability(s, line);
    check_watched_labels(s, line);
  }
}

std::set<std::string> label_warnings(const State& s) {
  std::set<std::string> warnings;
  for (const auto& [line, sensor] : s.sensors) {
    for (const std::string& label : sensor.missing_labels) {
      warnings.insert(
          fmt::format("The model {} has no label '{}', so that Home Assistant sensor stays off. "
                      "Check home_assistant_labels.",
                      line.first.text, label));
    }
  }
  return warnings;
}

void on_foreign_message(State& s, const std::string& topic, const Blob& payload) {
  const bool is_birth = topic == birth_topic(s.config) && payload.text() == "online";
  if (is_birth) tell_last_answers(s);
  // A bridge also reports its outage here, and would forward that after it has reconnected.
  if (topic == bridge_topic(sensor_settings(s.config)) && payload.text() == "0") {
    s.publish(topic, "1", true);
  }
}

}  // namespace hyps::hub
