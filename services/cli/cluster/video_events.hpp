// hyps infer --events: tracks the objects in the results of videos.
#pragma once

#include "common/vision/tracking/scene.hpp"
#include "services/cli/cli.hpp"

namespace hyps::cli {

struct VideoEvents {
  // Fails unless all files are videos, and none would be overwritten.
  [[nodiscard]] Status check() const;
  // Prints the events and any failures. `results` has one for each frame, and gains the tracks.
  Status print(const Cli& cli, nlohmann::json& results) const;
  // Writes a copy of each video with the tracks that print() has added.
  [[nodiscard]] Status draw(const nlohmann::json& results) const;

  std::vector<std::string> files;
  double fps = 0;
  std::string folder;  // For draw().
  tracking::Scene::Options scene;
};

}  // namespace hyps::cli
