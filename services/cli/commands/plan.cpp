// hyps plan: how a model would be cut, as a table, JSON or picture, and how long an image would
// take.
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <memory>

#include "common/base/file.hpp"
#include "common/base/units.hpp"
#include "common/plan/exposure/leaves.hpp"
#include "common/plan/partition/levels.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/plan/planning/policy.hpp"
#include "common/plan/planning/refine.hpp"
#include "common/plan/render/chart.hpp"
#include "common/plan/render/explain.hpp"
#include "common/plan/render/plan_views.hpp"
#include "services/cli/chaos/load.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/added_workers.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/compared_plans.hpp"
#include "services/cli/cluster/deployed_network.hpp"
#include "services/cli/cluster/devices.hpp"
#include "services/cli/commands/options.hpp"
#include "services/cli/local/scratch_folder.hpp"
#include "services/cli/models/guesses.hpp"
#include "services/cli/models/pictures.hpp"
#include "services/cli/output/described.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {

namespace {

using planning::Device;

struct PlanOptions {
  ModelFiles files;
  CutOptions cut;
  bool for_cluster = false;
  bool compare = false;
  bool measure = false;
  std::string image;
  double link_mbit = 0;  // 0: as measured, or else the planner's default.
  bool explain = false;
  std::string profile;
  std::string svg;
  std::string chart;
};

// Whom the partitions would go to; empty strings without devices.
std::vector<std::string> workers_of(const partition::Plan& plan,
                                    const planning::Placement& placement) {
  std::vector<std::string> workers;
  for (const auto& part : plan.partitions) {
    const auto found = placement.worker_of.find(part.name);
    workers.push_back(found == placement.worker_of.end() ? "" : found->second.text);
  }
  return workers;
}

std::string ms_text(double seconds) { return fmt::format("{:.1f}", seconds * 1000); }

// Where one image's time goes.
std::string schedule_text(const std::vector<planning::Slot>& slots) {
  Table table({"PARTITION", "WORKER", "BEGINS MS", "AFTER INPUTS", "AND WAITING", "COMPUTES MS"});
  double end_s = 0;
  for (const auto& slot : slots) {
    table.add({slot.partition.text, slot.worker.text, ms_text(slot.begin_s),
               ms_text(slot.arrived_s - slot.given_s), ms_text(slot.begin_s - slot.arrived_s),
               ms_text(slot.end_s - slot.begin_s)});
    end_s = std::max(end_s, slot.sent_s);
  }
  return fmt::format("\nPredicted for one image: {} ms\n\n{}", ms_text(end_s), table.text());
}

std::string throughput_text(const partition::Plan& plan, const planning::Placement& placement,
                            const std::vector<Device>& devices) {
  std::string text = "\n" + planning::stream_text(plan, placement, devices);
  for (const auto& part : plan.partitions) {
    const auto copies = placement.copies.find(part.name);
    if (copies == placement.copies.end()) continue;
    text += fmt::format("{} runs on {}", part.name.text, placement.worker_of.at(part.name).text);
    for (const WorkerId& worker : copies->second) text += ", " + worker.text;
    text += "\n";
  }
  return text;
}

// A plan for throughput is judged by the time between its results, and any other by its latency.
double image_s(const partition::Plan& plan, const CutOptions& cut,
               const std::vector<Device>& devices) {
  const auto placement = planning::place_alone(plan, devices, cut.deployment());
  const planning::Forecast forecast = planning::forecast_of(plan, placement, devices, {});
  return plan.objective == partition::Objective::throughput ? forecast.interval_s
                                                            : forecast.latency_s;
}

// How much longer an image would take without the device: another plan, for the others.
std::string without(const Model& model, CutOptions cut, const std::vector<Device>& devices,
                    const WorkerId& worker, double now_s) {
  cut.devices.clear();
  for (const Device& device : devices) {
    if (device.id != worker) cut.devices.push_back(device);
  }
  if (cut.devices.empty()) return "no answer";
  auto plan = plan_with(model, cut);
  if (!plan) return "no answer";
  planning::finish(model.graph, *plan, cut.devices);
  partition::send_levels(model.graph, *plan);
  const double then_s = image_s(*plan, cut, cut.devices);
  if (!std::isfinite(then_s)) return "no answer";
  const int percent = static_cast<int>(std::lround((then_s / now_s - 1) * 100));
  return percent == 0 ? "no change" : fmt::format("{:+} %", percent);
}

constexpr int kLeaves = 24;

// What workers outside the safe zone learn, if any may be given something.
Status tell_guesses(const Model& model, const partition::Plan& plan) {
  HYPS_TRY(const auto guesses,
           guesses_of(accepting_images(model), plan, exposure::leaves(kLeaves)));
  if (guesses.empty()) return {};
  Table table({"FEATURE MAP", "TAKEN BY", "OF A PICTURE, GUESSED"});
  for (const Guess& guess : guesses) {
    const std::size_t more = guess.taken_by.size() - 1;
    table.add({guess.map,
               guess.taken_by.front().text + (more > 0 ? fmt::format(" and {} more", more) : ""),
               fmt::format("{:.0f} %", guess.part * 100)});
  }
  fmt::print("\nOutside the safe zone (`--cut-after` a later layer reveals less):\n\n{}",
             table.text());
  return {};
}

Result<int> explain(const Model& model, const CutOptions& cut, const partition::Plan& plan,
                    const std::vector<Device>& devices, const std::vector<planning::Slot>& slots) {
  if (slots.empty()) {
    return Error{ErrorKind::invalid, "--explain needs devices: give --workers or --cluster"};
  }
  for (const std::string& line : planning::reasons_of_cuts(plan, devices)) {
    fmt::print("{}\n", line);
  }
  const auto limits = planning::limits_of(plan, slots);
  const double all_s = limits.computing_s + limits.moving_s;
  fmt::print(
      "\nPredicted for one image: {} ms, {:.0f} % of it computing and {:.0f} % moving feature "
      "maps. "
      "The longest is {} on {}: {} ms.\n\n",
      ms_text(all_s), limits.computing_s / all_s * 100, limits.moving_s / all_s * 100,
      limits.longest.partition.text, limits.longest.worker.text,
      ms_text(limits.longest.end_s - limits.longest.begin_s));
  constexpr std::size_t kMostPlans = 8;  // each takes as long as this one did
  const bool replans = devices.size() <= kMostPlans && cut.plan_file.empty();
  Table table({"DEVICE", "HOLDS", "OF", "COMPUTES MS", "TAKES", "GIVES", "WITHOUT IT"});
  const auto placement = planning::place_alone(plan, devices, cut.deployment());
  const double now_s = image_s(plan, cut, devices);
  for (const auto& share : planning::shares_of(plan, slots, devices, placement.copies)) {
    const auto device = std::find_if(devices.begin(), devices.end(),
                                     [&](const Device& d) { return d.id == share.worker; });
    table.add({share.worker.text, format_bytes(share.held_bytes),
               format_bytes(device->memory_bytes), ms_text(share.computes_s),
               format_bytes(share.takes_bytes), format_bytes(share.gives_bytes),
               replans ? without(model, cut, devices, share.worker, now_s) : "-"});
  }
  fmt::print("{}", table.text());
  if (plan.objective == partition::Objective::throughput)
    fmt::print("{}", throughput_text(plan, placement, devices));
  HYPS_CHECK(tell_guesses(model, plan));
  return kOk;
}

Result<int> compare(const Cli& cli, const PlanOptions& options, const Model& model, Client* client,
                    const Blob& picture) {
  if (options.measure && client == nullptr) {
    return Error{ErrorKind::invalid,
                 "--measure tries plans on the running cluster: give --cluster"};
  }
  const Blob sent = picture.size() == 0 ? noise_pictures(1).front() : picture;
  HYPS_CHECK(compare_plans(accepting_images(model), options.cut, cli.json(),
                           options.measure ? client : nullptr, sent));
  return kOk;
}

// A name that is no file's may be that of a deployed model.
std::optional<reply::ModelDetails> find_deployed(const Cli& cli, const PlanOptions& options,
                                                 std::unique_ptr<Client>& client) {
  const std::string& name = options.files.model;
  std::error_code ignored;
  if (!is_valid_name(name) || name.ends_with(".onnx") || std::filesystem::exists(name, ignored))
    return std::nullopt;
  auto connected = connect_client(cli, Milliseconds(options.for_cluster ? 5000 : 1000));
  if (!connected) return std::nullopt;
  client = std::move(*connected);
  auto model = reply::ask<reply::ModelDetails>(*client, name);
  return model ? std::optional(std::move(*model)) : std::nullopt;
}

Result<Model> load_deployed(Client& client, const reply::ModelDetails& deployed,
                            const std::filesystem::path& folder, PlanOptions& options) {
  const ModelFiles& files = options.files;
  if (options.measure || !files.inputs.empty() || files.weights != "full" ||
      files.precision != "fp32")
    return invalid("--measure, --input, --weights and --precision need the model's file");
  if (!deployed.windows.empty() || !deployed.then.empty()) {
    return invalid(deployed.name +
                   " has windows or second models, so each worker runs whole networks, and there "
                   "is nothing to plan");
  }
  // With a memory size, the question is about other devices than the cluster's.
  options.for_cluster = options.for_cluster || options.cut.memory.empty();
  if (options.for_cluster) HYPS_CHECK(plan_as_deployed(deployed, folder, options.cut));
  return fetch_network(client, deployed, folder);
}

Result<int> run(const Cli& cli, PlanOptions options) {
  if (!options.svg.empty() || !options.chart.empty()) {
    HYPS_CHECK(check_outputs(
        {options.svg, options.chart},
        options.files.paths({options.cut.plan_file, options.image, options.profile})));
  }
  std::unique_ptr<Client> client;
  const auto deployed = find_deployed(cli, options, client);
  std::optional<ScratchFolder> scratch;
  HYPS_TRY(const Model model, deployed ? load_deployed(*client, *deployed,
                                                       scratch.emplace("hyps-plan").path(), options)
                                       : load_model(options.files, options.cut));
  warn_of_unused_windows(model);
  HYPS_CHECK(check_no_payload(model));
  std::size_t present = 0;
  if (options.for_cluster) {
    if (!client) {
      HYPS_TRY(client, connect_client(cli, Milliseconds(5000)));
    }
    HYPS_TRY(options.cut.devices, planning_devices(*client, model.name, model.graph));
    present = options.cut.devices.size();
    if (options.cut.workers > 0) {
      if (options.measure) return invalid("--measure needs real workers; omit --workers");
      HYPS_CHECK(add_alike(static_cast<std::size_t>(options.cut.workers), options.cut.devices));
    }
  }
  HYPS_TRY(options.cut.devices, devices_for(options.cut));
  if (options.link_mbit != 0) {
    if (!(options.link_mbit >= 0.01 && options.link_mbit <= 1e6) || options.cut.devices.empty()) {
      return invalid(
          "--link needs a speed from 0.01 to 1000000 Mbit/s, and --workers or --cluster");
    }
    for (Device& device : options.cut.devices) {
      device.sending_rate = device.arriving_rate = options.link_mbit * 1e6 / 8;
      device.hub.link_rate = 0;
    }
  }
  planning::take_map_parts(model.graph, options.cut.devices);
  Blob picture;
  if (!options.image.empty()) {
    HYPS_TRY(picture, read_picture(options.image));
    for (Device& device : options.cut.devices) {
      device.picture_bytes = static_cast<double>(picture.size());
    }
  }
  if (!options.profile.empty()) {
    HYPS_CHECK(take_profile(options.profile, model.graph, options.cut.devices));
  }
  if (options.compare) return compare(cli, options, model, client.get(), picture);
  HYPS_TRY(partition::Plan plan, plan_with(model, options.cut));
  HYPS_TRY(const auto devices, devices_for(options.cut));
  // As the manager does it; to JSON it does so itself.
  if (!cli.json()) {
    planning::finish(model.graph, plan, devices);
    partition::send_levels(model.graph, plan);
  }
  const auto placement = planning::place(plan, devices, {}, {});
  if (!devices.empty()) {
    for (const auto& unplaced : placement.unplaced) {
      fmt::print(stderr, "hyps: {} cannot be placed: {}\n", unplaced.partition.text,
                 unplaced.reason);
    }
  }
  if (!options.svg.empty()) {
    HYPS_CHECK(write_file(options.svg, partition::to_svg(plan, workers_of(plan, placement))));
  }
  const auto slots = planning::schedule_of(plan, placement, devices, {});
  if (!options.chart.empty()) {
    if (slots.empty()) {
      return Error{ErrorKind::invalid, "--chart needs devices: give --workers or --cluster"};
    }
    HYPS_CHECK(write_file(options.chart,
                          planning::to_svg("Plan " + plan.id().text, {{"predicted", slots}})));
  }
  if (options.explain) return explain(model, options.cut, plan, devices, slots);
  fmt::print("{}", cli.json() ? partition::to_json(plan) + "\n" : partition::to_table(plan));
  if (cli.json() || slots.empty()) return kOk;
  planning::Deployment under_load = options.cut.deployment();
  under_load.serves_stream =
      plan.objective == partition::Objective::latency && options.cut.is_automatic();
  fmt::print("{}{}", schedule_text(slots),
             throughput_text(plan, planning::place_alone(plan, devices, under_load), devices));
  if (present > 0 && present < devices.size()) {
    HYPS_TRY(const std::string gain,
             gain_text(*client, model, options.cut, present, deployed ? &*deployed : nullptr));
    fmt::print("\n{}", gain);
  }
  if (deployed && deployed->measured)
    fmt::print("\nThe present cluster:\n{}", measured_text(deployed->measured));
  return kOk;
}

}  // namespace

