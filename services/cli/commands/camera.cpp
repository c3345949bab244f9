// hyps camera: adds, changes, lists and removes cameras.
#include "services/cli/commands/camera.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <iostream>
#include <limits>

#include "common/base/printable.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/cli/cluster/choose_gateway.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/commands/region_options.hpp"
#include "services/cli/output/table.hpp"
#include "services/cli/setup/camera_settings.hpp"
#include "services/gateway/catalog.hpp"
#include "services/gateway/records.hpp"

namespace hyps::cli {
namespace {

using Cameras = std::map<std::string, gateway::Camera>;
using CameraStates = std::map<std::string, nlohmann::json>;

constexpr int kNoSize = std::numeric_limits<int>::min();

struct CameraOptions {
  gateway::Camera camera;
  RegionOptions regions;
  std::vector<std::string> thresholds;
  std::string motion;  // "on", "off", or empty for the default.
  int size = kNoSize;
  bool no_wait = false;
  std::map<std::string, std::vector<std::string>> settings;  // The values for `set`, by key.
};

Result<std::unique_ptr<Client>> watch_cameras(const Cli& cli) {
  return connect_client(cli, Milliseconds(5000), {gateway::camera_topic("+", "state")});
}

// Copies the keys that a gateway measures, if they have the right type.
void merge_state(const nlohmann::json& reported, nlohmann::json& state) {
  for (const char* key :
       {"state", "problem", "runs_on", "warnings", "measured_fps", "age_ms", "asked_fps",
        "computed_fps", "reused_fps", "decoding", "advice", "rechecks"}) {
    const auto value = reported.find(key);
    if (value == reported.end()) continue;
    if (!state.contains(key) || value->type() == state[key].type()) state[key] = *value;
  }
  if (state["motion"] == true && !reported.contains("motion")) {
    state["warnings"].push_back(
        "--motion has no effect, because the camera's gateway is older than 0.4.0; upgrade it");
  }
  if (state.contains("only") != reported.contains("only") ||
      state.contains("masks") != reported.contains("masks")) {
    state["warnings"].push_back(
        "--only and --mask have no effect, because the camera's gateway is older than 0.5.0; "
        "upgrade it");
  }
  for (const char* key : {"recheck", "webhook", "enabled"}) {
    if (!state.contains(key) || reported.contains(key)) continue;
    state["warnings"].push_back(fmt::format(
        "--{} has no effect, because the camera's gateway is older than 0.5.0; upgrade it", key));
  }
  if (!reported.contains("confirm")) {
    state["warnings"].push_back(
        "there are no tracks or events, because the camera's gateway is older than 0.4.0; upgrade "
        "it");
  }
}

// Gateways report every second. If only the cameras' names are known, the reports supply the rest.
CameraStates listen_to(Client& client, const Cameras& cameras, bool has_only_names = false) {
  CameraStates states;
  std::map<std::string, std::string> silent;  // Names by topic.
  for (const auto& [name, camera] : cameras) {
    states[name] = gateway::public_json(camera);
    states[name].update({{"state", "unknown"},
                         {"problem",
                          "no gateway reports this camera; start one with `sudo hyps init` or "
                          "`sudo hyps join --safe`, or start its container"},
                         {"runs_on", ""},
                         {"warnings", nlohmann::json::array()},
                         {"motion", camera.motion},
                         {"confirm", camera.confirm},
                         {"measured_fps", 0.0}});
    silent[gateway::camera_topic(name, "state")] = name;
  }
  const Milliseconds deadline = runtime::now().steady + Milliseconds(5000);
  while (!silent.empty() && runtime::now().steady < deadline) {
    const auto message = client.next_message(Milliseconds(200));
    if (!message || !silent.contains(message->topic)) continue;
    nlohmann::json& state = states[silent[message->topic]];
    const auto reported = parse_json_or_discard(message->payload.text());
    if (!reported.contains("revision")) continue;
    if (has_only_names) {
      for (const auto& [key, value] : reported.items()) {
        if (!state.contains(key) || value.type() == state[key].type()) state[key] = value;
      }
    }
    if (reported["revision"] != state["revision"]) continue;
    merge_state(reported, state);
    silent.erase(message->topic);
  }
  return states;
}

Result<Cameras> named_cameras(Client& client) {
  HYPS_TRY(const auto reply, client.query("cameras"));
  Cameras cameras;
  for (const auto& listed : reply.value("cameras", nlohmann::json::array())) {
    gateway::Camera& camera = cameras[gateway::text_in(listed, "name")];
    camera.name = gateway::text_in(listed, "name");
    camera.model = gateway::text_in(listed, "model");
  }
  return cameras;
}

void print_camera_states(const Cli& cli, const CameraStates& states) {
  Table table({"CAMERA", "NAME", "MODEL", "GATEWAY", "STATE", "FPS", "ADDRESS", "COMPUTED"});
  auto all = nlohmann::json::array();
  std::string notes;
  for (const auto& [name, state] : states) {
    all.push_back(state);
    const auto computed = state.value("computed_fps", nlohmann::json());
    table.add({name, state["display_name"], state["model"], state["runs_on"], state["state"],
               fmt::format("{:.1f}", state["measured_fps"].get<double>()), state["url"],
               computed.is_number() ? fmt::format("{:.1f}", computed.get<double>()) : "-"});
    auto lines = state["warnings"];
    lines.push_back(state["problem"]);
    lines.push_back(state.value("advice", nlohmann::json()));
    const std::string why = gateway::text_in(state.value("rechecks", nlohmann::json()), "problem");
    if (!why.empty()) lines.push_back("events are not rechecked: " + why);
    for (const auto& line : lines) {
      const std::string text = line.is_string() ? line.get<std::string>() : "";
      if (!text.empty()) notes += fmt::format("{}: {}\n", name, printable(text));
    }
  }
  fmt::print("{}", cli.json() ? all.dump(2) + "\n" : table.text() + notes);
}

std::string or_standard_input(std::string text) {
  if (text == "-") std::getline(std::cin, text);
  return text;
}

Result<gateway::Camera> find_camera(Client& client, const std::string& name) {
  HYPS_TRY(const auto records, gateway::fetch_records(client));
  const auto found = records.cameras.find(name);
  if (found != records.cameras.end()) return found->second;
  return Error{ErrorKind::not_found, "no camera is called '" + name + "'"};
}

Status store_camera(Client& client, gateway::Camera& camera) {
  camera.revision = random_name();
  HYPS_CHECK(check(camera));
  HYPS_CHECK(
      client.request(protocol::PutRecord{0, gateway::kCameraRecords + camera.name, dump(camera)}));
  return {};
}

// Names the settings that were not the defaults before, and are now.
void print_dropped(const gateway::Camera& before, const gateway::Camera& after) {
  SettingTexts usual = texts_of(new_camera(after.name));
  SettingTexts now = texts_of(after);
  std::vector<std::string> keys = differences(texts_of(before), now);
  usual.erase("motion");
  std::erase_if(keys, [&](const std::string& key) { return now[key] != usual[key]; });
  if (keys.empty()) return;
  fmt::print(stderr, "This dropped {}; `hyps camera set` changes only what you name\n",
             printable(fmt::format("{}", fmt::join(keys, ", "))));
}

Result<int> await_first_result(const Cli& cli, Client& client, const gateway::Camera& camera) {
  CameraStates states;
  do {
    states = listen_to(client, {{camera.name, camera}});
  } while (states[camera.name]["state"] == "starting");
  print_camera_states(cli, states);
  return states[camera.name]["state"] == (camera.is_enabled ? "online" : "off") ? kOk : kBadResult;
}

Result<gateway::Camera> camera_of(const CameraOptions& options) {
  gateway::Camera camera = options.camera;
  HYPS_CHECK(set_setting(camera, "address", or_standard_input(std::exchange(camera.url, ""))));
  camera.has_fixed_size = options.size != kNoSize;
  if (camera.has_fixed_size) camera.max_side = options.size;
  if (camera.display_name.empty()) camera.display_name = camera.name;
  HYPS_CHECK(options.regions.read(camera));
  for (const std::string& one : options.thresholds) HYPS_CHECK(add_threshold(camera, one));
  HYPS_CHECK(check(camera));
  return camera;
}

Result<int> create_camera(const Cli& cli, const CameraOptions& options) {
  HYPS_TRY(gateway::Camera camera, camera_of(options));
  HYPS_TRY(const auto client, watch_cameras(cli));
  // This also fails with an earlier hub, which would not reply to PutRecord.
  HYPS_TRY(const auto records, gateway::fetch_records(*client));
  HYPS_TRY(camera.model, choose_model(*client, camera.model));
  HYPS_CHECK(check_models(*client, camera.model, camera));
  camera.motion = options.motion == "on";
  if (options.motion.empty()) {
    HYPS_TRY(camera.motion, gateway::is_detector(*client, camera.model));
  }
  HYPS_CHECK(choose_gateway(cli, camera));
  HYPS_CHECK(store_camera(*client, camera));
  fmt::print(stderr, "{} is added; its results appear on {}\n", camera.name,
             gateway::camera_topic(camera.name, "result"));
  if (records.cameras.contains(camera.name)) print_dropped(records.cameras.at(camera.name), camera);
  return options.no_wait ? kOk : await_first_result(cli, *client, camera);
}

Result<int> set_camera(const Cli& cli, const CameraOptions& options) {
  HYPS_TRY(const auto client, watch_cameras(cli));
  HYPS_TRY(const gateway::Camera before, find_camera(*client, options.camera.name));
  gateway::Camera camera = before;
  for (const CameraSetting& setting : camera_settings()) {
    for (const std::string& text : options.settings.at(setting.key)) {
      const Status status = set_setting(camera, setting.key, or_standard_input(text));
      if (!status)
        return status.error().message.starts_with("--") ? status.error()
                                                        : status.error().about(setting.option);
    }
  }
  HYPS_CHECK(check(camera));
  const auto changed = differences(texts_of(before), texts_of(camera));
  if (changed.empty()) {
    fmt::print(stderr, "{} is unchanged{}\n", camera.name,
               camera == before
                   ? ""
                   : "; --sensitivity needs --motion on, and --recheck-timeout needs --recheck");
    return kOk;
  }
  if (camera.model != before.model) HYPS_CHECK(client->check_model(camera.model));
  if (camera.model != before.model || camera.only != before.only ||
      camera.recheck != before.recheck) {
    HYPS_CHECK(check_models(*client, camera.model, camera));
  }
  if (camera.url != before.url || camera.gateway != before.gateway)
    HYPS_CHECK(choose_gateway(cli, camera));
  HYPS_CHECK(store_camera(*client, camera));
  fmt::print(stderr, "{} is changed: {}\n", camera.name,
             printable(fmt::format("{}", fmt::join(changed, ", "))));
  return options.no_wait ? kOk : await_first_result(cli, *client, camera);
}

Result<int> edit_camera(const Cli& cli, const CameraOptions& options) {
  const std::string& name = options.camera.name;
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const gateway::Camera before, find_camera(*client, name));
  gateway::Camera camera = before;
  HYPS_CHECK(options.regions.read(camera));
  HYPS_CHECK(store_camera(*client, camera));
  print_dropped(before, camera);
  const auto counted = [](std::size_t count, const char* noun) {
    return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
  };
  fmt::print("{} has {} and {}{}\n", name, counted(camera.zones.size(), "zone"),
             counted(camera.lines.size(), "line"),
             camera.masks.empty() ? "" : ", and " + counted(camera.masks.size(), "mask"));
  return kOk;
}

Result<int> remove_camera(const Cli& cli, const std::string& name) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto records, gateway::fetch_records(*client));
  const std::string key = gateway::kCameraRecords + name;
  if (!records.cameras.contains(name) && std::ranges::count(records.unreadable, key) == 0) {
    return Error{ErrorKind::not_found, "no camera is called '" + name + "'"};
  }
  HYPS_CHECK(client->request(protocol::PutRecord{0, key, {}}));
  fmt::print("{} is removed\n", name);
  return kOk;
}

}  // namespace

