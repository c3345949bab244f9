#include "services/manager/model_folder.hpp"

#include "common/base/file.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "common/model/onnx/onnx.hpp"
#include "services/manager/given_inputs.hpp"

namespace hyps::manager {

namespace {

Result<std::string> text_if_present(const std::filesystem::path& file) {
  constexpr std::size_t kMaxBytes = 16U << 20U;
  std::error_code error;
  if (!std::filesystem::exists(file, error)) return std::string();
  HYPS_TRY(const Blob text, read_file(file, kMaxBytes));
  return std::string(text.text());
}

Result<cnn::Graph> load_graph(const std::filesystem::path& folder, bool half_weights) {
  // With fp16 weights, the client has fixed the inputs.
  if (half_weights) return onnx::load_keeping_fp16(folder / "model.onnx");
  HYPS_TRY(const onnx::GivenInputs given, read_given_inputs(folder));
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

Result<protocol::ModelOptions> linked_options(const std::filesystem::path& folder) {
  HYPS_TRY(const std::string stated, text_if_present(folder / protocol::kRegionsFile));
  if (!stated.empty()) return protocol::decode_options(stated);
  HYPS_TRY(const std::string half, text_if_present(folder / protocol::kHalfWeightsFile));
  HYPS_TRY(const std::string variant, text_if_present(folder / "variant.txt"));
  return protocol::ModelOptions{.half_weights = !half.empty(),
                                .fp16 = variant.find("fp16") != std::string::npos,
                                .scaled_jpeg = variant.find("scaled JPEG") != std::string::npos};
}

Status add_stages(const std::filesystem::path& folder, const protocol::ModelOptions& options,
                  const regions::Crops& crops, bundle::Pipeline& pipeline) {
  HYPS_TRY(pipeline.stages.emplace_back(), read_stage(folder, options));
  pipeline.stages.back().crops = crops;
  for (std::size_t i = 0; i < options.then.size(); ++i) {
    regions::Crops next = bundle::crops_of(options)[i];
    next.parents = crops.parents;
    if (!crops.model.empty()) next.parents.push_back(crops.model);
    HYPS_TRY(const auto linked, unpack_linked(folder, protocol::linked_prefix(i)));
    HYPS_TRY(const protocol::ModelOptions its_options, linked_options(linked));
    const Status status = add_stages(linked, its_options, next, pipeline);
    if (!status) return status.error().about("--then " + next.model);
  }
  return {};
}

}  // namespace

Result<bundle::Stage> read_stage(const std::filesystem::path& folder,
                                 const protocol::ModelOptions& options) {
  bundle::Stage stage;
  HYPS_TRY(stage.graph, load_graph(folder, options.half_weights));
  if (options.fp16) stage.graph.precision = cnn::Precision::fp16;
  bundle::Extras& extras = stage.extras;
  extras.half_weights = options.half_weights;
  HYPS_TRY(extras.fast, bundle::read_fast(folder, stage.graph));
  std::error_code absent;
  extras.separate_weights = std::filesystem::exists(folder / "weights.bin.1", absent);
  HYPS_TRY(extras.labels, text_if_present(folder / "labels.txt"));
  HYPS_TRY(extras.preprocess, text_if_present(folder / "reading.yaml"));
  if (extras.preprocess.empty()) {
    HYPS_TRY(extras.preprocess, text_if_present(folder / "preprocess.yaml"));
  }
  if (options.scaled_jpeg) extras.preprocess += "\njpeg: scaled\n";
  return stage;
}

Result<bundle::Pipeline> read_pipeline(const std::filesystem::path& folder,
                                       const protocol::ModelOptions& options) {
  bundle::Pipeline pipeline{options.windows, {}};
  HYPS_CHECK(add_stages(folder, options, {}, pipeline));
  return pipeline;
}

}  // namespace hyps::manager
