#include "common/plan/bundle/pipeline.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <limits>

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/plan/bundle/manifest.hpp"
#include "common/plan/bundle/step.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/partition/regions.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/image/kinds.hpp"
#include "common/vision/regions/table.hpp"
#include "common/vision/types/groups.hpp"

namespace hyps::bundle {

namespace {

static_assert(partition::kRegionRowBytes == regions::kRowBytes);

Result<partition::Plan> uncut_plan(const cnn::Graph& graph) {
  partition::Request request;
  request.model_name = "model";
  request.threshold.value = std::numeric_limits<std::int64_t>::max() / 2;
  HYPS_TRY(partition::Plan plan, partition::make_plan(graph, request));
  if (partition::is_fusable(plan)) return plan;
  return invalid("the network cannot run as one partition");
}

std::vector<std::string> path_of(const regions::Crops& crops) {
  std::vector<std::string> path = crops.parents;
  if (!crops.model.empty()) path.push_back(crops.model);
  return path;
}

Status check_takes_images(const Stage& stage) {
  const auto& inputs = stage.graph.inputs;
  HYPS_TRY(const image::Preprocess settings, preprocess_of(stage.graph, stage.extras));
  if (!settings.is_known) return image::unknown_preprocessing();
  if (inputs.size() == 1 && inputs[0].shape.size() == 4 &&
      settings.resize != image::Preprocess::Resize::none) {
    return {};
  }
  return invalid(
      "windows and crops need a model whose only input is an image, and a `resize` other than "
      "none");
}

// REQUIRES: the pipeline has the model whose boxes are cropped.
Result<answer::Reader> reader_before(const Pipeline& pipeline, const regions::Crops& crops) {
  const auto parent = std::ranges::find(pipeline.stages, crops.parents,
                                        [](const Stage& stage) { return path_of(stage.crops); });
  return reader_of(parent->graph, parent->extras);
}

// Workers know only labels.
Result<regions::Crops> without_groups(const Pipeline& pipeline, regions::Crops crops) {
  HYPS_TRY(const answer::Reader reader, reader_before(pipeline, crops));
  crops.labels = expand_groups(crops.labels, reader.labels);
  return crops;
}

Status check_second_model(const Pipeline& pipeline, const regions::Crops& crops) {
  const auto with_path = [](const std::vector<std::string>& path) {
    return [path](const Stage& stage) { return path_of(stage.crops) == path; };
  };
  if (std::ranges::count_if(pipeline.stages, with_path(path_of(crops))) > 1) {
    return invalid("it is given twice; list all its labels in one --then");
  }
  if (crops.limit < 1 || crops.limit > partition::kMaxRegions) {
    return invalid(fmt::format("--max-crops must be from 1 to {}", partition::kMaxRegions));
  }
  HYPS_TRY(const answer::Reader reader, reader_before(pipeline, crops));
  if (!reader.detector) return invalid("it needs boxes, but the model before it is not a detector");
  for (const std::string& label : expand_groups(crops.labels, reader.labels)) {
    if (!answer::ids_of({label}, reader.labels).empty()) continue;
    return invalid(fmt::format("the detector has no label '{}'; see its labels file", label));
  }
  return {};
}

Status check_pipeline(const Pipeline& pipeline) {
  if (pipeline.stages.size() > partition::kMaxRegionNetworks) {
    return invalid(fmt::format("at most {} models can follow a detector, including nested ones",
                               partition::kMaxRegionNetworks - 1));
  }
  const Stage& first = pipeline.stages.front();
  HYPS_TRY(const answer::Reader reader, reader_of(first.graph, first.extras));
  if (!reader.detector) {
    return invalid(
        fmt::format("{} needs a detector, because it works with boxes, but this model's task is {}",
                    pipeline.windows.empty() ? "--then" : "--windows",
                    answer::to_string(answer::task_of(reader, first.graph.outputs))));
  }
  HYPS_CHECK(check_takes_images(first));
  for (const Stage& stage : std::span(pipeline.stages).subspan(1)) {
    Status status = check_second_model(pipeline, stage.crops);
    if (status) status = check_takes_images(stage);
    if (!status) return status.error().about("--then " + stage.crops.model);
  }
  return {};
}

// Covers all that decides a result, so that a job's checkpoints never pass to another pipeline.
Digest pipeline_digest(const Pipeline& pipeline) {
  std::string text = pipeline.windows;
  for (const auto& [graph, extras, crops] : pipeline.stages) {
    text += fmt::format("\n{} {} {} {} {} {} {}", partition::digest_of(graph).hex(),
                        static_cast<int>(graph.precision), digest_of(extras.labels).hex(),
                        digest_of(extras.spec.reading).hex(), fmt::join(path_of(crops), "/"),
                        fmt::join(crops.labels, ","), crops.limit);
    if (extras.fast) text += " fast";
  }
  return digest_of(text);
}

Result<Manifest> begin_bundle(const partition::Partition& part, const std::filesystem::path& dir) {
  std::error_code error;
  std::filesystem::create_directories(dir, error);
  if (error) return Error{ErrorKind::io, "cannot create " + dir.string() + ": " + error.message()};
  return Manifest{partition::to_string(part.kind), part.name.text, part.inputs, part.outputs,
                  part.memory_bytes()};
}

// All models see the image as the first one does, because they share its coordinates.
Status write_network(const Stage& stage, bool upright, Role role, Manifest& manifest,
                     const std::filesystem::path& dir) {
  HYPS_TRY(image::Preprocess settings, preprocess_of(stage.graph, stage.extras));
  HYPS_TRY(const answer::Reader reader, reader_of(stage.graph, stage.extras));
  settings.upright = upright;
  Extras extras = stage.extras;
  extras.spec.reading = image::to_yaml(settings) + answer::to_yaml(reader);
  HYPS_CHECK(write_settings(stage.graph, extras, role, dir));
  HYPS_TRY(const partition::Plan uncut, uncut_plan(stage.graph));
  HYPS_TRY(const cnn::Graph network, partition::extract(stage.graph, uncut, uncut.partitions[1]));
  manifest.precision = partition::precision_of(stage.graph, uncut.partitions[1]);
  manifest.adapts = network.adapts;
  return write_graph(network, stage.extras, dir);
}

// The step before this stage; the last one follows all stages.
Result<Step> step_before(const Pipeline& pipeline, std::size_t index,
                         const image::Preprocess& first_settings) {
  const Stage& first = pipeline.stages.front();
  Step step;
  if (index == 0) {
    const cnn::Shape& shape = first.graph.inputs[0].shape;
    const std::size_t rows = first_settings.channels_last ? 1 : 2;
    step.selects_windows = {pipeline.windows, static_cast<int>(shape[rows + 1]),
                            static_cast<int>(shape[rows]), first_settings.upright};
    return step;
  }
  if (index == 1) {
    HYPS_TRY(const answer::Reader reader, reader_of(first.graph, first.extras));
    const answer::Detector detector = reader.detector.value_or(answer::Detector());
    step.merges_windows = {detector.max_detections, detector.iou_across_classes < 1};
  } else {
    HYPS_TRY(step.attaches, without_groups(pipeline, pipeline.stages[index - 1].crops));
  }
  if (index < pipeline.stages.size()) {
    HYPS_TRY(step.selects_crops, without_groups(pipeline, pipeline.stages[index].crops));
  }
  return step;
}

}  // namespace

std::vector<regions::Crops> crops_of(const std::vector<std::string>& then, int max_crops) {
  std::vector<regions::Crops> crops;
  for (const std::string& text : then) {
    std::size_t colon = text.find(':');
    // The colon of hf:OWNER/NAME is part of the model, but a deployed model may be called hf.
    if (text.starts_with("hf:") && text.find('/') < text.find(':', colon + 1))
      colon = text.find(':', colon + 1);
    crops.push_back({text.substr(0, colon), {}, {}, max_crops});
    if (colon != std::string::npos) crops.back().labels = split(text.substr(colon + 1), ',');
  }
  return crops;
}

Result<partition::Plan> plan_pipeline(const Pipeline& pipeline, const std::string& name,
                                      const partition::Replication& replication) {
  HYPS_TRY(const int windows, regions::max_regions(pipeline.windows));
  HYPS_CHECK(check_pipeline(pipeline));
  std::vector<partition::RegionNetwork> networks;
  for (const auto& [graph, extras, crops] : pipeline.stages) {
    HYPS_TRY(const partition::Plan uncut, uncut_plan(graph));
    networks.push_back({crops.model, uncut.partitions[1], crops.limit});
  }
  networks.front().name = pipeline.windows.empty() ? "whole" : "windows";
  networks.front().max_regions = windows;
  partition::Plan plan;
  plan.model = name;
  plan.model_digest = pipeline_digest(pipeline);
  plan.partitions = partition::region_partitions(networks, replication,
                                                 image::placement_value(partition::kPictureTensor));
  HYPS_CHECK(partition::check(plan));
  return plan;
}

Status write_pipeline(const Pipeline& pipeline, const partition::Plan& plan,
                      const std::filesystem::path& folder) {
  const Stage& first = pipeline.stages.front();
  HYPS_TRY(const image::Preprocess first_settings, preprocess_of(first.graph, first.extras));
  for (std::size_t i = 0; i < plan.partitions.size(); ++i) {
    const partition::Partition& part = plan.partitions[i];
    const std::filesystem::path dir = folder / part.name.text;
    HYPS_TRY(Manifest manifest, begin_bundle(part, dir));
    if (part.kind == partition::Kind::region) {
      const Stage& stage = pipeline.stages[i / 2];
      // Replicas use one shape and no fp16, so that they can be compared.
      const Role role = part.replication.replicas == 1 ? Role::runs_fast : Role::reports;
      HYPS_CHECK(write_network(stage, first_settings.upright, role, manifest, dir));
    } else {
      HYPS_TRY(Step step, step_before(pipeline, i / 2, first_settings));
      if (i > 0) step.max_regions = plan.partitions[i - 1].max_regions;
      HYPS_CHECK(write_step(step, dir / kStepFile));
      if (i > 0 && plan.partitions[i - 1].replication.votes()) {
        const Stage& joined = pipeline.stages[i / 2 - 1];
        HYPS_CHECK(write_settings(joined.graph, joined.extras, Role::reports, dir));
      }
    }
    HYPS_CHECK(write_manifest(manifest, dir / "manifest.json"));
  }
  return {};
}

}  // namespace hyps::bundle
