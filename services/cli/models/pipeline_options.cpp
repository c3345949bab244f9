#include "services/cli/models/pipeline_options.hpp"

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "services/cli/local/scratch_folder.hpp"
#include "services/cli/models/model_source.hpp"

namespace hyps::cli {

namespace {

bundle::Stage stage_of(const Model& model) {
  return {model.graph, {model.labels_text, spec_of(model)}};
}

Result<bundle::Stage> load_second_model(regions::Crops crops) {
  ModelFiles files;
  files.model = crops.model;
  if (!names_repository(files.model) && !std::filesystem::exists(files.model))
    return invalid("there is no such ONNX file");
  HYPS_TRY(const Model model, load_model(files));
  if (!model.windows.empty()) {
    return invalid("crops cannot have windows; remove that key from " + model.yaml_name);
  }
  print_notices(model);
  if (!model.preprocess.is_known) {
    return invalid(
        "its preprocessing is unknown; add a line such as 'preprocessing: imagenet' to " +
        model.yaml_name);
  }
  bundle::Stage stage = stage_of(model);
  crops.model = model.name;
  stage.crops = std::move(crops);
  return stage;
}

}  // namespace

std::string PipelineOptions::windows_of(const Model& model) const {
  if (windows.empty()) return model.windows;
  return lower_case(windows) == "none" ? "" : lower_case(windows);
}

Status check_pipeline_options(const PipelineOptions& options, const Model& model) {
  bundle::Pipeline pipeline{options.windows_of(model), {stage_of(model)}};
  // The first model stands in for each of the others.
  for (const regions::Crops& crops : options.crops()) {
    pipeline.stages.emplace_back(stage_of(model)).crops = crops;
    const std::string& name = pipeline.stages.back().crops.model;
    if (is_valid_name(name) && !name.ends_with(".onnx")) continue;
    return invalid("--then " + name + " is not the name of a deployed model; deploy that first");
  }
  HYPS_CHECK(bundle::plan_pipeline(pipeline, model.name, {}));
  return {};
}

Result<FolderResult> run_pipeline(const PipelineOptions& options, const Model& model,
                                  std::optional<bundle::Fast> fast, engine::Engine& engine) {
  constexpr std::size_t kMaxImageBytes = 256U << 20U;
  bundle::Pipeline pipeline{options.windows_of(model), {stage_of(model)}};
  pipeline.stages.front().extras.fast = std::move(fast);
  print_notices(model);
  for (const regions::Crops& crops : options.crops()) {
    auto stage = load_second_model(crops);
    if (!stage) return stage.error().about("--then " + crops.model);
    pipeline.stages.push_back(std::move(*stage));
  }
  HYPS_TRY(const partition::Plan plan, bundle::plan_pipeline(pipeline, model.name, {}));
  const ScratchFolder scratch("hyps-run");
  HYPS_CHECK(bundle::write_pipeline(pipeline, plan, scratch.path()));
  HYPS_CHECK(write_file(scratch.path() / "plan.json", partition::to_json(plan)));
  HYPS_TRY(const Blob image, read_file(model.payload, kMaxImageBytes));
  return run_folder(scratch.path(), image, engine);
}

}  // namespace hyps::cli
