// hyps camera: adds, changes, lists and removes cameras.
#include "services/cli/commands/camera.hpp"

#include <fmt/format.h>

#include <iostream>

#include "common/base/printable.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/webhook/curl.hpp"
#include "services/cli/commands/options.hpp"
#include "services/cli/models/pictures.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

struct CameraOptions {
  std::string name;
  SettingTexts texts;
  bool no_wait = false;
  bool resets = false;
  bool forgets = false;
  bool with_counts = false;
  std::size_t visit = 0;
};

// What the table shows of a camera's definition, and its revision.
struct Definition : reply::Base {
  std::string name{}, display_name{}, model{}, url{}, revision{};
  HYPS_KEYS(name, display_name, model, url, revision)
};

struct ListedCamera {
  Json definition;  // It has no secrets.
  reply::CameraState state{.state = "unknown",
                           .problem =
                               "no gateway reports this camera; start one with `sudo hyps init` or "
                               "`sudo hyps join --safe`, or start its container"};
};
using ListedCameras = std::map<std::string, ListedCamera>;

Result<std::unique_ptr<Client>> watch_cameras(const Cli& cli) {
  return connect_client(cli, Milliseconds(5000), {camera_topic("+", "state")});
}

// Gateways report every second. If only a camera's name is known, its report supplies the rest.
ListedCameras listen_to(Client& client, std::map<std::string, Camera> silent) {
  ListedCameras listed;
  for (const auto& [name, camera] : silent) listed[name].definition = public_json(camera);
  const Milliseconds deadline = runtime::now().steady + Milliseconds(5000);
  while (!silent.empty() && runtime::now().steady < deadline) {
    const auto message = client.next_message(Milliseconds(200));
    const Json reported = parse_json_or_discard(message ? message->payload.text() : "");
    const auto state = reply::read<reply::CameraState>(reported);
    const auto definition = reply::read<Definition>(reported);
    if (!state || !definition || !silent.contains(definition->name)) continue;
    const std::string& name = definition->name;
    const bool has_only_name = silent[name].url.empty();
    if (!has_only_name && definition->revision != silent[name].revision) continue;
    if (has_only_name) listed[name].definition.update(reported);
    listed[name].state = *state;
    silent.erase(name);
  }
  return listed;
}

void print_cameras(const Cli& cli, const ListedCameras& cameras) {
  Table table({"CAMERA", "NAME", "MODEL", "GATEWAY", "STATE", "FPS", "ADDRESS", "COMPUTED"});
  Json all = Json::array();
  std::string notes;
  for (const auto& [name, camera] : cameras) {
    const auto& [definition, state] = camera;
    all.emplace_back(definition).update(Json(state));
    const Definition shown = definition;
    table.add({name, shown.display_name, shown.model, state.runs_on, state.state,
               fmt::format("{:.1f}", state.measured_fps), shown.url,
               state.computed_fps ? fmt::format("{:.1f}", *state.computed_fps) : "-"});
    const std::string why = state.rechecks ? state.rechecks->problem.value_or("") : "";
    Texts lines = state.warnings;
    lines.insert(lines.end(), {state.problem, state.advice});
    if (!why.empty()) lines.push_back("events are not rechecked: " + why);
    for (const std::string& line : lines) {
      if (!line.empty()) notes += fmt::format("{}: {}\n", name, printable(line));
    }
  }
  fmt::print("{}", cli.json() ? indented(all) + "\n" : table.text() + notes);
}

Result<int> await_first_result(const Cli& cli, const CameraAdmin& admin, const std::string& name) {
  HYPS_TRY(Camera camera, admin.find(name));
  while (true) {
    const ListedCameras listed = listen_to(admin.client, {{name, camera}});
    const std::string& state = listed.at(name).state.state;
    if (state == "starting") continue;
    // Somebody else may have changed it meanwhile.
    const auto latest = state == "unknown" ? admin.find(name) : camera;
    if (latest && std::exchange(camera, *latest).revision != latest->revision) continue;
    print_cameras(cli, listed);
    return state == (camera.is_enabled ? "online" : "off") ? kOk : kBadResult;
  }
}

// Finds the errors that need no cluster. It skips what may refer to the shapes of an existing
// camera.
Status check_alone(const std::string& name, SettingTexts texts) {
  Camera camera = new_camera(name);
  for (const Setting& row : settings_of(camera)) {
    if (row.holds<tracking::ShapeTexts>() || row.key == "webhook_zones") texts.erase(row.key);
    if (row.is_collection() && texts.contains(row.key))
      std::erase_if(texts[row.key], [](const std::string& text) { return text.ends_with('='); });
  }
  HYPS_CHECK(fill(camera, texts));
  return check(camera);
}

Result<int> add_or_set(const Cli& cli, CameraOptions options, bool is_new) {
  Camera camera;
  for (const Setting& row : settings_of(camera)) {
    if (!options.texts.contains(row.key) || !row.is(Setting::kSecret)) continue;
    for (std::string& text : options.texts[row.key]) {
      if (text == "-") std::getline(std::cin, text);
    }
  }
  if (is_new) HYPS_CHECK(check_alone(options.name, options.texts));
  HYPS_TRY(const auto client, watch_cameras(cli));
  const CameraAdmin admin = camera_admin(cli, *client);
  HYPS_TRY(const auto report, is_new ? admin.add(options.name, options.texts, options.resets)
                                     : admin.set(options.name, options.texts));
  fmt::print(stderr, "{}\n{}", report.summary, report.notes);
  return options.no_wait || !report.is_changed ? kOk : await_first_result(cli, admin, options.name);
}

