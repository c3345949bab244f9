#include "services/cli/cluster/model_settings.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/plan/partition/regions.hpp"
#include "common/plan/partition/replication.hpp"
#include "common/vision/image/kinds.hpp"

namespace hyps::cli {

using enum Setting::Trait;

namespace {

// Those rows of the spec's table whose type an option can have.
SettingTable spec_settings(protocol::ModelSpec& spec) {
  SettingTable table;
  for (const protocol::SpecRow& row : protocol::rows_of(spec)) {
    const auto add = [&]<typename Member>(Member* member) {
      if constexpr (std::is_constructible_v<Setting::Place, Member*>)
        table.emplace_back(row.key, member, row.help).one_of(row.choices);
    };
    std::visit(add, row.place);
  }
  return table;
}

void copy_common_keys(const SettingTable& from, const SettingTable& to) {
  for (const Setting& row : to) {
    const auto source = std::ranges::find(from, row.key, &Setting::key);
    if (source != from.end()) row.read(source->json());
  }
}

}  // namespace

// clang-format off
SettingTable settings_of(ModelFiles& files) {
  return {
      {"labels", &files.labels, "File with one class name per line [MODEL.labels.txt]", kPath},
      {"classes", &files.classes, "For SigLIP, the classes in your own words: 'a parcel,a cat'"},
      {"preprocess", &files.preprocess,
       fmt::format("How images are prepared: {}, or a YAML file with the model's settings "
                   "[MODEL.yaml or MODEL.yml]", fmt::join(image::preprocess_kind_names(), ", ")), kPath}};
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
      Setting("fast", &fast.is_on, "Compute in int8 where that passes an accuracy test, and give "
              "each image the smallest input shape that holds it. Results then differ slightly "
              "between processors"),
      Setting("calibrate", &fast.calibrate, "With --fast, keep feature maps in int8 too, "
              "calibrated and tested on this folder of images or video. deploy also takes a camera", kPath)};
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
              "[latency; a deployed model follows its load]")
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
  SettingTable jobs = spec_settings(options.spec);
  std::erase_if(jobs, [](const Setting& row) { return row.help.empty(); });
  const SettingTable redundancy{
      Setting("replicas", &options.spec.replicas,
              "Number of workers that can vote on each partition").between(1, partition::kMaxReplicas),
      Setting("quorum", &options.spec.quorum,
              "Number of replicas that must agree [a majority]"),
      Setting("replica_mode", &options.spec.replica_mode, "majority asks a quorum, and more replicas if "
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

protocol::ModelSpec spec_of(DeployOptions options, const Model& model) {
  CutOptions& cut = options.cut;
  protocol::ModelSpec spec = spec_of(model);
  spec.copies = cut.objective == "throughput" && cut.given() && cut.is_automatic();
  options.pipeline.windows = options.pipeline.windows_of(model);
  if (cut.workers > 0 || !cut.plan_file.empty()) {
    // The manager plans again only what was planned for the real workers.
    cut.strategy = "auto";
    cut.pins = cut.forbidden = cut.tiers = "";
  }
  copy_common_keys(settings_of(options), spec_settings(spec));
  return spec;
}

DeployOptions options_of(const protocol::ModelSpec& spec) {
  DeployOptions options;
  options.spec = spec;
  copy_common_keys(spec_settings(options.spec), settings_of(options));
  return options;
}

}  // namespace hyps::cli
