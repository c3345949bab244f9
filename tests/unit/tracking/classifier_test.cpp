#include <gtest/gtest.h>

#include "common/vision/tracking/pipeline.hpp"

namespace hyps::tracking {
namespace {

CameraEvents events_for_a_dog(double logit, double probability) {
  Rules rules;
  rules.thresholds = {{"dog", 0.5}};
  rules.confirm = 1;
  ImageResult result;
  result.kind = ImageResult::Kind::classes;
  result.detections.push_back({.score = logit, .label = "dog", .probability = probability});
  return Pipeline({rules}).update(result, {0}, {});
}

TEST(Classifier, ThresholdsAndEventsUseItsProbability) {
  EXPECT_TRUE(events_for_a_dog(7, 0.3).empty());
  const CameraEvents events = events_for_a_dog(-0.1, 0.8);
  ASSERT_EQ(events.size(), 1U);
  EXPECT_EQ(events[0].sighting.score, 0.8);
}

}  // namespace
}  // namespace hyps::tracking
