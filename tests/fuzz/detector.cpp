// A detector's part of the YAML beside a model. What is read is written and read again as the same,
// and outputs that it is checked against are read without a crash, whatever is in them.
#include <fuzzer/FuzzedDataProvider.h>

#include "common/vision/answer/answer.hpp"
#include "tests/fuzz/check.hpp"

namespace hyps::fuzz {
namespace {

void detect(const answer::Detector& detector, const std::vector<cnn::Value>& outputs,
            const std::string& text) {
  const answer::Reader reader{{}, detector};
  if (!answer::check(reader, outputs).ok()) return;
  std::vector<cnn::Tensor> tensors;
  for (const cnn::Value& output : outputs) {
    std::string bytes = text + "\x3f\x80";
    while (bytes.size() < static_cast<std::size_t>(output.bytes())) bytes += bytes;
    bytes.resize(static_cast<std::size_t>(output.bytes()));
    tensors.push_back({output.type, output.shape, Blob::copy_of(bytes)});
  }
  const image::Placement placement{64, 48, 0, 8, 1, 1, 64, 64};
  const auto told = answer::report(outputs, tensors, reader, 5, placement);
  require(told.ok() || !told.error().message.empty(), "an error without a message");
}

void check_settings(const std::string& text, const std::vector<cnn::Value>& outputs,
                    const std::string& values) {
  const auto said = answer::parse_detector(text, outputs);
  if (!succeeded(said) || !said->detector) return;
  const std::string yaml = answer::to_yaml(*said->detector);
  const auto again = answer::parse_detector(yaml, outputs);
  require(again.ok() && again->detector, "what was written cannot be read: " + yaml);
  require(answer::to_yaml(*again->detector) == yaml, "it changes when it is read again: " + yaml);
  detect(*said->detector, outputs, values);
}

// Mutated text seldom combines several valid keys, so the input also chooses among them.
std::string choose_layout(FuzzedDataProvider& choices) {
  static const std::vector<std::pair<std::string, std::vector<std::string>>> keys{
      {"detector", {"yolov8", "yolov5",      "yolox",      "yolov5_grids", "yolov8_grids",
                    "yolov3", "yolov2",      "ssd",        "finished",     "rtdetr",
                    "detr",   "rfdetr",      "nanodet",    "ssd_priors",   "nanodet_plus",
                    "yunet",  "yolov5_rows", "retinaface", "scrfd",        "blazeface"}},
      {"task", {"detect", "pose", "segment", "obb"}},
      {"outputs",
       {"[a]", "[a, b]", "[b, a, c]", "[[a], [b]]", "[[a, b], [c, d]]", "[a, a]", "[a, a, b]"}},
      {"axes", {"boxes_first", "boxes_last", "either", "grid", "grid_channels_last"}},
      {"columns",
       {"[box, scores]", "[scores, box]", "[box, objectness, scores]", "[box, score]",
        "[batch, box, class, score]", "[box, objectness, keypoints, scores]",
        "[keypoints, score, box]"}},
      {"box",
       {"corners", "centre", "rows_first", "cell_offsets", "prior_offsets", "anchors_exp",
        "anchors_in_cells", "anchors_squared", "distances", "distances_from_corner",
        "unclipped_prior_offsets", "pixel_offsets"}},
      {"activation", {"none", "sigmoid", "softmax"}},
      {"background", {"none", "first", "last"}},
      {"objectness", {"product", "geometric_mean"}},
      {"per_box", {"best", "all"}},
      {"unit", {"pixels", "fractions"}},
      {"bins", {"1", "2", "16", "256"}},
      {"strides", {"[16]", "[8, 16]", "[32, 8]", "[1024]", "[1]"}},
      {"per_cell", {"[2]", "[2, 6]", "[64]"}},
      {"priors", {"[[10]]", "[[10, 16], [32]]", "[[4096], [1], [1]]"}},
      {"anchors", {"[[1, 2]]", "[[1, 2], [3, 4]]", "[[1, 2], [3, 4], [5, 6]]"}},
      {"keypoints", {"[1, 2]", "[4, 2]", "[2, 3]"}},
      {"score", {"0.001"}}};
  std::string text;
  for (const auto& [key, values] : keys) {
    const auto choice = choices.ConsumeIntegralInRange<std::size_t>(0, 3 * values.size() - 1);
    if (choice < 2 * values.size() && !text.empty()) continue;
    text += key + ": " + values[choice % values.size()] + "\n";
  }
  return text;
}

std::vector<cnn::Value> choose_outputs(FuzzedDataProvider& choices) {
  using cnn::DType;
  std::vector<cnn::Value> outputs(choices.ConsumeIntegralInRange<std::size_t>(1, 4));
  char name = 'a';
  for (cnn::Value& output : outputs) {
    output.name = std::string(1, name++);
    output.type = choices.PickValueInArray({DType::f32, DType::f32, DType::i64, DType::u8});
    if (choices.ConsumeBool()) output.shape.push_back(1);
    for (int axes = choices.ConsumeIntegralInRange(0, 4); axes > 0; --axes) {
      const int most = output.bytes() < 2000 ? 84 : 1;
      output.shape.push_back(choices.ConsumeIntegralInRange(0, most));
    }
  }
  return outputs;
}

}  // namespace
}  // namespace hyps::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  using cnn::DType;
  const std::vector<std::vector<cnn::Value>> models{
      {{"rows", DType::f32, {1, 84, 8}}},
      {{"grid", DType::f32, {1, 16, 4, 4}}, {"finer", DType::f32, {1, 16, 8, 8}}},
      {{"boxes", DType::f32, {1, 9, 4}}, {"scores", DType::f32, {1, 9, 3}}},
      {{"boxes", DType::f32, {9, 4}}, {"scores", DType::f32, {9}}, {"labels", DType::i64, {9}}},
      {{"rows", DType::f32, {1, 8, 84}}, {"prototypes", DType::f32, {1, 2, 16, 16}}},
      {{"logits", DType::f32, {1, 9, 3}}, {"pred_boxes", DType::f32, {1, 9, 4}}},
      {{"finished", DType::f32, {1, 9, 6}}}};
  const std::string text = fuzz::text_of(data, size);
  for (const auto& outputs : models) fuzz::check_settings(text, outputs, text);
  FuzzedDataProvider choices(data, size);
  const std::string layout = fuzz::choose_layout(choices);
  const std::vector<cnn::Value> outputs = fuzz::choose_outputs(choices);
  fuzz::check_settings(layout, outputs, choices.ConsumeRemainingBytesAsString());
  return 0;
}