Result<int> list_cameras(const Cli& cli) {
  HYPS_TRY(const auto client, watch_cameras(cli));
  const auto records = gateway::fetch_records(*client);
  if (!records && !is_refusal(records.error())) return records.error();
  // A guest may not read the definitions, because their addresses hold passwords.
  const auto cameras = records ? records->cameras : named_cameras(*client);
  // A hub that does not know this query is too old, which the first error says.
  if (!cameras)
    return cameras.error().kind == ErrorKind::invalid ? records.error() : cameras.error();
  print_camera_states(cli, listen_to(*client, *cameras, !records));
  return kOk;
}

void add_camera(Cli& cli) {
  auto options = std::make_shared<CameraOptions>();
  gateway::Camera& camera = options->camera;
  const Arguments verb = cli.add_verb("camera", "Manage the cameras that the cluster reads", true);
  verb.require_verb();
  verb.global_options();

  const Arguments adding =
      verb.verb("add", "Add or replace a camera, and wait for its first result");
  adding.option("name", &camera.name, "Name in topics and results").required();
  adding
      .option("address", &camera.url,
              "RTSP, MJPEG, snapshot, TCP or UDP URL, V4L2 device or video file; - reads it from "
              "standard input")
      .required();
  adding.option("--model", &camera.model, "Model to use; required if several are deployed");
  adding.option("--fps", &camera.fps, "Maximum frames per second").show_default();
  adding.option("--on", &camera.gateway, "Gateway that decodes the video [any that has ffmpeg]");
  adding.option("--display-name", &camera.display_name,
                "Name on the dashboard and in Home Assistant");
  adding.option("--rotate", &camera.rotation, "Clockwise rotation: 0, 90, 180 or 270");
  adding.option("--size", &options->size,
                "Scale frames down to at most this many pixels per side [1280; up to 4096 for a "
                "model with --windows or --then]");
  options->regions.declare_filters(adding);
  adding
      .option("--recheck-timeout", &camera.recheck_timeout_s,
              "Seconds after which an event is published without its recheck")
      .show_default();
  options->regions.declare(adding);
  camera.confirm = tracking::kDefaultConfirm;
  adding
      .option("--confirm", &camera.confirm,
              "Frames that must show an object before it causes an event or turns a sensor on")
      .show_default();
  adding
      .option("--threshold", &options->thresholds,
              "Minimum score of a label: person=0.6 (repeatable)")
      .one_at_a_time();
  adding
      .option("--motion", &options->motion,
              "Reuse the latest result while the scene is unchanged [on for a detector]")
      .one_of({"on", "off"});
  adding
      .option("--sensitivity", &camera.sensitivity,
              "Of --motion, from 0 to 1. Raise it for small or distant objects")
      .show_default();
  adding.option("--webhook", &camera.webhook, "URL that gets each event but leave, with its image");
  adding.flag("--no-wait", &options->no_wait, "Return as soon as the hub has stored the camera");
  cli.when_given(adding, [&cli, options] { return create_camera(cli, *options); });

  const Arguments setting = verb.verb("set", "Change only the named settings of a camera");
  setting.option("name", &camera.name, "Name of the camera").required();
  for (const CameraSetting& one : camera_settings()) {
    setting.option(one.option, &options->settings[one.key], one.summary).one_at_a_time();
  }
  setting.flag("--no-wait", &options->no_wait, "Return as soon as the hub has stored the change");
  cli.when_given(setting, [&cli, options] { return set_camera(cli, *options); });

  const Arguments editing = verb.verb(
      "edit", "Replace all zones, lines and masks of a camera, and keep its other settings");
  editing.option("name", &camera.name, "Name of the camera").required();
  options->regions.declare(editing);
  cli.when_given(editing, [&cli, options] { return edit_camera(cli, *options); });

  cli.when_given(verb.verb("list", "Show the cameras and their problems"),
                 [&cli] { return list_cameras(cli); });
  const Arguments removing = verb.verb("remove", "Remove a camera");
  removing.option("name", &camera.name, "Name of the camera").required();
  cli.when_given(removing, [&cli, options] { return remove_camera(cli, options->camera.name); });
}

}  // namespace hyps::cli
