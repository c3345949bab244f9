// Decides whether a server may compute tasks, and in which format (README.md, "Tests"). It is pure.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "common/base/time.hpp"
#include "common/cluster/protocol/accelerators.hpp"
#include "common/vision/answer/agreement.hpp"

namespace hyps::accelerators {

struct Sample {
  protocol::AcceleratorSample given;
  ImageResult expected;
};
using SamplePtr = std::shared_ptr<const Sample>;

class Examiner {
 public:
  struct Test {
    SamplePtr sample;                  // If it is null, the server is only asked for the model.
    std::vector<std::size_t> formats;  // To be tried in this order.
  };
  // One for each format that was tried. It may end early, at an error.
  using Outcomes = std::vector<Result<ImageResult>>;

  // `known` is the image that an earlier examiner of the same server has left.
  Examiner(std::size_t formats, double confident, SamplePtr known);

  void take(SamplePtr sample);
  // The server has failed at a task, or when it was asked for the model.
  void fail(const std::string& problem, Milliseconds now);
  [[nodiscard]] std::optional<Test> next_test(Milliseconds now);
  void conclude(const Test& test, const Outcomes& outcomes, Milliseconds now);

  [[nodiscard]] protocol::AcceleratorState state() const;
  [[nodiscard]] std::string problem() const;
  // The format that has agreed best so far.
  [[nodiscard]] std::optional<std::size_t> format() const;
  [[nodiscard]] const SamplePtr& known() const { return known_; }

 private:
  [[nodiscard]] std::vector<std::size_t> formats_to_try() const;
  void note_sample(const std::string& difference);

  const std::size_t formats_;
  const double confident_;
  SamplePtr known_;
  SamplePtr pending_;
  std::map<std::size_t, double> errors_;  // The sum for each format that has passed `known_`.
  int comparisons_ = 0;                   // How many samples have compared those formats.
  std::string failure_;                   // Why it has not passed `known_` since.
  std::deque<std::string> differences_;   // One for each recent sample; empty if it agreed.
  bool passes_ = false;
  bool has_served_ = false;
  bool known_is_empty_ = false;
  Milliseconds next_test_{0};
  Milliseconds pause_{0};
  Milliseconds failed_at_{0};
};

}  // namespace hyps::accelerators
