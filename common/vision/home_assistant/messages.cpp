#include "common/vision/home_assistant/messages.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "common/base/digest.hpp"
#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/codec.hpp"
#include "common/vision/types/groups.hpp"

namespace hyps::home_assistant {
namespace {

using Json = nlohmann::json;

// Names of models and sources may have dots, which are not allowed in an ID.
std::string id_of(const Device& device) { return "hyps_" + digest_of(device.key).hex(); }

// `counts` is the state's object that holds the label's count.
void add_counters(const std::string& name, const std::string& label, const std::string& counts,
                  Json& all) {
  const std::string count = counts + "[" + dump(label) + "]";
  all[digest_of("count " + count).hex()] = {{"platform", "sensor"},
                                            {"name", name + " count"},
                                            {"state_class", "measurement"},
                                            {"value_template", "{{ " + count + " }}"}};
  all[digest_of("occupancy " + count).hex()] = {
      {"platform", "binary_sensor"},
      {"name", name + " occupancy"},
      {"device_class", "occupancy"},
      {"value_template", "{{ 'ON' if " + count + " > 0 else 'OFF' }}"}};
}

// The switch and the events stay available while the camera is off.
Json availability_of(const Settings& settings, const Device* device) {
  Json topics{{{"topic", settings.hub_status_topic}}};
  if (device != nullptr) topics.push_back({{"topic", topic_of(settings, *device, "availability")}});
  topics.push_back({{"topic", bridge_topic(settings)},
                    {"payload_available", "1"},
                    {"payload_not_available", "0"}});
  return topics;
}

void add_camera_controls(const Settings& settings, const Device& device, Json& all) {
  all["event"] = {{"platform", "event"},
                  {"name", "events"},
                  {"event_types", {"enter", "leave", "cross", "update"}},
                  {"state_topic", topic_of(settings, device, "event")},
                  {"availability", availability_of(settings, nullptr)}};
  all["switch"] = {{"platform", "switch"},
                   {"name", "enabled"},
                   {"command_topic", topic_of(settings, device, "switch")},
                   {"state_topic", topic_of(settings, device, "enabled")},
                   {"qos", 1},
                   {"availability", availability_of(settings, nullptr)}};
  if (!device.is_muted) return;
  all["notify"] = all["switch"];
  all["notify"].update({{"name", "notifications"},
                        {"state_topic", topic_of(settings, device, "notify")},
                        {"payload_on", "UNMUTE"},
                        {"payload_off", "MUTE"}});
}

Json components_of(const Settings& settings, const Device& device) {
  Json all;
  all["answer"] = {{"platform", "sensor"},
                   {"name", "answer"},
                   {"value_template", "{{ value_json.answer[:255] }}"},
                   {"json_attributes_topic", topic_of(settings, device, "state")}};
  for (const std::string& label : names_in(settings.labels)) {
    all[digest_of(label).hex()] = {
        {"platform", "binary_sensor"},
        {"name", label},
        {"value_template",
         "{{ 'ON' if " + dump(label) +
             " | lower in value_json.labels | map('lower') | list else 'OFF' }}"}};
    if (!device.counted_zones) continue;
    add_counters(label, label, "value_json.counts", all);
    for (const std::string& zone : *device.counted_zones) {
      add_counters(fmt::format("{} {}", zone, label), label, "value_json.zones[" + dump(zone) + "]",
                   all);
    }
  }
  for (const std::string& line : device.lines) {
    all[digest_of("line " + line).hex()] = {
        {"platform", "sensor"},
        {"name", line + " crossings"},
        // After a gateway's crash, it can step back, which total_increasing would take for a reset.
        {"state_class", "total"},
        {"value_template", "{{ value_json.crossings[" + dump(line) + "] }}"}};
  }
  for (Json& sensor : all) {
    if (settings.expire_s > 0) sensor["expire_after"] = settings.expire_s;
  }
  const auto add_image = [&](const char* what, const char* name) {
    all[what] = {{"platform", "image"},
                 {"name", name},
                 {"image_topic", topic_of(settings, device, what)},
                 {"content_type", "image/jpeg"}};
  };
  if (settings.show_pictures) add_image("picture", "picture");
  if (settings.show_pictures && device.counted_zones) add_image("event_picture", "latest event");
  if (device.counted_zones) add_camera_controls(settings, device, all);
  return all;
}

std::string discovery_with(const Settings& settings, const Device& device, const Json& availability,
                           Json components) {
  for (const auto& one : components.items())
    one.value()["unique_id"] = id_of(device) + "_" + one.key();
  return dump({{"device",
                {{"identifiers", id_of(device)},
                 {"name", device.name},
                 {"manufacturer", "hyps"},
                 {"model", device.model}}},
               {"origin", {{"name", "hyps"}, {"sw_version", HYPS_VERSION}}},
               {"availability", availability},
               {"availability_mode", "all"},
               {"state_topic", topic_of(settings, device, "state")},
               {"components", components}});
}

}  // namespace

void to_json(Json& json, const Settings& settings) {
  json = {{"prefix", settings.prefix},
          {"labels", settings.labels},
          {"hub_status_topic", settings.hub_status_topic},
          {"off_s", settings.off_s},
          {"expire_s", settings.expire_s},
          {"show_pictures", settings.show_pictures}};
}

void from_json(const Json& json, Settings& settings) {
  settings = {json.at("prefix"), json.at("labels"),   json.at("hub_status_topic"),
              json.at("off_s"),  json.at("expire_s"), json.at("show_pictures")};
}

std::string camera_key(const std::string& camera) { return "@camera/" + camera; }

Device source_device(const std::string& model, const std::string& source) {
  return {model + "/" + source, model + (source.empty() ? "" : " " + source), model};
}

std::string filter_of(const Settings& settings, const char* what) {
  return settings.prefix + "/device/+/" + what;
}

std::string topic_of(const Settings& settings, const Device& device, const char* what) {
  return fmt::format("{}/device/{}/{}", settings.prefix, id_of(device), what);
}

std::set<std::string> birth_topics(const Settings& settings) {
  return {kDefaultBirthTopic, settings.prefix + "/status"};
}

std::string bridge_topic(const Settings& settings) {
  return settings.prefix + "/device/hyps/connected";
}

std::string discovery_of(const Settings& settings, const Device& device) {
  return discovery_with(settings, device, availability_of(settings, &device),
                        components_of(settings, device));
}

Device cluster_device() { return {"@cluster", "hyps", "cluster"}; }

std::string discovery_of(const Settings& settings, const Health& health) {
  const Device device = cluster_device();
  const auto problem = [](const std::string& name, const std::string& value) {
    return Json{{"platform", "binary_sensor"},
                {"name", name},
                {"device_class", "problem"},
                {"value_template", "{{ 'ON' if " + value + " else 'OFF' }}"}};
  };
  Json all{{"cluster", problem("cluster", "value_json.faults")}};
  all["cluster"]["json_attributes_topic"] = topic_of(settings, device, "state");
  for (const auto& [name, fault] : health.workers) {
    all[digest_of(name).hex()] =
        problem("worker " + name, "value_json.workers.get(" + dump(name) + ")");
  }
  return discovery_with(settings, device, availability_of(settings, nullptr), std::move(all));
}

std::string state_of(const Health& health) {
  return dump({{"faults", health.faults}, {"workers", health.workers}});
}

Json state_of(const ImageResult& result) {
  constexpr int kDepth = 4;  // Home Assistant records at most 16 kB of attributes.
  const ImageResult best = brief(result, kDepth);
  if (best.is(ImageResult::Kind::tensors)) return nullptr;
  Json state = parse_json(to_json_text(best));
  state.erase("text");
  std::set<std::string> labels;
  for (const Detection& found : (best.is(ImageResult::Kind::boxes) ? result : best).detections) {
    labels.merge(names_in(found.name()));
  }
  const std::string answer = best.detections.empty() ? best.text : best.detections[0].name();
  if (!best.detections.empty()) {
    state["score"] = best.detections[0].score;
    if (const auto& probability = best.detections[0].probability)
      state["probability"] = *probability;
  }
  state["answer"] = answer.empty() ? "nothing" : answer;
  state["labels"] = labels;
  state["job"] = result.job ? Json(*result.job) : Json();
  return state;
}

std::string event_message(const CameraEvent& event) {
  Json message{{"event_type", name_of(event.kind)},
               {"id", event.id},
               {"camera", event.camera},
               {"track", event.track},
               {"label", event.label},
               {"score", event.sighting.score}};
  if (const Group group = group_of(event.label); group != Group::none)
    message["group"] = name_of(group);
  if (event.zone) message["zone"] = *event.zone;
  if (!event.line.empty()) message.update({{"line", event.line}, {"direction", event.direction}});
  for (const auto& [model, result] : event.then) message["then"][model] = summary_of(result);
  if (event.recheck) message["recheck"] = name_of(event.recheck->verdict);
  return dump(message);
}

std::vector<std::string> missing_labels(const std::string& watched,
                                        const std::vector<std::string>& labels) {
  std::set<std::string> known;
  for (const std::string& label : labels) known.merge(names_for(label));
  std::vector<std::string> missing;
  for (const std::string& name : names_in(watched)) {
    const bool is_number = name.find_first_not_of("0123456789") == std::string::npos;
    if (labels.empty() ? !is_number : !known.contains(lower_case(name))) missing.push_back(name);
  }
  return missing;
}

}  // namespace hyps::home_assistant
