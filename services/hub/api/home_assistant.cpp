#include "services/hub/api/home_assistant.hpp"

#include <fmt/format.h>

#include <iterator>
#include <nlohmann/json.hpp>
#include <ranges>
#include <utility>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/cluster/protocol/file_parts.hpp"
#include "common/vision/answer/labels.hpp"
#include "services/hub/api/cameras.hpp"
#include "services/hub/api/queries.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/storage/job_store.hpp"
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
  return home_assistant::source_device(line.first.text, line.second);
}

protocol::FileRef labels_file_of(const protocol::ModelRecord& model) {
  const auto file = std::ranges::find(model.files, "labels.txt", &protocol::FileRef::name);
  return file == model.files.end() ? protocol::FileRef() : *file;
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

void HomeAssistant::restore(std::map<Line, std::string> last_answers, const std::string& devices) {
  retained_.restore(devices);
  if (!s_.config.home_assistant.empty()) stored_states_ = std::move(last_answers);
}

// A sensor that was on before a restart stays on only for the rest of its time.
void HomeAssistant::restore_sensors() {
  const Milliseconds expired = s_.now.steady - std::chrono::seconds(s_.config.home_assistant_off_s);
  for (const auto& [line, text] : std::exchange(stored_states_, {})) {
    Source& source = source_of(line);
    if (!source.latest_job.empty()) continue;
    json state = parse_json(text);
    source.latest_job = JobId(state.value("job", ""));
    const auto* job = s_.finished.find(source.latest_job);
    source.sensors.add_result(std::move(state), job == nullptr ? expired : job->since);
  }
}

// Returns null if Home Assistant is not told of the job.
json HomeAssistant::state_of(const JobSummary& job, const ImageResult& result) const {
  if (s_.config.home_assistant.empty() || !job.is_discoverable || is_internal(job)) return nullptr;
  return home_assistant::state_of(result);
}

bool HomeAssistant::may_have(const Line& line) const {
  if (sources_.contains(line)) return true;
  const auto first = sources_.lower_bound({line.first, {}});
  auto end = first;
  while (end != sources_.end() && end->first.first == line.first) ++end;
  return std::distance(first, end) < kMostShown;
}

HomeAssistant::Source& HomeAssistant::source_of(const Line& line) {
  if (const auto known = sources_.find(line); known != sources_.end()) return known->second;
  Source source{
      {sensor_settings(s_.config), device_of(line), home_assistant::Sensors::Source::publisher}};
  return sources_.emplace(line, std::move(source)).first->second;
}

void HomeAssistant::on_answered(const JobSummary& job, const ImageResult& result) {
  const Line line = line_of(job);
  const json state = state_of(job, result);
  if (state.is_null()) return;
  if (!may_have(line)) {
    return io_.log(Log::Level::warn, "home_assistant.full",
                   {{"model", line.first.text}, {"source", line.second}});
  }
  source_of(line);
  if (job.is_durable) io_.put(last_answer_key(line.first, line.second), Blob::of(dump(state)));
}

void HomeAssistant::on_finished(const JobSummary& job, const ImageResult& result) {
  json state = state_of(job, result);
  const auto found = sources_.find(line_of(job));
  if (state.is_null() || found == sources_.end()) return;
  auto& [line, source] = *found;
  source.latest_job = job.id;
  source.sensors.add_result(std::move(state), s_.now.steady);
  if (io_.is_connected()) update(line, source);
}

void HomeAssistant::update(const Line& line, Source& source) {
  const protocol::ModelRecord* model = s_.models.find(line.first);
  if (model == nullptr || source.latest_job.empty()) return;
  auto effects = source.sensors.step(is_available(s_, *model), s_.now.steady);
  for (auto& message : effects.announcements) publish(std::move(message));
  if (!effects.state) return;
  publish(std::move(*effects.state));
  const JobId shown = std::exchange(source.shown_job, source.latest_job);
  if (!s_.config.show_pictures) {
    if (shown.empty()) publish_picture(line, {});  // One may be left from an earlier setting.
  } else if (shown != source.latest_job) {
    queue_picture({line, source.latest_job, effects.turns_on});
  }
}

void HomeAssistant::publish(home_assistant::Sensors::Message message) {
  io_.publish(std::move(message.topic), std::move(message.payload), message.retained);
}

void HomeAssistant::publish_picture(const Line& line, std::string jpeg) {
  publish(
      {topic_of(sensor_settings(s_.config), device_of(line), "picture"), std::move(jpeg), true});
}

void HomeAssistant::tell_last_answers() {
  if (s_.config.home_assistant.empty()) return;
  io_.publish(bridge_topic(sensor_settings(s_.config)), "1", true);
  shown_health_.reset();
  restore_sensors();
  forget_last_answers();
  for (auto& [line, source] : sources_) {
    source.sensors.rediscover();
    source.shown_job = {};
    update(line, source);
  }
}

void HomeAssistant::forget_last_answers() {
  if (!io_.is_connected()) return;  // then when it is again
  const auto is_removed = [this](const ModelName& name) { return s_.models.find(name) == nullptr; };
  std::erase_if(label_checks_, [&](const auto& check) { return is_removed(check.first); });
  store::Batch batch;
  std::erase_if(sources_, [&](const auto& entry) {
    const Line& line = entry.first;
    if (!is_removed(line.first)) return false;
    for (auto& message :
         home_assistant::Sensors::removal(sensor_settings(s_.config), device_of(line))) {
      publish(std::move(message));
    }
    batch.deletes.push_back(last_answer_key(line.first, line.second));
    return true;
  });
  if (!batch.deletes.empty()) io_.persist(std::move(batch));
}

// A source has at most two pictures in the queue: that of an alert, and a later one.
void HomeAssistant::queue_picture(Picture picture) {
  const auto replaced = std::ranges::find_if(pictures_due_, [&](const Picture& due) {
    return due.line == picture.line && (picture.is_alert || !due.is_alert);
  });
  if (replaced == pictures_due_.end()) return pictures_due_.push_back(std::move(picture));
  *replaced = picture;
  const auto is_older = [&](const Picture& due) { return due.line == picture.line; };
  pictures_due_.erase(std::remove_if(replaced + 1, pictures_due_.end(), is_older),
                      pictures_due_.end());
}

void HomeAssistant::tell_next_picture(const ClientRecords& records) {
  const bool is_time = s_.now.steady - picture_told_ >= kPicturePause;
  if (pictures_due_.empty() || !is_time || io_.is_shrinking()) return;
  picture_told_ = s_.now.steady;
  const Line line = pictures_due_.front().line;
  const JobId job = pictures_due_.front().job;
  pictures_due_.pop_front();
  // The camera's own device shows the picture, with its masks blanked.
  if (has_masks(records, line.second)) return publish_picture(line, {});
  if (!s_.finished.has_feature_maps(job)) return;
  read_tensor(s_, io_, job, partition::kImageTensor, [this, line](const Result<Blob>& picture) {
    if (!picture.ok()) return;
    io_.shrink(*picture, kThumbnailPixels, [this, line](const Result<std::string>& jpeg) {
      if (jpeg.ok() && sources_.contains(line)) publish_picture(line, *jpeg);
    });
  });
}

void HomeAssistant::check_watched_labels(const protocol::ModelRecord& model) {
  const protocol::FileRef file = labels_file_of(model);
  const auto known = label_checks_.find(model.name);
  if (known != label_checks_.end() && known->second.labels == file.digest) return;
  label_checks_[model.name] = {file.digest};
  const auto compare = [this, name = model.name, digest = file.digest](const Result<Blob>& text) {
    const auto check = label_checks_.find(name);
    if (!text.ok() || check == label_checks_.end() || check->second.labels != digest) return;
    check->second.missing = home_assistant::missing_labels(
        s_.config.home_assistant_labels, answer::parse_labels(std::string(text->text())));
    for (const std::string& label : check->second.missing) {
      io_.log(Log::Level::warn, "home_assistant.unknown_label",
              {{"model", name.text}, {"label", label}});
    }
    on_warning_();
  };
  if (file.name.empty()) return compare(Blob());
  if (file.bytes <= protocol::kPartBytes) io_.read(file_part_key(file.digest, 0), compare);
}

void HomeAssistant::tick(const ClientRecords& records) {
  if (!io_.is_connected()) return;
  for (auto& [line, source] : sources_) {
    update(line, source);
    if (const auto* model = s_.models.find(line.first)) check_watched_labels(*model);
  }
  tell_next_picture(records);
}

void HomeAssistant::show_health(const std::function<home_assistant::Health()>& ask) {
  constexpr Milliseconds kPeriod{2000};
  if (s_.config.home_assistant.empty() || !io_.is_connected() || s_.now.steady < next_health_)
    return;
  next_health_ = s_.now.steady + kPeriod;
  // A hub that has just started does not know yet which of its workers are there.
  const bool is_known = std::ranges::all_of(s_.workers.devices(), &Worker::known);
  if (!is_known && s_.now.unix_ms - s_.tally.started_unix_ms < kTimeToReconnect.count()) return;
  const home_assistant::Settings settings = sensor_settings(s_.config);
  const home_assistant::Device device = home_assistant::cluster_device();
  const home_assistant::Health health = ask();
  const auto before = std::exchange(shown_health_, health);
  if (!before ||
      !std::ranges::equal(before->workers | std::views::keys, health.workers | std::views::keys))
    publish({topic_of(settings, device, "config"), discovery_of(settings, health), true});
  if (before != health)
    publish({topic_of(settings, device, "state"), home_assistant::state_of(health), true});
}

std::set<std::string> HomeAssistant::label_warnings() const {
  std::set<std::string> warnings;
  for (const auto& [name, check] : label_checks_) {
    const protocol::ModelRecord* model = s_.models.find(name);
    if (model == nullptr || labels_file_of(*model).digest != check.labels) continue;
    for (const std::string& label : check.missing) {
      warnings.insert(
          fmt::format("The model {} has no label '{}', so that Home Assistant sensor stays off. "
                      "Check home_assistant_labels.",
                      name.text, label));
    }
  }
  return warnings;
}

void HomeAssistant::follow_definitions(const ClientRecords& records) {
  if (s_.config.home_assistant.empty()) return;
  home_assistant::RetainedDevices::Definitions definitions{records.cameras(), {}};
  for (const auto& [name, model] : s_.models.current()) definitions.models.insert(name.text);
  const auto before = retained_.own();
  for (auto& message : retained_.define(std::move(definitions))) publish(std::move(message));
  if (retained_.own() == before) return;
  io_.persist_until_done(
      [this] {
        return store::Batch{{{kDevices, Blob::of(retained_.own_as_text())}}, {}, {}};
      },
      [] {});
}

bool HomeAssistant::on_message(const std::string& topic, const Blob& payload,
                               const ClientRecords& records) {
  const home_assistant::Settings settings = sensor_settings(s_.config);
  if (!settings.prefix.empty() && bus::matches(filter_of(settings, "config"), topic)) {
    follow_definitions(records);
    for (auto& message : retained_.on_discovery(topic, payload.text())) publish(std::move(message));
  }
  // A bridge also reports its outage here, and would forward that after it has reconnected.
  if (topic == bridge_topic(settings) && payload.text() == "0") io_.publish(topic, "1", true);
  if (payload.text() != "online" || !birth_topics(settings).contains(topic)) return false;
  tell_last_answers();
  if (topic == home_assistant::kDefaultBirthTopic) return false;
  ++births_;
  return true;
}

}  // namespace hyps::hub
