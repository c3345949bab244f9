// The task `text`: greedy CTC decoding. Class 0 is the blank, and class i is line i of the labels.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"

namespace hyps::answer {

// The number of classes in the first output, including the blank. Errors: invalid.
Result<std::int64_t> ctc_classes(const std::vector<cnn::Value>& outputs);
// Errors: invalid, also if the characters do not match the classes.
Status check_ctc(const std::vector<cnn::Value>& outputs,
                 const std::vector<std::string>& characters);

struct Text {
  std::string text;
  double score = 0;  // The mean probability of its characters, or 0 without any.
};

// REQUIRES: check_ctc() succeeds. Errors: invalid, if a score is NaN or infinite.
Result<Text> decode_ctc(const cnn::Tensor& scores, const std::vector<std::string>& characters);

}  // namespace hyps::answer
