// hyps infer --events: tracks the objects in the results of videos.
#pragma once

#include "common/cluster/client/client.hpp"
#include "common/vision/tracking/rechecks.hpp"
#include "services/cli/cli.hpp"

namespace hyps::cli {

struct VideoEvents {
  // Fails unless all files are videos, and none would be overwritten.
  [[nodiscard]] Status check() const;
  // Prints the events. `results` has one for each of `frames`, and gains the tracks. That of a
  // failed frame is empty.
  Status print(const Cli& cli, client::Client& client, const std::vector<std::string>& frames,
               std::vector<ImageResult>& results) const;
  // Writes a copy of each video with the tracks that print() has added.
  [[nodiscard]] Status draw(const std::vector<ImageResult>& results) const;

  std::vector<std::string> files;
  double fps = 0;
  std::string folder;  // For draw().
  tracking::Rules rules;
  Milliseconds timeout{0};  // How long an event waits for its recheck.
  tracking::SharedLabels labels = {};
};

}  // namespace hyps::cli
