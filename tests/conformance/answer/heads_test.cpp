// Detectors that end in a choice of their own boxes: from predictions to what is told.
#include "tests/support/heads.hpp"

#include <gmock/gmock.h>

#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/model/engine/engine.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/vision/answer/answer.hpp"
#include "tests/support/in_pieces.hpp"

namespace hyps::answer {
namespace {

using ::testing::ElementsAre;

const image::Placement kWhole{.width = 32, .height = 32, .input_width = 32, .input_height = 32};

// Two of a class that overlap, one of another class in the same place, and one elsewhere.
const std::vector<test::Predicted> kSeen{{{8, 8, 16, 16}, {0.75F, 0.125F, 0}},
                                         {{8, 8, 16, 17}, {0.625F, 0, 0}},
                                         {{8, 8, 16, 16}, {0.125F, 0.5F, 0}},
                                         {{20, 20, 28, 28}, {0, 0, 0.375F}}};

// As it is after a file.
cnn::Graph loaded(const cnn::Graph& graph) {
  const TemporaryFolder folder;
  EXPECT_TRUE(onnx::save(graph, folder.path() / "model.onnx").ok());
  auto read = onnx::load(folder.path() / "model.onnx");
  EXPECT_TRUE(read.ok()) << read.error().message;
  return read.ok() ? *read : cnn::Graph();
}

// "class score x1 y1 x2 y2" of each, and the shape of the output.
std::vector<std::string> told(const cnn::Graph& graph, const std::vector<test::Predicted>& seen) {
  const auto engine = engine::make_onednn_engine(1);
  const auto outputs = test::run_whole(graph, {test::predictions(seen)}, *engine);
  EXPECT_TRUE(outputs.ok()) << outputs.error().message;
  if (!outputs.ok()) return {};
  Reader reader;
  reader.detector = usual_detector(Family::finished, graph.outputs);
  const auto text = report(graph.outputs, *outputs, reader, 5, kWhole);
  EXPECT_TRUE(text.ok()) << text.error().message;
  const auto answer = parse_json(*text);
  std::vector<std::string> lines{answer.at("outputs")[0].at("shape").dump()};
  for (const auto& found : answer.at("detections")) {
    lines.push_back(found.at("id").dump() + " " + found.at("score").dump() + " " +
                    found.at("box").dump());
  }
  return lines;
}

TEST(Heads, ThatChooseTheBestTellThem) {
  const cnn::Graph graph = loaded(test::yolov10());
  EXPECT_THAT(told(graph, kSeen),
              ElementsAre("[1,4,6]", "0 0.75 [8.0,8.0,16.0,16.0]", "0 0.625 [8.0,8.0,16.0,17.0]",
                          "1 0.5 [8.0,8.0,16.0,16.0]", "2 0.375 [20.0,20.0,28.0,28.0]"));
  EXPECT_THAT(told(graph, {}), ElementsAre("[1,4,6]"));
}

TEST(Heads, ThatSuppressAndFillUpTellWhatIsThere) {
  const cnn::Graph graph = loaded(test::ultralytics_nms());
  EXPECT_TRUE(recognise(graph.inputs, graph.outputs).has_value());
  EXPECT_THAT(told(graph, kSeen),
              ElementsAre("[1,5,6]", "0 0.75 [8.0,8.0,16.0,16.0]", "1 0.5 [8.0,8.0,16.0,16.0]",
                          "2 0.375 [20.0,20.0,28.0,28.0]"));
  EXPECT_THAT(told(graph, {}), ElementsAre("[1,5,6]"));
}

TEST(Heads, ThatGiveARowForEachBoxTellAsManyAsThereAre) {
  const cnn::Graph graph = loaded(test::yolov7_end2end());
  EXPECT_EQ(graph.outputs[0].shape, (cnn::Shape{test::kBoxes, 7}));
  EXPECT_TRUE(recognise(graph.inputs, graph.outputs).has_value());
  EXPECT_THAT(told(graph, kSeen),
              ElementsAre("[3,7]", "0 0.75 [8.0,8.0,16.0,16.0]", "1 0.5 [8.0,8.0,16.0,16.0]",
                          "2 0.375 [20.0,20.0,28.0,28.0]"));
  EXPECT_THAT(told(graph, {}), ElementsAre("[0,7]"));
}

TEST(Heads, GiveTheSameInPieces) {
  for (const auto& head : {test::yolov10(), test::ultralytics_nms(), test::yolov7_end2end()}) {
    const auto tally = test::expect_plans_equal_the_whole(loaded(head), 10);
    EXPECT_GT(tally.horizontal, 0);
    EXPECT_EQ(tally.identical, tally.plans);
  }
}

}  // namespace
}  // namespace hyps::answer
