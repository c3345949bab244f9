// A camera's zones, lines and masks keep their meaning when they are turned or renamed.
#include <gtest/gtest.h>

#include "common/api/settings/renaming.hpp"
#include "common/vision/tracking/turning.hpp"

namespace hyps {
namespace {

Camera shaped_camera(const SettingTexts& texts) {
  Camera camera = new_camera("door");
  EXPECT_TRUE(change(camera, {{"address", {"rtsp://camera/"}}}));
  EXPECT_TRUE(change(camera, texts));
  return camera;
}

Camera camera_with_all_shapes() {
  return shaped_camera({{"zones", {"Steps=0,0.9,1,0.9,1,1"}},
                        {"lines", {"gate=0.3,0,0.3,1"}},
                        {"masks", {"bush=0,0,0.2,0,0.2,0.4"}},
                        {"applies_to", {"Steps=person", "gate=vehicle", "bush=animal"}},
                        {"min_stay", {"Steps=10"}},
                        {"directions", {"gate=in,out"}},
                        {"webhook_zones", {"Steps,gate"}}});
}

TEST(TurnedShapes, FollowTheImageAndReturnExactly) {
  Camera camera = camera_with_all_shapes();
  ASSERT_TRUE(change(camera, {{"rotate", {"90"}}}));
  const SettingTexts texts = texts_of(settings_of(camera));
  EXPECT_EQ(texts.at("zones"), Texts{"Steps=0.1,0 0.1,1 0,1"});
  EXPECT_EQ(texts.at("lines"), Texts{"gate=1,0.3 0,0.3"});
  EXPECT_EQ(texts.at("masks"), Texts{"bush=1,0 1,0.2 0.6,0.2"});
  for (const char* degrees : {"270", "180", "0"})
    ASSERT_TRUE(change(camera, {{"rotate", {degrees}}}));
  EXPECT_TRUE(camera == camera_with_all_shapes());
}

TEST(TurnedShapes, PointsInTheSameChangeReferToTheTurnedImage) {
  Camera camera = camera_with_all_shapes();
  ASSERT_TRUE(change(camera, {{"rotate", {"180"}}, {"masks", {"bush=0,0,0.2,0,0.2,0.4"}}}));
  EXPECT_TRUE(camera.masks == camera_with_all_shapes().masks);
}

TEST(TurnedShapes, AWalkToTheSamePlaceKeepsItsName) {
  const auto direction_to = [](const Camera& camera) {
    const tracking::Line& line = camera.lines.at("gate");
    return tracking::direction_of(line,
                                  tracking::signed_distance(line, camera.zones.at("goal")[0]) > 0);
  };
  for (const std::string points : {"0.5,0,0.5,1", "0.5,1,0.5,0", "0,0.5,1,0.5", "1,0.4,0,0.6",
                                   "0,0,1,1", "0,1,1,0", "0.1,0.2,0.7,0.8"}) {
    const Camera before = shaped_camera({{"lines", {"gate=" + points}},
                                         {"zones", {"goal=0.1,0.7,0,1,0,0"}},
                                         {"directions", {"gate=in,out"}}});
    for (int quarters = 1; quarters < 4; ++quarters) {
      SCOPED_TRACE(points + " " + std::to_string(quarters));
      Camera after = before;
      ASSERT_TRUE(change(after, {{"rotate", {std::to_string(90 * quarters)}}}));
      EXPECT_EQ(direction_name(after, "gate", direction_to(after)),
                direction_name(before, "gate", direction_to(before)));
      EXPECT_STREQ(
          tracking::turned_direction(before.lines.at("gate"), direction_to(before), quarters),
          direction_to(after));
    }
  }
}

TEST(RenamedShapes, AreFoundByTheirPointsAndKeepTheirSettings) {
  const Camera before = camera_with_all_shapes();
  const Camera expected =
      shaped_camera({{"zones", {"Porch=0,0.9,1,0.9,1,1"}},
                     {"lines", {"drive=0.3,0,0.3,1"}},
                     {"masks", {"tree=0,0,0.2,0,0.2,0.4"}},
                     {"applies_to", {"Porch=person", "drive=vehicle", "tree=animal"}},
                     {"min_stay", {"Porch=10"}},
                     {"directions", {"drive=in,out"}},
                     {"webhook_zones", {"Porch,drive"}}});
  const auto after = with_shapes(before, expected, renames_between(before, expected));
  ASSERT_TRUE(after);
  EXPECT_EQ(differences(*after, expected), std::set<std::string>());
}

TEST(RenamedShapes, MaySwapTheirNamesButNotShareOne) {
  const Camera camera =
      shaped_camera({{"lines", {"a=0,0,1,1", "b=0,1,1,0"}}, {"directions", {"a=in,out"}}});
  const auto swapped = with_shapes(camera, camera, {.lines = {{"a", "b"}, {"b", "a"}}});
  ASSERT_TRUE(swapped);
  EXPECT_EQ(swapped->directions, (tracking::ShapeTexts{{"b", "in,out"}}));
  EXPECT_FALSE(with_shapes(camera, camera, {.lines = {{"a", "b"}, {"b", "b"}}}));
  EXPECT_FALSE(with_shapes(camera, camera, {.lines = {{"c", "a"}}}));
}

}  // namespace
}  // namespace hyps
