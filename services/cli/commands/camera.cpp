// hyps camera: adds, edits, lists and removes cameras.
#include "services/cli/commands/camera.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <iostream>
#include <limits>

#include "common/base/printable.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/video/address.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/commands/region_options.hpp"
#include "services/cli/output/table.hpp"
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
  if (state.contains("recheck") && !reported.contains("recheck")) {
    state["warnings"].push_back(
        "--recheck has no effect, because the camera's gateway is older than 0.5.0; upgrade it");
  }
  if (!reported.contains("confirm")) {
    state["warnings"].push_back(
        "there are no tracks or events, because the camera's gateway is older than 0.4.0; upgrade "
        "it");
  }
}

// Gateways report every second.
CameraStates listen_to(Client& client, const Cameras& cameras) {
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
    if (!reported.contains("revision") || reported["revision"] != state["revision"]) continue;
    merge_state(reported, state);
    silent.erase(message->topic);
  }
  return states;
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

Result<gateway::Camera> camera_of(const CameraOptions& options) {
  gateway::Camera camera = options.camera;
  if (camera.url == "-") std::getline(std::cin, camera.url);
  std::error_code ignored;
  if (std::filesystem::exists(camera.url, ignored)) {
    camera.url = std::filesystem::absolute(camera.url);
  } else if (!camera.url.empty() && !camera.url.starts_with('/') &&
             camera.url.find_first_of(":@?") == std::string::npos) {  // It holds no password.
    return invalid("there is no file '" + printable(camera.url) +
                   "'; use an absolute path for a file on another machine, or a URL such as "
                   "rtsp://CAMERA/stream");
  }
  HYPS_CHECK(video::check_password(camera.url));
  HYPS_TRY(const video::Kind kind, video::kind_of(camera.url));
  camera.asks_for_mjpeg = kind == video::Kind::device;
  camera.has_fixed_size = options.size != kNoSize;
  if (camera.has_fixed_size) camera.max_side = options.size;
  if (camera.display_name.empty()) camera.display_name = camera.name;
  HYPS_CHECK(options.regions.read(camera));
  for (const std::string& one : options.thresholds) HYPS_CHECK(add_threshold(camera, one));
  camera.revision = random_name();
  HYPS_CHECK(check(camera));
  return camera;
}

// Pins a source that exists on one machine only, and checks that the gateways know its kind.
Status choose_gateway(const Cli& cli, gateway::Camera& camera) {
  const bool needs_pin = video::is_local(camera.url) && camera.gateway.empty();
  const bool is_socket = *video::kind_of(camera.url) == video::Kind::socket;
  if (!needs_pin && !is_socket) return {};
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000), {"hyps/gateway/+/beat"}));
  std::set<std::string> ids;
  const Milliseconds start = runtime::now().steady;
  while (runtime::now().steady - start < Milliseconds(ids.empty() ? 5000 : 2500)) {
    const auto message = client->next_message(Milliseconds(100));
    const auto beat = parse_json_or_discard(message ? message->payload.text() : "");
    if (!beat.contains("id") || !beat["id"].is_string()) continue;
    const std::string id = beat["id"];
    ids.insert(id);
    // It would ignore the camera, and disagree with the others about who reads which.
    if (is_socket && !beat.contains("cameras")) {
      return invalid("tcp:// and udp:// need 0.4.0 on every gateway; upgrade " + printable(id));
    }
  }
  if (!needs_pin) return {};
  if (ids.size() != 1) {
    return invalid(fmt::format(
        "use --on to name the gateway that has this file, device or port; online are [{}]",
        fmt::join(ids, ", ")));
  }
  camera.gateway = *ids.begin();
  return {};
}

Result<int> create_camera(const Cli& cli, const CameraOptions& options) {
  HYPS_TRY(gateway::Camera camera, camera_of(options));
  HYPS_TRY(const auto client, watch_cameras(cli));
  HYPS_CHECK(gateway::fetch_records(*client));  // An earlier hub would not reply to PutRecord.
  HYPS_TRY(camera.model, choose_model(*client, camera.model));
  HYPS_CHECK(check_models(*client, camera.model, camera));
  camera.motion = options.motion == "on";
  if (options.motion.empty()) {
    HYPS_TRY(camera.motion, gateway::is_detector(*client, camera.model));
  }
  HYPS_CHECK(choose_gateway(cli, camera));
  HYPS_CHECK(check(camera));
  HYPS_CHECK(
      client->request(protocol::PutRecord{0, gateway::kCameraRecords + camera.name, dump(camera)}));
  fmt::print(stderr, "{} is added; its results appear on {}\n", camera.name,
             gateway::camera_topic(camera.name, "result"));
  if (options.no_wait) return kOk;
  CameraStates states;
  do {
    states = listen_to(*client, {{camera.name, camera}});
  } while (states[camera.name]["state"] == "starting");
  print_camera_states(cli, states);
  return states[camera.name]["state"] == "online" ? kOk : kBadResult;
}

Result<int> edit_camera(const Cli& cli, const CameraOptions& options) {
  const std::string& name = options.camera.name;
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(auto records, gateway::fetch_records(*client));
  const auto found = records.cameras.find(name);
  if (found == records.cameras.end()) {
    return Error{ErrorKind::not_found, "no camera is called '" + name + "'"};
  }
  gateway::Camera& camera = found->second;
  HYPS_CHECK(options.regions.read(camera));
  camera.revision = random_name();
  HYPS_CHECK(check(camera));
  HYPS_CHECK(client->request(protocol::PutRecord{0, gateway::kCameraRecords + name, dump(camera)}));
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
  HYPS_TRY(const auto records, gateway::fetch_records(*client));
  print_camera_states(cli, listen_to(*client, records.cameras));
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
  adding.flag("--no-wait", &options->no_wait, "Return as soon as the hub has stored the camera");
  cli.when_given(adding, [&cli, options] { return create_camera(cli, *options); });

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