Result<int> edit_or_remove(const Cli& cli, const CameraOptions& options, bool removes) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  const CameraAdmin admin = camera_admin(cli, *client);
  HYPS_TRY(const auto report, removes ? admin.remove(options.name, options.forgets)
                                      : admin.edit(options.name, options.texts));
  fmt::print(stderr, "{}", report.notes);
  fmt::print("{}\n", report.summary);
  return kOk;
}

Result<int> forget_visits(const Cli& cli, const CameraOptions& options) {
  if (options.with_counts && options.visit != 0) return invalid("use either --visit or --counts");
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  const CameraAdmin admin = camera_admin(cli, *client);
  const std::string visit = options.visit == 0 ? "" : std::to_string(options.visit);
  HYPS_TRY(const auto report, options.with_counts ? admin.forget_with_counts(options.name)
                                                  : admin.forget(options.name, visit));
  fmt::print("{}\n", report.summary);
  return kOk;
}

Result<int> test_webhook(const Cli& cli, const CameraOptions& options) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const Camera camera, camera_admin(cli, *client).find(options.name));
  if (camera.webhook.empty())
    return invalid(camera.name + " has no webhook; set one with --webhook");
  webhook::Message message{camera.display_name, "this is a test", "test",
                           dump({{"event", "test"}, {"camera", camera.name}})};
  if (camera.notifications.picture != "none")
    message.jpeg = webhook::small_picture({.label = "test", .jpeg = noise_pictures(1)[0]});
  const webhook::Post post = post_of(message, camera.notifications.format, camera.webhook);
  const Status sent = webhook::send(post);
  if (!sent && (!post.without_picture || sent.error().kind != ErrorKind::invalid))
    return sent.error();
  if (!sent) HYPS_CHECK(webhook::send(*post.without_picture));
  fmt::print("The server accepted the message{}\n",
             sent ? "" : ", but not its picture: " + sent.error().message);
  if (camera.notifications.is_muted) fmt::print("The camera is muted, so its events send none\n");
  return kOk;
}

}  // namespace

Result<int> list_cameras(const Cli& cli) {
  HYPS_TRY(const auto client, watch_cameras(cli));
  auto records = fetch_records(*client);
  if (!records && !is_refusal(records.error())) return records.error();
  if (!records) {  // A guest may not read the definitions, because their addresses hold passwords.
    HYPS_TRY(const auto names, reply::list<reply::CameraSummary>(*client));
    records = Records();
    for (const auto& one : names) {
      records->cameras[one.name].name = one.name;
      records->cameras[one.name].model = one.model;
    }
  }
  print_cameras(cli, listen_to(*client, records->cameras));
  return kOk;
}

void add_camera(Cli& cli) {
  auto options = std::make_shared<CameraOptions>();
  const Arguments verb = cli.add_verb("camera", "Manage the cameras that the cluster reads", true);
  verb.require_verb();
  verb.global_options();
  const auto add_verb = [&](const char* name, const char* summary, auto run, auto... flag) {
    Arguments one = verb.verb(name, summary);
    one.option("name", &options->name, "Name in topics and results").required();
    cli.when_given(one, [&cli, options, run, flag...] { return run(cli, *options, flag...); });
    return one;
  };
  for (const bool is_new : {true, false}) {
    const Arguments one = add_verb(is_new ? "add" : "set",
                                   is_new ? "Add or change a camera, and wait for its first result"
                                          : "Change only the named settings of a camera",
                                   add_or_set, is_new);
    add_camera_options(one, options->texts, is_new);
    if (is_new)
      one.flag("--reset", &options->resets,
               "Start from the defaults, not from the settings of an existing camera");
    one.flag("--no-wait", &options->no_wait, "Return as soon as the hub has stored the camera");
  }
  const Arguments editing = add_verb(
      "edit", "Replace all zones, lines and masks of a camera, and keep its other settings",
      edit_or_remove, false);
  add_camera_options(editing, options->texts, true, {"zones", "lines", "masks"});
  cli.when_given(verb.verb("list", "Show the cameras and their problems"),
                 [&cli] { return list_cameras(cli); });
  add_verb("remove", "Remove a camera", edit_or_remove, true)
      .flag("--forget", &options->forgets, "Also delete its visits, their pictures and its counts");
  add_verb("test", "Send a test message from this machine to a camera's webhook", test_webhook);
  const Arguments forgetting =
      add_verb("forget", "Delete a camera's visits and their pictures", forget_visits);
  forgetting.flag("--counts", &options->with_counts, "Also delete its counts");
  forgetting
      .option("--visit", &options->visit,
              "Only this visit: its number on the dashboard, or the sequence of one of its events")
      .between(std::size_t{1}, std::size_t{1} << 53U);
}

}  // namespace hyps::cli
