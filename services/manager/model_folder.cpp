#include "services/manager/model_folder.hpp"

#include <algorithm>

#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "common/model/cnn/npy.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/plan/bundle/spec_file.hpp"

namespace hyps::manager {

namespace {

Result<cnn::Graph> load_graph(const std::filesystem::path& folder,
                              const protocol::ModelSpec& spec) {
  constexpr std::size_t kMaxConstantBytes = 256U << 20U;
  // With fp16 weights, the client has fixed the inputs.
  if (spec.has_half_weights()) return onnx::load_keeping_fp16(folder / "model.onnx");
  onnx::GivenInputs given;
  for (const auto& [input, shape] : spec.shapes) {
    if (std::ranges::any_of(shape, [](std::int64_t extent) { return extent < 1; }))
      return invalid("the shape of the input '" + input + "' has a dimension below 1");
    given.shapes[input] = shape;
  }
  for (const auto& [input, name] : spec.constants) {
    if (!is_valid_name(name)) return invalid("'" + name + "' is not allowed as a file's name");
    HYPS_TRY(const Blob file, read_file(folder / name, kMaxConstantBytes));
    HYPS_TRY(given.constants[input], cnn::parse_npy(file));
  }
  return onnx::load(folder / "model.onnx", given);
}

// Weights are found by their original names, so the prefix has to go.
Result<std::filesystem::path> unpack_linked(const std::filesystem::path& folder,
                                            const std::string& prefix) {
  const std::filesystem::path target = folder / ("." + prefix);
  try {
    std::filesystem::create_directory(target);
    const std::vector<std::filesystem::path> files(std::filesystem::directory_iterator(folder), {});
    for (const std::filesystem::path& file : files) {
      const std::string name = file.filename();
      if (!name.starts_with(prefix) || !is_valid_name(name.substr(prefix.size()))) continue;
      std::filesystem::rename(file, target / name.substr(prefix.size()));
    }
  } catch (const std::filesystem::filesystem_error& error) {
    return Error{ErrorKind::io, error.what()};
  }
  return target;
}

Status add_stages(const std::filesystem::path& folder, const protocol::ModelSpec& spec,
                  const regions::Crops& crops, bundle::Pipeline& pipeline) {
  HYPS_TRY(pipeline.stages.emplace_back(), read_stage(folder, spec));
  pipeline.stages.back().crops = crops;
  for (std::size_t i = 0; i < spec.then.size(); ++i) {
    regions::Crops next = bundle::crops_of(spec.then, spec.max_crops)[i];
    next.parents = crops.parents;
    if (!crops.model.empty()) next.parents.push_back(crops.model);
    HYPS_TRY(const auto linked, unpack_linked(folder, protocol::linked_prefix(i)));
    HYPS_TRY(const protocol::ModelSpec its_spec, bundle::read_spec(linked));
    const Status status = add_stages(linked, its_spec, next, pipeline);
    if (!status) return status.error().about("--then " + next.model);
  }
  return {};
}

}  // namespace

Result<bundle::Stage> read_stage(const std::filesystem::path& folder,
                                 const protocol::ModelSpec& spec) {
  bundle::Stage stage;
  HYPS_TRY(stage.graph, load_graph(folder, spec));
  if (spec.precision == "fp16") stage.graph.precision = cnn::Precision::fp16;
  bundle::Extras& extras = stage.extras;
  extras.spec = spec;
  HYPS_TRY(const image::Preprocess settings, bundle::preprocess_of(stage.graph, extras));
  stage.graph.adapts = settings.max_size > 0;
  HYPS_TRY(extras.fast, bundle::read_fast(folder, spec, stage.graph));
  std::error_code absent;
  extras.separate_weights = std::filesystem::exists(folder / "weights.bin.1", absent);
  HYPS_TRY(extras.labels, bundle::text_if_present(folder / "labels.txt"));
  return stage;
}

Result<bundle::Pipeline> read_pipeline(const std::filesystem::path& folder,
                                       const protocol::ModelSpec& spec) {
  bundle::Pipeline pipeline{spec.windows, {}};
  HYPS_CHECK(add_stages(folder, spec, {}, pipeline));
  return pipeline;
}

}  // namespace hyps::manager
