// Counts the results of `hyps infer`, for its progress line and its summary.
#pragma once

#include <deque>

#include "common/base/time.hpp"
#include "common/vision/types/image_result.hpp"
#include "services/cli/output/some_names.hpp"

namespace hyps::cli {

class RunSummary {
 public:
  explicit RunSummary(Milliseconds now) : began_(now), samples_{{now, 0}} {}

  void add(const ImageResult& result);
  void add_failure(const std::string& image, const std::string& error) {
    failures_.add(image + ": " + error);
  }
  // "380 of 2000, 4.2 images/s, 6 min left". Both counts include the `earlier` results.
  std::string progress(std::size_t earlier, std::size_t expected, Milliseconds now);
  [[nodiscard]] std::string text(Milliseconds now) const;
  [[nodiscard]] std::string limits_notice() const;

 private:
  Milliseconds began_;
  std::size_t done_ = 0;
  std::deque<std::pair<Milliseconds, std::size_t>> samples_;  // The last two minutes' counts.
  std::map<std::string, std::size_t> labels_;
  ImageResult omitted_;  // It sums the crops, and is cut if any result is.
  SomeNames failures_;
};

}  // namespace hyps::cli
