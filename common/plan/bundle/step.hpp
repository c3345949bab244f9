// step.json: what `ingest`, a join or `report` does in a plan with regions.
#pragma once

#include <filesystem>
#include <optional>

#include "common/vision/answer/answer.hpp"
#include "common/vision/regions/regions.hpp"

namespace hyps::bundle {

inline constexpr const char* kStepFile = "step.json";

struct Step {
  // Exactly one of these three is set.
  std::optional<regions::Windows> selects_windows = {};
  std::optional<regions::Merging> merges_windows = {};
  std::optional<regions::Crops> attaches = {};
  std::optional<regions::Crops> selects_crops = {};  // Without it, a join gives the job's result.
  // The most regions whose results it can join.
  int max_regions = 0;
  // Set if the step gets that network's outputs instead of its results. It has its own files.
  std::optional<answer::Reader> reader = {};
};

Status write_step(const Step& step, const std::filesystem::path& file);
Result<Step> read_step(const std::filesystem::path& file);

}  // namespace hyps::bundle
