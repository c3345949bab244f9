// `hyps deploy` with --fast, with --precision, with --input for a detector of a fixed size, and
// with scaled JPEGs.
#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/vision/image/image.hpp"
#include "tests/integration/cli/up.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;
using testing::Not;

class SpeedOptions : public Up {
 protected:
  // On a PC, naming XNNPACK enables its emulation of fp16.
  void start_with(const std::string& engine) {
    up_ = Process(
        command(engine, {"up", "--workers", "2", "--dir", (home_.path() / "up").string()}), log());
    for (int waited = 0; text_of(log()).find("The cluster is up") == std::string::npos; ++waited) {
      ASSERT_TRUE(up_.running() && waited < 600) << text_of(log());
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  }
  std::vector<std::string> command(const std::string& engine,
                                   const std::vector<std::string>& words) {
    auto all = hyps_command(home_.path(), words);
    all.insert(all.begin() + 3, "HYPS_ENGINE=" + engine);
    return all;
  }
  bool has_fp16() {
    return run_program(
               command("xnnpack", {"run", shapes_, "--input", star_, "--precision", "fp16"}))
        .errors.empty();
  }
  Outcome deploy_fp16(const std::string& model, std::vector<std::string> more = {}) {
    more.insert(more.begin(), {"deploy", model, "--precision", "fp16"});
    return hyps(more);
  }
  static nlohmann::json json_of(const Outcome& outcome) {
    EXPECT_EQ(outcome.code, 0) << outcome.errors;
    const auto json = nlohmann::json::parse(outcome.output);
    return json.is_array() ? json.at(0) : json;
  }

  const std::string shapes_ = source("models/shapes.onnx").string();
  const std::string star_ = source("models/images/star.jpg").string();
};

TEST_F(SpeedOptions, WorkersWithFp16ComputeInIt) {
  if (!has_fp16()) GTEST_SKIP() << "this processor has no fp16 arithmetic";
  ASSERT_NO_FATAL_FAILURE(start_with("xnnpack"));
  const auto digest = [&] {
    const auto result = json_of(hyps({"infer", star_, "-o", "json"}));
    EXPECT_EQ(result.at("top").at(0).at("label"), "star");
    return result.at("outputs").at(0).at("digest");
  };
  EXPECT_THAT(hyps({"deploy", shapes_}).errors, HasSubstr("2 of the workers have fp16"));
  const auto exact = digest();
  const auto revision = [&] {
    return json_of(hyps({"get", "models", "-o", "json"})).at("models").at(0).at("revision");
  };
  const auto exact_revision = revision();

  const Outcome deployed = deploy_fp16(shapes_);
  ASSERT_EQ(deployed.code, 0) << deployed.errors;
  EXPECT_THAT(deployed.errors, HasSubstr("features differ from fp32 by 0."));
  EXPECT_THAT(deployed.errors, Not(HasSubstr("was not used")));
  const auto local = json_of(run_program(
      command("xnnpack", {"run", shapes_, "--input", star_, "--precision", "fp16", "-o", "json"})));
  EXPECT_EQ(digest(), local.at("outputs").at(0).at("digest"));
  EXPECT_NE(digest(), exact);
  EXPECT_NE(revision(), exact_revision);

  ASSERT_EQ(deploy_fp16(shapes_, {"--strategy", "stages", "--weights", "half"}).code, 0);
  EXPECT_NE(digest(), exact);
  const std::string models = hyps({"get", "models", "-o", "json"}).output;
  EXPECT_THAT(models, HasSubstr(R"("precision": "fp16")"));
  EXPECT_THAT(models, Not(HasSubstr("trial-")));
}

TEST_F(SpeedOptions, AModelThatOverflowsIsRefused) {
  if (!has_fp16()) GTEST_SKIP() << "this processor has no fp16 arithmetic";
  ASSERT_NO_FATAL_FAILURE(start_with("xnnpack"));
  cnn::Graph graph;
  graph.inputs = {{"x", cnn::DType::f32, {1, 3, 16, 16}}};
  graph.outputs = {{"y", cnn::DType::f32, {}}};
  graph.weights["w"] = cnn::Tensor::floats({3, 3, 1, 1}, std::vector<float>(9, 1000));
  graph.nodes = {{"Conv", "first", {"x", "w"}, {"a"}, {}},
                 {"Conv", "second", {"a", "w"}, {"b"}, {}},
                 {"Sigmoid", "last", {"b"}, {"y"}, {}}};
  const auto file = home_.path() / "large.onnx";
  ASSERT_TRUE(cnn::infer_shapes(graph).ok() && onnx::save(graph, file).ok());
  const Outcome refused = deploy_fp16(file.string());
  EXPECT_NE(refused.code, 0);
  EXPECT_THAT(refused.errors, HasSubstr("exceeds 65504"));
  EXPECT_THAT(hyps({"get", "models", "-o", "json"}).output, Not(HasSubstr("precision")));
}

TEST_F(SpeedOptions, WorkersWithoutFp16ComputeInFp32) {
  ASSERT_NO_FATAL_FAILURE(start_with("onednn"));
  EXPECT_THAT(deploy_fp16(shapes_, {"--replicas", "2"}).errors, HasSubstr("would be accused"));
  EXPECT_THAT(deploy_fp16(shapes_, {"--known", star_}).errors, HasSubstr("would be accused"));
  EXPECT_THAT(deploy_fp16(shapes_, {"--strategy", "ftp-share"}).errors,
              HasSubstr("uncut or vertically cut"));
  EXPECT_THAT(deploy_fp16(shapes_).errors, HasSubstr("no safe-zone worker with fp16"));
  ASSERT_EQ(deploy_fp16(shapes_, {"--no-test"}).code, 0);
  const auto exact =
      json_of(run_program(command("onednn", {"run", shapes_, "--input", star_, "-o", "json"})));
  EXPECT_EQ(json_of(hyps({"infer", star_, "-o", "json"})).at("outputs"), exact.at("outputs"));
}

TEST_F(SpeedOptions, Int8IsForQuantisedModelsWithoutReplicas) {
  const std::string cases = assets_folder() + "/../cases/models/quant_qdq_int8_classifier";
  if (!std::filesystem::exists(cases + ".onnx")) GTEST_SKIP() << "no HYPS_ASSETS/../cases";
  ASSERT_NO_FATAL_FAILURE(start_with("auto"));
  EXPECT_THAT(hyps({"deploy", shapes_, "--precision", "int8"}).errors,
              HasSubstr("quantize_static"));
  EXPECT_THAT(hyps({"deploy", cases + ".onnx", "--precision", "int8", "--replicas", "2"}).errors,
              HasSubstr("would be accused"));
  ASSERT_EQ(
      hyps({"deploy", cases + ".onnx", "--precision", "int8", "--preprocess", "imagenet"}).code, 0);
  EXPECT_THAT(hyps({"get", "models", "-o", "json"}).output, HasSubstr(R"("precision": "int8")"));
  EXPECT_EQ(json_of(hyps({"infer", star_, "-o", "json"})).at("outputs"),
            json_of(hyps({"run", cases + ".onnx", "--input", star_, "--precision", "int8",
                          "--preprocess", "imagenet", "-o", "json"}))
                .at("outputs"));
}

TEST_F(SpeedOptions, AFixedYoloIsDeployedAtAnotherSize) {
  const std::string model = assets_folder() + "/detectors/yolox_nano.onnx";
  if (!std::filesystem::exists(model)) GTEST_SKIP() << "no HYPS_ASSETS/detectors";
  const std::string photo = assets_folder() + "/photos/darknet_dog.jpg";
  ASSERT_NO_FATAL_FAILURE(start_with("auto"));
  const Outcome deployed = hyps({"deploy", model, "--input", "1x3x320x416"});
  ASSERT_EQ(deployed.code, 0) << deployed.errors;
  const auto result = json_of(hyps({"infer", photo, "-o", "json"}));
  EXPECT_EQ(result.at("outputs").at(0).at("shape").at(1), 40 * 52 + 20 * 26 + 10 * 13);
  const auto square =
      json_of(hyps({"run", model, "--input", photo, "-o", "json"})).at("detections").at(0);
  const auto& found = result.at("detections").at(0);
  EXPECT_EQ(found.at("id"), square.at("id"));
  for (std::size_t i = 0; i < 4; ++i)
    EXPECT_NEAR(found.at("box").at(i).get<double>(), square.at("box").at(i).get<double>(), 10);
  EXPECT_THAT(hyps({"bench", model, "--input", "1x3x300x416"}).errors,
              HasSubstr("multiples of 32"));
}

TEST_F(SpeedOptions, FastGivesEachImageItsOwnShapeAndSaysWhatTheWorkersChose) {
  const std::string model = assets_folder() + "/detectors/yolox_nano.onnx";
  if (!std::filesystem::exists(model)) GTEST_SKIP() << "no HYPS_ASSETS/detectors";
  const std::string photo = assets_folder() + "/photos/darknet_dog.jpg";
  const std::string portrait = home_.path() / "portrait.jpg";
  const image::Image grey{90, 160, std::vector<std::uint8_t>(std::size_t{3} * 90 * 160, 100)};
  ASSERT_TRUE(write_file(portrait, image::to_jpeg(grey).value()).ok());
  ASSERT_NO_FATAL_FAILURE(start_with("onednn"));
  const Outcome deployed = hyps({"deploy", model, "--fast", "--calibrate", photo});
  ASSERT_EQ(deployed.code, 0) << deployed.errors;
  EXPECT_THAT(deployed.errors, HasSubstr("calibration needs 30"));
  EXPECT_THAT(deployed.errors, HasSubstr("agree with fp32 by 9"));
  EXPECT_THAT(deployed.errors, HasSubstr("int8 on "));
  EXPECT_THAT(hyps({"describe", "model", "yolox_nano"}).output, HasSubstr("ARITHMETIC"));
  EXPECT_THAT(hyps({"get", "workers", "-o", "json"}).output, Not(HasSubstr("int8")));
  EXPECT_THAT(hyps({"export"}).output, HasSubstr("fast: true"));

  const auto result = json_of(hyps({"infer", photo, "-o", "json"}));
  EXPECT_EQ(result.at("outputs").at(0).at("shape").at(1), 40 * 52 + 20 * 26 + 10 * 13);
  EXPECT_THAT(
      hyps({"get", "output", result.at("job").get<std::string>(), "--dir", home_.path()}).errors,
      HasSubstr("--keep-outputs"));
  EXPECT_EQ(json_of(hyps({"infer", portrait, "-o", "json"})).at("outputs").at(0).at("shape").at(1),
            52 * 32 + 26 * 16 + 13 * 8);
  const auto local = json_of(
      run_program(command("onednn", {"run", model, "--input", photo, "--fast", "-o", "json"})));
  EXPECT_EQ(local.at("detections"), result.at("detections"));

  const auto best = [&](const std::vector<std::string>& words) {
    return json_of(hyps(words)).at("detections").at(0);
  };
  // The limit below was measured with this decoding and this filter on both sides.
  const std::string scaled = home_.path() / "scaled.yaml";
  ASSERT_TRUE(write_file(scaled, "jpeg: scaled\nfilter: bilinear").ok());
  ASSERT_EQ(hyps({"deploy", model, "--fast", "--windows", "2x1", "--preprocess", scaled}).code, 0);
  EXPECT_THAT(hyps({"describe", "model", "yolox_nano"}).output, HasSubstr("ARITHMETIC"));
  const auto exact = best(
      {"run", model, "--input", photo, "--windows", "2x1", "--preprocess", scaled, "-o", "json"});
  const auto found = best({"infer", photo, "-o", "json"});
  EXPECT_EQ(found.at("id"), exact.at("id"));
  EXPECT_NE(found.at("score"), exact.at("score"));
  for (std::size_t i = 0; i < 4; ++i)
    EXPECT_NEAR(found.at("box").at(i).get<double>(), exact.at("box").at(i).get<double>(), 10);
}

TEST_F(SpeedOptions, FastQuantisesAModelAndRefusesWhatNeedsExactResults) {
  ASSERT_NO_FATAL_FAILURE(start_with("auto"));
  const auto errors_with = [&](std::vector<std::string> options) {
    options.insert(options.begin(), {"deploy", shapes_, "--fast"});
    return hyps(options).errors;
  };
  EXPECT_THAT(errors_with({"--known", star_}), HasSubstr("use --replicas instead"));
  EXPECT_THAT(errors_with({"--strategy", "stages"}), HasSubstr("runs the whole network"));
  EXPECT_THAT(errors_with({"--calibrate", "nothing"}),
              HasSubstr("no such folder, video or camera"));
  EXPECT_THAT(hyps({"deploy", shapes_, "--calibrate", star_}).errors, HasSubstr("needs --fast"));

  const auto folder = home_.path() / "images";
  std::filesystem::create_directory(folder);
  for (int i = 0; i < 30; ++i) {
    for (const std::string name : {"star", "heart"}) {
      std::filesystem::copy(source("models/images/" + name + ".jpg"),
                            folder / (std::to_string(i) + name + ".jpg"));
    }
  }
  ASSERT_TRUE(write_file(folder / "broken.jpg", "\xff\xd8\xff").ok());
  const std::string report = errors_with({"--calibrate", folder});
  EXPECT_THAT(report, HasSubstr("broken.jpg is skipped"));
  EXPECT_THAT(report, HasSubstr("30 objects in 30 test images agree with fp32"));
  EXPECT_THAT(report, HasSubstr("int8 on "));
  EXPECT_EQ(json_of(hyps({"infer", star_, "-o", "json"})).at("top").at(0).at("label"), "star");
  EXPECT_THAT(errors_with({"--weights", "half"}), HasSubstr("int8 on "));
  EXPECT_EQ(json_of(hyps({"infer", star_, "-o", "json"})).at("top").at(0).at("label"), "star");
}

TEST_F(SpeedOptions, TheYamlReducesLargeJpegsAsInHypsRun) {
  const std::string model = assets_folder() + "/detectors/yolox_nano.onnx";
  if (!std::filesystem::exists(model)) GTEST_SKIP() << "no HYPS_ASSETS/detectors";
  image::Image large{1664, 832, {}};
  for (int i = 0; i < 3 * large.width * large.height; ++i)
    large.rgb.push_back(static_cast<std::uint8_t>(i / 7));
  const std::string photo = home_.path() / "large.jpg";
  const std::string scaled = home_.path() / "scaled.yaml";
  ASSERT_TRUE(write_file(photo, image::to_jpeg(large).value()).ok());
  ASSERT_TRUE(write_file(scaled, "jpeg: scaled").ok());
  ASSERT_NO_FATAL_FAILURE(start_with("auto"));
  std::vector<nlohmann::json> outputs;
  for (const auto& settings : {std::vector<std::string>(), {"--preprocess", scaled}}) {
    const auto with_settings = [&](std::vector<std::string> words) {
      words.insert(words.end(), settings.begin(), settings.end());
      return hyps(words);
    };
    ASSERT_EQ(with_settings({"deploy", model, "--strategy", "whole"}).code, 0);
    outputs.push_back(json_of(hyps({"infer", photo, "-o", "json"})).at("outputs"));
    EXPECT_EQ(json_of(with_settings({"run", model, "--input", photo, "-o", "json"})).at("outputs"),
              outputs.back());
  }
  EXPECT_NE(outputs[0], outputs[1]);
}

TEST_F(SpeedOptions, OtherModelsAreRefusedWithTheExportCommand) {
  const Outcome refused = hyps({"bench", shapes_, "--input", "1x3x32x64"});
  EXPECT_NE(refused.code, 0);
  EXPECT_THAT(refused.errors, HasSubstr("not a recognised YOLO"));
  EXPECT_THAT(refused.errors, HasSubstr("torch.zeros(1, 3, 32, 64)"));
}

}  // namespace
}  // namespace hyps::test
