// Profile: how long a device takes for each kind of layer, as formulas. A pure value, JSON in and
// out.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/plan/profile/layer.hpp"
#include "common/plan/profile/regression.hpp"

namespace hyps::profile {

// Of predictions for probes that a fit has not seen.
struct Score {
  double r2 = 0;      // of seconds: 1 is perfect, 0 as good as always saying the mean
  double missed = 0;  // part of the time that was predicted too long or too short
};

struct Fitted {
  Regression regression;                // the best one
  std::map<std::string, Score> scores;  // of each, by its name
  std::size_t samples = 0;
};

// Beside the kinds of layers: how long everything takes over its processor time, by load alone.
inline constexpr const char* kWaiting = "waiting";

struct Profile {
  std::string device;  // whose, with which engine and how many threads (sampler.hpp)
  Load quiet;          // as it mostly was while it was profiled, without pressure
  std::map<std::string, Fitted> kinds;

  // Of processor time. Of a kind that was not measured: as the one whose name it begins with, else
  // as the one that moves its maps and does little else.
  [[nodiscard]] double processor_s(const Layer& layer, const Load& load) const;
  // How many times as long it takes until the result is there, since others have their turns.
  [[nodiscard]] double waiting(const Load& load) const;
};

// R² for each kind of layer and regression, the one that is used marked.
std::string to_table(const Profile& profile);

inline constexpr std::size_t kMostProfileBytes = 8U << 20U;
std::string to_json(const Profile& profile);
// Errors: invalid.
Result<Profile> profile_from_json(const std::string& text);

}  // namespace hyps::profile
