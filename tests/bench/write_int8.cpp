// Saves the network that `--fast` makes, for fast.py, accuracy.py and instructions.sh.
#include <fmt/format.h>

#include "common/base/arguments/arguments.hpp"
#include "services/cli/models/fast_options.hpp"

namespace {

using namespace hyps;

Status write_int8(const cli::ModelFiles& files, const cli::FastOptions& fast,
                  const std::string& out) {
  HYPS_TRY(cli::Model model, cli::load_model(files));
  HYPS_CHECK(cli::make_fast(fast, model));
  return onnx::save(model.graph, out, std::filesystem::path(out).filename().string() + ".bin");
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should end this tool.
int main(int argc, char** argv) {
  const Arguments arguments("Quantises a model as `hyps deploy --fast` does");
  cli::ModelFiles files;
  files.is_fast = true;
  cli::FastOptions fast{true, {}};
  std::string out;
  arguments.option("model", &files.model, "MODEL.onnx").required();
  arguments.option("out", &out, "The ONNX file to write").required();
  arguments.option("--calibrate", &fast.calibrate, "A folder of images, or a video");
  arguments.option("--input", &files.inputs, "The input's shape");
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  const Status status = write_int8(files, fast, out);
  if (!status) fmt::print(stderr, "{}\n", status.error().message);
  return status ? EXIT_SUCCESS : EXIT_FAILURE;
}
