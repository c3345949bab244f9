// hyps make-model: well-known topologies with seeded weights.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>

#include "common/base/file.hpp"
#include "common/base/units.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/model/zoo/zoo.hpp"
#include "common/vision/answer/detector.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {

namespace {

struct MakeModelOptions {
  std::string name;
  std::string file;
  std::uint64_t seed = 1;
};

// A detector has its family's preprocessing. Settings that the user has written are kept.
Status write_made_settings(const cnn::Graph& graph, std::filesystem::path file) {
  if (answer::recognise(graph.inputs, graph.outputs) ||
      std::filesystem::exists(file.replace_extension(".yml")) ||
      std::filesystem::exists(file.replace_extension(".yaml")))
    return {};
  return write_file(file, "preprocessing: imagenet\n");
}

// The weights have no mark, but the model that this command replaces names its own.
Status check_weights_output(const std::filesystem::path& model, const std::string& weights) {
  const auto earlier = onnx::external_files(model);
  if (earlier && std::ranges::count(*earlier, weights) > 0) return {};
  return check_derived_output(model.parent_path() / weights);
}

Result<int> run(const MakeModelOptions& options) {
  const std::filesystem::path file = options.file;
  const std::string weights = file.stem().string() + ".weights";
  HYPS_CHECK(check_weights_output(file, weights));
  HYPS_TRY(const cnn::Graph graph, [&] {
    Progress progress("making " + options.name);
    progress.note("generating weights");
    return zoo::make(options.name, options.seed);
  }());
  HYPS_CHECK(onnx::save(graph, file, weights));
  HYPS_CHECK(write_made_settings(graph, file));
  const cnn::Cost cost = cnn::cost_of(graph);
  fmt::print("{}: {} parameters, {} of weights, {} flop per image\n", options.file,
             format_count(cost.parameters), format_bytes(cost.weight_bytes),
             format_count(cost.flops));
  return kOk;
}

}  // namespace

void add_make_model(Cli& cli) {
  auto options = std::make_shared<MakeModelOptions>();
  const Arguments verb =
      cli.add_verb("make-model", "Write a well-known architecture with random weights", false);
  verb.option("name", &options->name, "Name").required().one_of(zoo::names());
  verb.option("-o,--output", &options->file, "File to write; weights and settings go beside it")
      .required();
  verb.option("--seed", &options->seed, "Random seed for the weights").show_default();
  cli.when_given(verb, [options] { return run(*options); });
}

}  // namespace hyps::cli
