// The work around a YOLO for one 1080p frame, against OpenCV: decoding, letterboxing and NMS.
#include "common/model/onnx/onnx.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/image/image.hpp"
#include "services/cli/models/model_files.hpp"
#include "tests/bench/support/inputs.hpp"
#include "tests/bench/support/networks.hpp"
#include "tests/bench/support/peer.hpp"
#include "tests/support/program.hpp"

namespace hyps::bench {
namespace {

constexpr std::size_t kAnchors = 8400;
constexpr std::size_t kObjects = 10;

// A YOLO's output with ten candidates for each object, as trained weights would give.
cnn::Tensor detections() {
  Random random(1);
  std::vector<float> values(84 * kAnchors);
  for (float& value : values) value = random.uniform(0, 0.01F);
  for (std::size_t i = 0; i < 10 * kObjects; ++i) {
    const std::size_t anchor = i * 80;
    const std::size_t object = i % kObjects;
    values[anchor] = 40 + 60 * static_cast<float>(object) + random.uniform(0, 2);
    values[kAnchors + anchor] = 320;
    values[2 * kAnchors + anchor] = values[3 * kAnchors + anchor] = 50;
    values[(4 + object) * kAnchors + anchor] = random.uniform(0.3F, 0.9F);
  }
  return cnn::Tensor::floats({1, 84, kAnchors}, std::move(values));
}

// Enlarges the photo to 1080p, as a camera would encode it.
std::filesystem::path make_frame(const std::string& python, const std::string& photo,
                                 const std::filesystem::path& folder) {
  auto frame = folder / "frame.jpg";
  const std::string script =
      "import cv2, sys; cv2.imwrite(sys.argv[2], cv2.resize(cv2.imread(sys.argv[1]), (1920, 1080)),"
      "[cv2.IMWRITE_JPEG_QUALITY, 85])";
  const auto outcome = test::run_program({python, "-c", script, photo, frame.string()});
  if (outcome.code != 0) throw CannotRunHere("give --photo, and a --python that has OpenCV");
  return frame;
}

int compare(const std::string& python, const std::string& photo, const Options& options) {
  const TemporaryFolder folder("hyps-frame");
  cli::ModelFiles files;
  const auto file = file_of("yolo11n", folder.path());
  if (!file) throw CannotRunHere("HYPS_NETWORKS has no yolo11n.onnx");
  files.model = *file;
  const auto model = cli::load_model(files);
  if (!model.ok()) fail(model.error().message);
  const auto frame = make_frame(python, photo, folder.path());
  const Blob jpeg = map_file(frame).value();
  const std::vector outputs{detections()};
  const auto process = [&] {
    const auto input =
        image::ingest(jpeg, model->preprocess, model->graph.inputs, &onnx::parse_tensor).value();
    return answer::report(model->graph.outputs, outputs, model->reader, 5, input.placement).value();
  };
  Peer opencv(fmt::format("'{}' '{}' '{}'", python,
                          (test::source_dir() / "tests/bench/opencv.py").string(), frame.string()),
              outputs[0].data);
  (void)opencv.run_ms();
  if (nlohmann::json::parse(process()).at("detections").size() != kObjects ||
      opencv.output().text() != std::to_string(kObjects)) {
    fail("hyps or OpenCV found the wrong number of objects");
  }
  const auto ours = [&] {
    process();
    return time_ms(process);
  };
  const auto samples = alternate(options.rounds, {ours, [&] { return opencv.run_ms(); }});
  Report report("frame", options);
  report.add({.name = "1080p frame",
              .unit = "ms",
              .a = {"hyps", samples[0]},
              .b = Side{"OpenCV", samples[1]},
              .aim = ratio_at_most(1),
              .more = {{"jpeg_bytes", jpeg.size()}}});
  return report.finish();
}

}  // namespace
}  // namespace hyps::bench

int main(int argc, char** argv) {
  using namespace hyps;
  return bench::run([&] {
    const Arguments arguments("Preprocessing and postprocessing of a frame, against OpenCV");
    bench::Options options;
    options.add_to(arguments);
    std::string python = "/usr/bin/python3";
    std::string photo = test::assets_folder() + "/photos/darknet_dog.jpg";
    arguments.option("--python", &python, "A Python that has OpenCV").show_default();
    arguments.option("--photo", &photo, "The photo that is enlarged to 1080p");
    if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
    return bench::compare(python, photo, options);
  });
}
