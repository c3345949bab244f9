// One run of `hyps infer`: sends the images, and prints, saves and draws their results.
#pragma once

#include "services/cli/cluster/interview.hpp"
#include "services/cli/cluster/video_events.hpp"

namespace hyps::cli {

struct InferRun {
  std::vector<std::string> images;
  Interview::Manner manner;
  int timeout_s = -1;  // By default, it depends on `save`.
  double fps = 0;
  int top = 0;  // 0 is one class, or ten detections.
  bool recursive = false;
  std::vector<std::string> excluded, included;
  std::string draw;  // A folder. This and the following paths may be empty.
  std::string save;
  std::string coco;
  std::string annotations;
  std::optional<tracking::Rules> events;
};

// Returns the exit code. After SIGINT or SIGTERM, it completes its output and dies of that signal.
Result<int> infer(const Cli& cli, const InferRun& options);

}  // namespace hyps::cli
