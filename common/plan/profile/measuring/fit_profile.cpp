#include "common/plan/profile/measuring/fit_profile.hpp"

#include <algorithm>
#include <numeric>

#include "common/plan/profile/measuring/fitting.hpp"
#include "common/plan/profile/measuring/scores.hpp"

namespace hyps::profile {

namespace {

constexpr std::size_t kParts = 5;
constexpr std::size_t kLeastSamples = 20;  // of a kind; else it is predicted as another one
constexpr double kLeastSeconds = 2e-7;     // of a layer that costs nothing: logarithms want more

struct Data {
  std::vector<std::vector<double>> rows;
  std::vector<double> seconds;
  std::vector<std::uint64_t> probes;

  void add(std::uint64_t probe, const Features& features, double value) {
    rows.emplace_back(features.begin(), features.end());
    seconds.push_back(value);
    probes.push_back(probe);
  }
};

// Layers of one probe ran under one load, and are in one part.
Score cross_validated(Method method, const Data& data) {
  std::vector<double> predicted(data.rows.size());
  for (std::size_t part = 0; part < kParts; ++part) {
    std::vector<std::vector<double>> rows;
    std::vector<double> seconds;
    const auto is_held_back = [&](std::size_t i) { return data.probes[i] / 2 % kParts == part; };
    for (std::size_t i = 0; i < data.rows.size(); ++i) {
      if (is_held_back(i)) continue;
      rows.push_back(data.rows[i]);
      seconds.push_back(data.seconds[i]);
    }
    if (rows.empty()) continue;
    const Regression regression = fit(method, rows, seconds);
    for (std::size_t i = 0; i < data.rows.size(); ++i) {
      if (is_held_back(i)) predicted[i] = regression(data.rows[i]);
    }
  }
  return score_of(data.seconds, predicted);
}

Features load_alone(Features features) {
  std::fill_n(features.begin(), kLayerFeatures.size(), 0);
  return features;
}

Fitted best_fit(const Data& data) {
  Fitted fitted;
  fitted.samples = data.rows.size();
  double least = 0;
  Method best = Method::linear;
  for (std::size_t i = 0; i < kMethodNames.size(); ++i) {
    const auto method = static_cast<Method>(i);
    const Score score = cross_validated(method, data);
    fitted.scores[std::string(kMethodNames[i])] = score;
    if (i == 0 || score.missed < least) {
      least = score.missed;
      best = method;
    }
  }
  fitted.regression = fit(best, data.rows, data.seconds);
  return fitted;
}

// The middle of what it was under no pressure of ours.
Load quiet_load(const std::vector<Sample>& samples) {
  std::array<double, kLoadFeatures.size()> middle{};
  for (std::size_t i = 0; i < middle.size(); ++i) {
    std::vector<double> values;
    for (const Sample& sample : samples) {
      if (sample.probe % 2 == 0) values.push_back(sample.features[kLayerFeatures.size() + i]);
    }
    if (values.empty()) continue;
    std::sort(values.begin(), values.end());
    middle[i] = values[values.size() / 2];
  }
  return {middle[0], middle[1], middle[2], middle[3]};
}

}  // namespace

Result<Profile> fit_profile(const std::string& device, const std::vector<Sample>& samples) {
  std::map<std::string, Data> by_kind;
  for (const Sample& sample : samples) {
    by_kind[sample.kind].add(sample.probe, sample.features,
                             std::max(kLeastSeconds, sample.processor_s));
    Data& waiting = by_kind[kWaiting];
    if (waiting.probes.empty() || waiting.probes.back() != sample.probe) {
      waiting.add(sample.probe, load_alone(sample.features), sample.waiting);
    }
  }
  Profile profile;
  profile.device = device;
  profile.quiet = quiet_load(samples);
  for (const auto& [kind, data] : by_kind) {
    if (data.rows.size() >= kLeastSamples) profile.kinds[kind] = best_fit(data);
  }
  if (profile.kinds.size() < 2) {  // of which one is the waiting
    return invalid("there are too few samples to fit a profile: profile the device for longer");
  }
  return profile;
}

}  // namespace hyps::profile
