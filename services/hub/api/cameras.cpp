#include "services/hub/api/cameras.hpp"

#include "common/api/settings/view_mark.hpp"
#include "common/base/text.hpp"
#include "common/vision/tracking/turning.hpp"
#include "common/vision/video/address.hpp"

namespace hyps::hub {
namespace {

// It is an empty object if the camera is unknown or its record is damaged.
nlohmann::json definition_of(const ClientRecords& records, const std::string& camera) {
  auto json = parse_json_or_discard(records.latest(kCameraRecords + camera));
  return json.is_object() ? json : nlohmann::json::object();
}

std::optional<std::string> camera_of_switch(const Api& api, const std::string& topic) {
  const home_assistant::Settings settings = sensor_settings(api.state.config);
  for (const std::string& name : api.records.cameras()) {
    if (topic == "hyps/camera/" + name + "/switch" ||
        topic == topic_of(settings, {home_assistant::camera_key(name), {}, {}}, "switch")) {
      return name;
    }
  }
  return std::nullopt;
}

std::optional<Camera> parsed_camera(const std::string& record) try {
  return parse_json(record).get<Camera>();
} catch (const Json::exception&) {
  return std::nullopt;
}

bool keeps_view(const std::optional<Camera>& before, const std::optional<Camera>& after) {
  if (!after || !after->is_enabled) return false;
  // A source that becomes a camera may not publish its next still for hours.
  if (!before) return after->url == video::kMqttAddress;
  return before->is_enabled && before->url == after->url && before->rotation == after->rotation;
}

// A failed job that a client has published keeps its image, so that it can be replayed.
void drop_pictures_if(FinishedJobs& finished, JobStore& store,
                      const std::function<bool(const JobSummary&)>& matches) {
  for (const JobState outcome : {JobState::done, JobState::failed}) {
    const auto& kept = finished.kept(outcome).with_feature_maps;
    for (auto at = kept.begin(); at != kept.end();) {
      const JobSummary& job = finished.at((at++)->second).summary;
      if ((outcome == JobState::failed && job.is_discoverable) || !matches(job)) continue;
      finished.drop_feature_maps(job.id);
      store.delete_tensors(job);
    }
  }
}

void move_crossings(CameraEvents& events, const Camera& before, const Camera& after,
                    const std::map<std::string, std::string>& renamed_lines) {
  const int quarters = tracking::quarters_between(before.rotation, after.rotation);
  if (quarters == 0 && renamed_lines.empty()) return;
  events.rename_crossings([&](CrossingCounts::Crossing crossing) {
    if (crossing.camera != before.name || !before.lines.contains(crossing.line)) return crossing;
    if (quarters != 0)
      crossing.direction =
          tracking::turned_direction(before.lines.at(crossing.line), crossing.direction, quarters);
    if (renamed_lines.contains(crossing.line)) crossing.line = renamed_lines.at(crossing.line);
    return crossing;
  });
}

}  // namespace

void follow_camera_changes(Api& api, FinishedJobs& finished, JobStore& store) {
  for (const ClientRecords::CameraChange& change : api.records.take_camera_changes()) {
    const auto before = parsed_camera(change.before);
    const auto after = parsed_camera(change.after);
    if (before && after) move_crossings(api.events, *before, *after, change.renamed_lines);
    if (keeps_view(before, after)) continue;
    drop_pictures_if(finished, store,
                     [&](const JobSummary& job) { return job.source == change.camera; });
  }
}

void drop_late_frames(const ClientRecords& records, FinishedJobs& finished, JobStore& store) {
  drop_pictures_if(finished, store, [&](const JobSummary& job) {
    return !job.is_discoverable && is_without_camera(records, job);
  });
}

void on_camera_switch(Api& api, const std::string& topic, const Blob& payload) {
  if (!topic.ends_with("/switch") || payload.empty()) return;
  const auto camera = camera_of_switch(api, topic);
  const std::string word = lower_case(payload.text().substr(0, 7));
  const bool is_about_webhook = word == "mute" || word == "unmute";
  nlohmann::json definition = definition_of(api.records, camera.value_or(""));
  if (!camera || definition.empty() || (word != "on" && word != "off" && !is_about_webhook)) {
    return api.io.log(
        Log::Level::warn, "switch.ignored",
        {{"topic", topic}, {"why", "name a camera, and send ON, OFF, MUTE or UNMUTE"}});
  }
  // The record has a key only while it differs from the default.
  const char* key = is_about_webhook ? "mute" : "enabled";
  const bool needs_key = word == "off" || word == "mute";
  if (definition.contains(key) == needs_key) return;
  definition.erase(key);
  if (needs_key) definition[key] = is_about_webhook;
  api.records.write(kCameraRecords + *camera, dump(definition), /*is_urgent=*/true,
                    [&io = api.io](const Status& status) {
                      if (status) io.sync([](const Status&) {});
                    });
}

std::string cameras_text(const Api& api) {
  std::vector<reply::CameraSummary> list;
  const auto& health = api.state.gateways.health().cameras;
  for (const std::string& name : api.records.cameras()) {
    const auto found = health.find(name);
    list.push_back({name, text_in(definition_of(api.records, name), "model"),
                    found == health.end() ? protocol::CameraState::starting : found->second.state});
  }
  return list_text(list);
}

bool is_without_camera(const ClientRecords& records, const JobSummary& job) {
  if (job.source.empty()) return false;
  const auto camera = parsed_camera(records.latest(kCameraRecords + job.source));
  if (!camera || camera->model != job.model.text) return !job.is_discoverable;
  return !camera->is_enabled ||
         (!job.is_discoverable && !job.id.text.starts_with(view_mark(*camera)));
}

bool has_masks(const ClientRecords& records, const std::string& camera) {
  return definition_of(records, camera).contains("masks");
}

bool is_of_mqtt_camera(const ClientRecords& records, const JobSummary& job) {
  if (!job.is_discoverable || !records.all().contains(kCameraRecords + job.source)) return false;
  const nlohmann::json camera = definition_of(records, job.source);
  return text_in(camera, "url") == video::kMqttAddress &&
         text_in(camera, "model") == job.model.text && !camera.contains("enabled");
}

}  // namespace hyps::hub
