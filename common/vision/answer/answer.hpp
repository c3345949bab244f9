// The report partition: from a network's outputs to the part of the JSON answer that depends on
// them only. README.md says what it holds.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/vision/answer/detector.hpp"

namespace hyps::answer {

// What came with the model to read its outputs by.
struct Reader {
  std::vector<std::string> labels;
  std::optional<Detector> detector;
  std::optional<Task> task = {};  // Only without a detector. If unset, the output's shape decides.
  Pooling pooling = Pooling::usual;
  Probability probability = Probability::none;
};

Task task_of(const Reader& reader, const std::vector<cnn::Value>& outputs);
// Everything but the labels and the validation, as parse_detector() reads it.
std::string to_yaml(const Reader& reader);

// Errors: invalid, if names, classes wanted and outputs do not go together.
Status check(const Reader& reader, const std::vector<cnn::Value>& outputs);

inline constexpr std::int64_t kMaxValuesTold = 4096;  // elements of all outputs together

// Numbers print with enough digits to give the same float back. A score is what the
// model says, and only the rows that it found are told. Errors: invalid, of detect(). REQUIRES: as
// many tensors as outputs.
Result<ImageResult> postprocess(const std::vector<cnn::Value>& outputs,
                                const std::vector<cnn::Tensor>& tensors, const Reader& reader,
                                int top, const image::Placement& placement);
// The same as JSON.
Result<std::string> report(const std::vector<cnn::Value>& outputs,
                           const std::vector<cnn::Tensor>& tensors, const Reader& reader, int top,
                           const image::Placement& placement);

}  // namespace hyps::answer
