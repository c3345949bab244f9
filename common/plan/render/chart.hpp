// A picture of who computes what when: of a prediction, of a job that was computed, or of both.
#pragma once

#include <string>
#include <vector>

#include "common/plan/planning/planning.hpp"

namespace hyps::planning {

struct Lane {
  std::string title;  // "predicted"
  std::vector<Slot> slots;
};

// SVG, a line for each worker of each lane over one axis of time: light while a partition's inputs
// and results travel, dark while it is computed.
std::string to_svg(const std::string& title, const std::vector<Lane>& lanes);

struct Bar {
  std::string name;
  std::string text;
  double from_s = 0;
  double to_s = 0;
  bool is_failure = false;
};

// SVG with the caption's sentences, and a line for each bar.
std::string to_svg(const std::string& title, const std::string& caption,
                   const std::vector<Bar>& bars);

}  // namespace hyps::planning
