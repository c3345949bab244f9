// A detector's part of the YAML beside a model. What is read is written and read again as the same,
// and outputs that it is checked against are read without a crash, whatever is in them.
#include "common/answer/answer.hpp"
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
  for (const auto& outputs : models) {
    const auto said = answer::parse_detector(text, outputs);
    if (!said.ok()) {
      fuzz::require(!said.error().message.empty(), "an error without a message");
      continue;
    }
    if (!said->detector) continue;
    const std::string yaml = answer::to_yaml(*said->detector);
    const auto again = answer::parse_detector(yaml, outputs);
    fuzz::require(again.ok() && again->detector, "what was written cannot be read: " + yaml);
    fuzz::require(answer::to_yaml(*again->detector) == yaml, "it changes when it is read again");
    fuzz::detect(*said->detector, outputs, text);
  }
  return 0;
}