void add_plan(Cli& cli) {
  auto options = std::make_shared<PlanOptions>();
  const Arguments verb =
      cli.add_verb("plan", "Show how a model would be cut into partitions", true);
  verb.option("model", &options->files.model,
              std::string(kModelHelp) + ", or the name of a deployed model")
      .required();
  add_options(verb, input_settings(options->files));
  add_options(verb, settings_of(options->cut));
  verb.flag(
      "--cluster", &options->for_cluster,
      "Plan for the workers that are online. --workers adds more like them, up to that total");
  verb.option("--link", &options->link_mbit,
              "Speed of every link in Mbit/s [100, or as measured with --cluster]");
  verb.option("--profile", &options->profile,
              "Predict times from this device profile (`hyps profile`)")
      .existing_path();
  verb.flag("--compare", &options->compare, "Compare the predicted times of all strategies");
  verb.flag("--measure", &options->measure,
            "With --compare and --cluster, deploy each plan temporarily and measure it");
  verb.option("--image", &options->image,
              "A typical image; its size matters on slow links, and --measure sends it [200 KB of "
              "noise]")
      .existing_path();
  verb.flag("--explain", &options->explain,
            "Explain the cuts, each device's load and the bottleneck");
  verb.option("--svg", &options->svg, "Draw the plan into this file");
  verb.option("--chart", &options->chart, "Draw the predicted timeline into this SVG file");
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli
