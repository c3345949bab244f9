// Boxes in real photos against those of an independent engine, where the folder of pretrained
// models is (HYPS_ASSETS).
#include <gtest/gtest.h>

#include <cmath>
#include <cstdlib>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/model/engine/engine.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/answer/labels.hpp"

namespace hyps::answer {
namespace {

namespace fs = std::filesystem;

struct Expected {
  std::string label;
  double score = 0;
  std::vector<double> corners;
};

Blob content_of(const fs::path& path) {
  const auto file = read_file(path, 1U << 26U);
  EXPECT_TRUE(file.ok()) << path;
  return file.ok() ? *file : Blob();
}

std::map<std::string, std::vector<Expected>> expected_in(const fs::path& table) {
  std::map<std::string, std::vector<Expected>> boxes;
  std::ifstream file(table);
  std::string line;
  std::getline(file, line);
  while (std::getline(file, line)) {
    std::istringstream columns(line);
    std::string photo;
    Expected box;
    std::string number;
    std::getline(columns, photo, '\t');
    std::getline(columns, box.label, '\t');
    std::getline(columns, number, '\t');
    box.score = std::stod(number);
    while (std::getline(columns, number, '\t')) box.corners.push_back(std::stod(number));
    boxes[photo].push_back(box);
  }
  return boxes;
}

void expect_same(const Expected& expected, const nlohmann::json& found,
                 const image::Placement& photo) {
  EXPECT_EQ(found.at("label"), expected.label);
  EXPECT_NEAR(found.at("score").get<double>(), expected.score, 0.01);
  for (std::size_t i = 0; i < 4; ++i) {
    const double side = i % 2 == 0 ? photo.width : photo.height;
    const double clipped = std::clamp(expected.corners[i], 0.0, side);
    EXPECT_NEAR(found.at("box")[i].get<double>(), clipped, 2 * photo.across) << expected.label;
  }
}

TEST(Yolox, FindsWhatAnotherEngineFound) {
  const char* assets = std::getenv("HYPS_ASSETS");  // NOLINT: one thread
  const fs::path folder = assets == nullptr ? "" : fs::path(assets) / "detectors";
  if (assets == nullptr || !fs::exists(folder)) GTEST_SKIP() << "no HYPS_ASSETS/detectors";
  const auto graph = onnx::load(folder / "yolox_nano.onnx");
  ASSERT_TRUE(graph.ok()) << graph.error().message;
  Reader reader;
  reader.labels = parse_labels(std::string(content_of(folder / "coco.labels.txt").text()));
  reader.detector = recognise(graph->inputs, graph->outputs);
  ASSERT_TRUE(reader.detector.has_value());
  ASSERT_TRUE(check(reader, graph->outputs).ok());
  image::Preprocess settings =
      usual_preprocess(*reader.detector, image::usual_preprocess(graph->inputs));
  settings.filter = image::Preprocess::Filter::bilinear;  // The boxes were recorded with Pillow.
  const auto engine = engine::make_onednn_engine(0);
  const auto network = engine->compile(*graph);
  ASSERT_TRUE(network.ok()) << network.error().message;
  const auto photos = expected_in(folder / "yolox_nano.boxes.tsv");
  EXPECT_EQ(photos.size(), 5U);
  for (const auto& [photo, boxes] : photos) {
    const auto made = image::ingest(content_of(folder.parent_path() / "photos" / photo), settings,
                                    graph->inputs, onnx::parse_tensor);
    ASSERT_TRUE(made.ok()) << made.error().message;
    const auto outputs = (*network)->run(made->tensors);
    ASSERT_TRUE(outputs.ok()) << outputs.error().message;
    const auto told = report(graph->outputs, *outputs, reader, 5, made->placement);
    ASSERT_TRUE(told.ok()) << told.error().message;
    const auto found = parse_json(*told).at("detections");
    ASSERT_EQ(found.size(), boxes.size()) << photo << ": " << found.dump();
    for (std::size_t i = 0; i < boxes.size(); ++i) {
      SCOPED_TRACE(photo);
      expect_same(boxes[i], found[i], made->placement);
    }
  }
}

}  // namespace
}  // namespace hyps::answer
