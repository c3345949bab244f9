#include "services/cli/cluster/model_settings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/plan/partition/regions.hpp"

namespace hyps::cli {

using enum Setting::Trait;

// clang-format off
SettingTable settings_of(ModelFiles& files) {
  return {
      {"labels", &files.labels, "File with one class name per line [MODEL.labels.txt]", kPath},
      {"preprocess", &files.preprocess,
       "YAML file with preprocessing settings [MODEL.yaml or MODEL.yml]", kPath}};
}

SettingTable input_settings(ModelFiles& files, const std::string& what) {
  return {
      Setting("input", &files.inputs, (what.empty() ? "" : what + "; or ") + "SHAPE (1x3x224x224) "
              "or NAME=SHAPE to fix a dynamic input shape or change a YOLO's size; NAME=FILE.npy "
              "to make an input constant", kPath),
      Setting("weights", &files.weights, "Weight precision: full is fp32; half is fp16, which "
              "halves storage and transfer").one_of({"full", "half"}),
      Setting("precision", &files.precision, "Arithmetic: fp16 is faster on a Raspberry Pi 5, and "
              "less exact; other processors use fp32. With int8, a quantised model returns to "
              "integers after a float layer").one_of({"fp32", "fp16", "int8"})};
}

SettingTable settings_of(FastOptions& fast) {
  return {
      Setting("fast", &fast.is_on, "Give each image the smallest input shape that holds it, and "
              "use the fastest arithmetic that passes an accuracy test. Results then differ "
              "slightly between processors"),
      Setting("calibrate", &fast.calibrate, "With --fast, also offer int8, calibrated and tested "
              "on this folder of images or video. deploy also takes a camera", kPath)};
}

SettingTable settings_of(PipelineOptions& pipeline) {
  return {
      Setting("windows", &pipeline.windows, "Also run the detector on overlapping windows of the "
              "image, to find small objects: COLUMNSxROWS such as 3x2, auto or none [as in the "
              "model's YAML]"),
      Setting("then", &pipeline.then, "MODEL[:LABEL,...]: run this model on each detected object, "
              "or on those with these labels. deploy takes a deployed model, and run a file or "
              "hf:OWNER/NAME"),
      Setting("max_crops", &pipeline.max_crops, "Most objects of an image that each --then model "
              "sees").between(1, partition::kMaxRegions)};
}

SettingTable settings_of(CutOptions& cut) {
  const auto set_memory = [&cut](const std::string& text) {
    const std::string problem = problem_of_bytes(cut.memory = text);
    return problem.empty() || text.empty() ? Status() : invalid(problem);
  };
  return {
      Setting("objective", &cut.objective, "What to optimise: the latency of one image, "
              "throughput, memory per device, bytes transferred, or the number of devices "
              "[latency; a deployed model switches to throughput under load]")
          .one_of(partition::objective_names()),
      Setting("threshold", &cut.threshold,
              "Maximum parameters per device, such as 30M (HyPS Algorithm 1)"),
      Setting("memory", &cut.memory, "Memory per device for partitions, such as 64M")
          .parsed_by(set_memory),
      Setting("workers", &cut.workers, "Plan for this number of devices, each with --memory")
          .between(1, 1000),
      Setting("cut_after", &cut.cut_after, "Cut after exactly these layers: pool1,pool2"),
      Setting("slices", &cut.slices, "Split layers into H-partitions: fc6=4,conv5_1=2"),
      Setting("tiles", &cut.tiles, "Split a group of layers into bands of rows (conv1_1..pool1=4) "
              "or into a grid of tiles (conv1_1..pool1=2x3). With :reuse appended, tiles reuse "
              "their neighbours' overlaps"),
      Setting("plan", &cut.plan_file, "Use the plan in this JSON file", kPath | kExisting),
      Setting("strategy", &cut.strategy, "Partitioning method. auto picks the fastest; whole uses "
              "as few partitions as fit; stages uses one per device; hyps cuts at all split points "
              "of Algorithm 1; ftp-* and modnn use tiles; runs optimises cuts and placement "
              "together. For two devices, end-edge finds the best cut, device and edge use one of "
              "them, and neurosurgeon and dads are baselines").one_of(planning::strategy_names()),
      Setting("pin", &cut.pins, "Place layers on specific workers: conv1=w1,fc6=w3"),
      Setting("forbid", &cut.forbidden,
              "Forbid feature maps from one worker to another: w1:w3,w3:w1"),
      Setting("tiers", &cut.tiers,
              "End and edge device: w1,w2 [the slowest in the safe zone and the fastest]")};
}

std::vector<std::pair<std::string, SettingTable>> sections_of(DeployOptions& options) {
  Setting file("file", &options.files.model, "MODEL.onnx, a folder with a model, "
               "hf:OWNER/NAME[@REVISION] from Hugging Face, or a name from `hyps models`", kPath);
  const SettingTable jobs{
      Setting("keep", &options.keep, "all processes every image; newest, for cameras, replaces a "
              "waiting image with the next one from the same source")
          .one_of({"all", "newest"}),
      Setting("durability", &options.durability, "full stores every job on disk; none, for live "
              "frames, writes nothing and loses the frames in flight if the hub crashes")
          .one_of({"full", "none"}),
      Setting("short_results", &options.short_results, "Also publish each outcome on "
              "hyps/MODEL/output/short, in a packet of at most 256 bytes for microcontrollers")};
  const SettingTable redundancy{
      Setting("replicas", &options.replication.replicas,
              "Number of workers that can vote on each partition").between(1, partition::kMaxReplicas),
      Setting("quorum", &options.replication.quorum,
              "Number of replicas that must agree [a majority]"),
      Setting("replica_mode", &options.replica_mode, "majority asks a quorum, and more replicas if "
              "it disagrees; all asks every replica at once; first forwards the first result and "
              "checks it afterwards; standby keeps replicas for failover, without voting")
          .one_of({"majority", "all", "first", "standby"}),
      Setting("known", &options.known, "Test image for spot checks, which find workers that return "
              "wrong results", kPath | kExisting)};
  const SettingTable cut = settings_of(options.cut);
  return {{"", {file.as_option("model")}}, {"", settings_of(options.files)},
          {"", input_settings(options.files)}, {"", settings_of(options.fast)}, {"", jobs},
          {"Windows and second models", settings_of(options.pipeline)}, {"", {cut.front()}},
          {"Redundancy", redundancy},
          {"Research and manual partitioning", {cut.begin() + 1, cut.end()}}};
}
// clang-format on

SettingTable settings_of(DeployOptions& options) {
  SettingTable all;
  for (const auto& [heading, rows] : sections_of(options))
    all.insert(all.end(), rows.begin(), rows.end());
  return all;
}

Status set_values(const Setting& row, const Texts& values) {
  const Texts joined{fmt::format("{}", fmt::join(values, ","))};
  for (const std::string& text : row.holds<Texts>() ? values : joined) HYPS_CHECK(row.set(text));
  return row.check_range();
}

Result<partition::Replication> replication_of(const DeployOptions& options) {
  using Mode = partition::Replication::Mode;
  partition::Replication replication = options.replication;
  for (const Mode mode : {Mode::majority, Mode::all, Mode::first, Mode::standby}) {
    if (options.replica_mode == partition::to_string(mode)) replication.mode = mode;
  }
  if (replication.quorum == 0) {
    replication.quorum = replication.mode == Mode::standby ? 1 : replication.replicas / 2 + 1;
  }
  HYPS_CHECK(partition::check(replication));
  return replication;
}

protocol::ModelOptions model_options(const DeployOptions& given, const Model& model) {
  const CutOptions& cut = given.cut;
  protocol::ModelOptions options{
      .keep_newest = given.keep == "newest",
      .half_weights = given.files.weights == "half",
      .durable = given.durability != "none",
      .fixed_objective = cut.objective == "latency",
      .copies = cut.objective == "throughput" && cut.given() && cut.is_automatic(),
      .fp16 = given.files.precision == "fp16",
      .int8 = given.files.precision == "int8",
      .short_results = given.short_results,
      .all_replicas = given.replica_mode == "all" && given.replication.replicas > 1,
      .windows = given.pipeline.windows_of(model),
      .then = given.pipeline.then,
      .max_crops = given.pipeline.max_crops};
  // The manager plans again only what was planned for the real workers.
  if (cut.workers > 0 || !cut.plan_file.empty()) return options;
  if (cut.strategy != "auto") options.strategy = cut.strategy;
  options.pins = cut.pins;
  options.forbidden = cut.forbidden;
  options.tiers = cut.tiers;
  return options;
}

void correct(DeployOptions& options, const reply::ModelDetails& model) {
  options.files.weights = model.weights;
  options.files.precision = model.precision;
  options.fast.is_on = model.fast;
  options.keep = model.keep;
  options.short_results = model.short_results;
  options.durability = model.durability;
  options.pipeline.then = model.then;
  options.pipeline.max_crops = model.max_crops.value_or(options.pipeline.max_crops);

  auto actual = partition::Replication();
  if (const auto& asked = model.requested) {
    if (const auto one = partition::replication_from_json(dump(asked->replication))) actual = *one;
    if (asked->all_replicas.value_or(false)) actual = actual.asking_all();
    CutOptions& cut = options.cut;
    if (!asked->own_plan && cut.given()) cut = {};
    if (!model.fast) cut.objective = asked->objective;  // --fast implies one.
    if (cut.workers == 0 && cut.plan_file.empty()) {
      cut.strategy = asked->strategy.empty() ? "auto" : asked->strategy;
      std::tie(cut.pins, cut.forbidden, cut.tiers) =
          std::tie(asked->pin, asked->forbid, asked->tiers);
    }
  }
  if (actual.replicas == 1 && options.replication.replicas == 1) return;
  options.replication.replicas = actual.replicas;
  options.replica_mode = partition::to_string(actual.mode);
  if (const auto implied = replication_of(options); !implied || *implied != actual)
    options.replication.quorum = actual.quorum;
}

}  // namespace hyps::cli
