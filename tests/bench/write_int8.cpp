// Saves the network that `--fast --calibrate` makes, for accuracy.py and instructions.sh.
#include <fmt/format.h>

#include "common/base/arguments/arguments.hpp"
#include "services/cli/models/fast_options.hpp"

namespace {

using namespace hyps;

Status write_int8(const cli::ModelFiles& files, const std::string& images, const std::string& out) {
  HYPS_TRY(const cli::Model model, cli::load_model(files));
  HYPS_TRY(const auto fast, cli::make_fast({true, {images}}, model));
  if (!fast || !fast->int8) return invalid("there is no int8 network to write");
  return onnx::save(*fast->int8, out, std::filesystem::path(out).filename().string() + ".bin");
}

}  // namespace

// NOLINTNEXTLINE(bugprone-exception-escape): an exception should end this tool.
int main(int argc, char** argv) {
  const Arguments arguments("Quantises a model as `hyps deploy --fast --calibrate` does");
  cli::ModelFiles files;
  std::string images;
  std::string out;
  arguments.option("model", &files.model, "MODEL.onnx").required();
  arguments.option("images", &images, "A folder of images, or a video").required();
  arguments.option("out", &out, "The ONNX file to write").required();
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  const Status status = write_int8(files, images, out);
  if (!status) fmt::print(stderr, "{}\n", status.error().message);
  return status ? EXIT_SUCCESS : EXIT_FAILURE;
}
