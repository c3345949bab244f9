// From samples to what the planner reads.
#include "common/plan/profile/profile.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/random.hpp"
#include "common/model/zoo/zoo.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/plan/profile/measuring/fit_profile.hpp"
#include "common/plan/profile/measuring/fitting.hpp"
#include "common/plan/profile/node_times.hpp"

namespace hyps::profile {
namespace {

// A device that computes 1e10 operations a second, half of that where others take all.
double seconds_here(const Features& features) {
  return (1e-5 + features[0] / 1e10) * (2 - features[kLayerFeatures.size()] / 100);
}

std::vector<Sample> samples_of(const std::string& kind) {
  Random random(5);
  std::vector<Sample> samples;
  for (std::uint64_t probe = 0; probe < 200; ++probe) {
    Sample sample{.probe = probe, .kind = kind, .kernel = {}};
    sample.features[0] = std::exp(10 + random.real() * 10);
    sample.features[kLayerFeatures.size()] = probe % 2 == 0 ? 100 : 100 * random.real();
    sample.processor_s = seconds_here(sample.features);
    sample.waiting = 101 / (1 + sample.features[kLayerFeatures.size()]);
    samples.push_back(sample);
  }
  return samples;
}

Profile known_profile() {
  auto samples = samples_of("convolution 3x3");
  for (const Sample& sample : samples_of("pooling")) samples.push_back(sample);
  auto profile = fit_profile("here", samples);
  EXPECT_TRUE(profile.ok());
  return std::move(*profile);
}

TEST(ProfileOfADevice, PredictsUnderTheLoadThatIsSaid) {
  const Profile profile = known_profile();
  EXPECT_EQ(profile.quiet.left, 100);
  Layer layer{.kind = "convolution 3x3", .nodes = {}};
  layer.features[0] = 1e8;
  const double quiet_s = profile.processor_s(layer, profile.quiet);
  EXPECT_NEAR(quiet_s, 0.01001, 0.0005);
  EXPECT_NEAR(profile.processor_s(layer, {.left = 50}), 1.5 * quiet_s, 0.2 * quiet_s);
  EXPECT_EQ(profile.waiting({}), 1);
  EXPECT_NEAR(profile.waiting({.left = 24}), 4.04, 0.1);
}

TEST(ProfileOfADevice, TakesAKindThatWasNotMeasuredForTheOneItsNameBeginsWith) {
  const Profile profile = known_profile();
  Layer layer{.kind = "convolution 3x3", .nodes = {}};
  layer.features[0] = 1e8;
  const double known_s = profile.processor_s(layer, profile.quiet);
  layer.kind = "convolution 3x3 direct";
  EXPECT_EQ(profile.processor_s(layer, profile.quiet), known_s);
  layer.kind = "convolution 3x3 direct of plain maps";
  EXPECT_EQ(profile.processor_s(layer, profile.quiet), known_s);
  layer.kind = "softmax";
  EXPECT_EQ(profile.processor_s(layer, profile.quiet), 0) << "there is no sum either";
}

TEST(ProfileOfADevice, KeepsWhatEachRegressionWasWorth) {
  const Profile profile = known_profile();
  const Fitted& fitted = profile.kinds.at("pooling");
  EXPECT_EQ(fitted.samples, 200U);
  EXPECT_EQ(fitted.scores.size(), kMethodNames.size());
  const std::string_view best = kMethodNames[static_cast<std::size_t>(fitted.regression.method)];
  for (const auto& [method, score] : fitted.scores) {
    EXPECT_GE(score.missed, fitted.scores.at(std::string(best)).missed) << method;
  }
  EXPECT_THAT(to_table(profile), testing::HasSubstr("pooling"));
}

TEST(ProfileOfADevice, IsTheSameAsJson) {
  Profile profile = known_profile();
  for (std::size_t i = 0; i < kMethodNames.size(); ++i) {
    const auto samples = samples_of("pooling");
    std::vector<std::vector<double>> rows;
    std::vector<double> seconds;
    for (const Sample& sample : samples) {
      rows.emplace_back(sample.features.begin(), sample.features.end());
      seconds.push_back(sample.processor_s);
    }
    profile.kinds["pooling"].regression = fit(static_cast<Method>(i), rows, seconds);
    const auto read = profile_from_json(to_json(profile));
    ASSERT_TRUE(read.ok()) << read.error().message;
    EXPECT_EQ(read->device, "here");
    Layer layer{.kind = "pooling", .nodes = {}};
    layer.features[0] = 3e8;
    EXPECT_NEAR(read->processor_s(layer, {}) / profile.processor_s(layer, {}), 1, 1e-3)
        << kMethodNames[i];
  }
}

TEST(ProfileOfADevice, WhatIsNoneIsRefused) {
  const std::string json = to_json(known_profile());
  std::string cut = json.substr(0, json.size() / 2);
  std::string newer = json;
  newer.replace(newer.find("\"version\":1"), 11, "\"version\":9");
  std::string leading_nowhere = json;
  const auto mean = leading_nowhere.find("\"mean\":[");
  leading_nowhere.insert(mean + 8, "1,");
  for (const std::string& text : {std::string(), std::string("[]"), cut, newer, leading_nowhere}) {
    EXPECT_FALSE(profile_from_json(text).ok()) << text.substr(0, 80);
  }
}

TEST(ProfileOfADevice, TooFewSamplesAreNone) {
  auto samples = samples_of("pooling");
  samples.resize(5);
  const auto profile = fit_profile("here", samples);
  ASSERT_FALSE(profile.ok());
  EXPECT_EQ(profile.error().kind, ErrorKind::invalid);
}

TEST(ProfileOfADevice, ThePlannerGoesByIt) {
  const auto graph = zoo::make("vgg16", 1);
  const Profile profile = known_profile();
  const auto taken = taken_by(*graph, profile);
  ASSERT_TRUE(taken.ok());
  ASSERT_EQ(taken->size(), graph->nodes.size() + 1);
  std::vector<planning::Device> devices{{.id = WorkerId("w1"),
                                         .memory_bytes = std::int64_t{4} << 30,
                                         .safe_zone = true,
                                         .gflops = 1000}};
  const auto plan = planning::plan_for(*graph, "vgg16", devices);
  ASSERT_TRUE(plan.ok());
  const double by_speed_s = planning::computing_s(*plan, devices).at(WorkerId("w1"))[1];
  devices[0].taken = *taken;
  const double by_profile_s = planning::computing_s(*plan, devices).at(WorkerId("w1"))[1];
  EXPECT_LT(by_speed_s, 0.1);
  EXPECT_NEAR(by_profile_s, taken->back().seconds, 1e-9) << "one partition has all layers";
  EXPECT_GT(by_profile_s, 1);
}

}  // namespace
}  // namespace hyps::profile
