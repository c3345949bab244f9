// Compares a model's result with that of another build of it, such as an accelerator's in int8.
#pragma once

#include "common/vision/types/image_result.hpp"

namespace hyps::answer {

// A box with this score is found by any build. Weaker ones come and go with the rounding, and
// Frigate's servers drop those below 0.4.
inline constexpr double kConfidentScore = 0.6;

struct Agreement {
  std::string difference;  // It is empty if they agree.
  double error = 0;        // Ranks builds that agree, and those that do not.
};

// Whether a wrong build would give another result. An image without objects proves nothing.
bool is_conclusive(const ImageResult& expected, double confident = kConfidentScore);

Agreement compare_builds(const ImageResult& expected, const ImageResult& found,
                         double confident = kConfidentScore);

}  // namespace hyps::answer
