#include "services/hub/clients/home_assistant.hpp"

#include <iterator>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/json.hpp"
#include "services/hub/clients/home_assistant_texts.hpp"
#include "services/hub/jobs/newest.hpp"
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

void keep_at_broker(State& s, const Line& line, const char* what, std::string payload) {
  s.publish(topic_of(s.config, line, what), std::move(payload), true);
}

bool may_have(const State& s, const Line& line) {
  if (s.last_answers.contains(line)) return true;
  const auto first = s.last_answers.lower_bound({line.first, {}});
  auto end = first;
  while (end != s.last_answers.end() && end->first.first == line.first) ++end;
  return std::distance(first, end) < kMostShown;
}

void tell_source(State& s, const Line& line, bool is_new) {
  const std::string& answer = s.last_answers.at(line);
  if (is_new) keep_at_broker(s, line, "config", discovery_of(s.config, line));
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

std::string birth_topic(const Config& config) { return config.home_assistant + "/status"; }

std::string last_answer_of(State& s, const JobSummary& job, const json& answer) {
  if (s.config.home_assistant.empty() || job.best.empty() || is_internal(job)) return {};
  if (!may_have(s, line_of(job))) {
    s.log(Log::Level::warn, "home_assistant.full",
          {{"model", job.model.text}, {"source", job.source}});
    return {};
  }
  s.last_answers.try_emplace(line_of(job));
  return state_of(job, answer);
}

void tell_last_answer(State& s, const Line& line, std::string answer) {
  if (answer.empty()) return;
  std::string& last = s.last_answers[line];
  const bool is_new = last.empty();
  last = std::move(answer);
  if (s.connected) tell_source(s, line, is_new);
}

void tell_last_answers(State& s) {
  forget_last_answers(s);
  for (const auto& [line, answer] : s.last_answers) {
    if (!answer.empty()) tell_source(s, line, true);
  }
}

void forget_last_answers(State& s) {
  if (!s.connected) return;  // then when it is again
  store::Batch batch;
  std::erase_if(s.last_answers, [&](const auto& entry) {
    const Line& line = entry.first;
    if (s.find_model(line.first) != nullptr) return false;
    for (const char* what : {"config", "state", "picture"}) keep_at_broker(s, line, what, {});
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
    s.shrink(*picture, [&s, line](const Result<std::string>& jpeg) {
      const bool is_wanted = jpeg.ok() && s.last_answers.contains(line);
      if (is_wanted) keep_at_broker(s, line, "picture", *jpeg);
    });
  });
}

void on_foreign_message(State& s, const std::string& topic, const Blob& payload) {
  const bool is_birth = topic == birth_topic(s.config) && payload.text() == "online";
  if (is_birth) tell_last_answers(s);
}

}  // namespace hyps::hub
