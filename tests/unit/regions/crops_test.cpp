// Choosing crops, and attaching the results of second models.
#include "tests/unit/regions/scene.hpp"

namespace hyps::regions {
namespace {

using ::testing::ElementsAre;

ImageResult found_objects(const std::vector<json>& objects, const Hints& hints = {}) {
  return merge_windows(small_scene("", hints), std::vector{detected(objects)}, {100}).value();
}

ImageResult after_model(const ImageResult& found, const Crops& crops,
                        const std::vector<ImageResult>& results) {
  const auto attached = attach_crops(select_crops(found, crops).value(), results, crops);
  EXPECT_TRUE(attached.ok()) << attached.error().message;
  return attached.ok() ? *attached : ImageResult();
}

TEST(Crops, GoToTheBestMatchingObjectsUpToTheLimit) {
  const ImageResult found =
      found_objects({object({1.5, 2.5, 9.1, 9}, 0.9), object({20, 0, 30, 9}, 0.8, 2),
                     object({360, 100, 360, 100}, 0.7), object({40, 0, 50, 9})});
  const Progress people = select_crops(found, {"m", {}, {"person"}, 2}).value();
  EXPECT_THAT(regions_in(people), ElementsAre(Rect{1, 2, 9, 7}, Rect{359, 99, 1, 1}));
  EXPECT_EQ(parsed(people.found)["crops"],
            parse_json(R"({"m": {"count": 2, "limit": 2, "omitted": 1}})"));
  EXPECT_THAT(regions_in(*select_crops(found, {"m", {}, {"2"}, 9})),
              ElementsAre(Rect{20, 0, 10, 9}));
  EXPECT_EQ(regions_in(*select_crops(found, {"m", {}, {}, 9})).size(), 4U);
  EXPECT_EQ(parsed(after_model(found, {"m", {}, {"dog"}, 9}, {}))["crops"]["m"]["count"], 0);
}

TEST(Crops, CarryTheirResultsInTheCoordinatesOfTheImage) {
  ImageResult found =
      found_objects({object({10, 10, 50, 50}, 0.9), object({100, 20, 200, 90}, 0.8, 2)});
  found = after_model(found, {"plates", {}, {"car"}, 9},
                      {detected({object({5, 6, 30, 16}, 0.3), object({50, 6, 70, 16}, 0.6)})});
  const Crops reader{"reader", {"plates"}, {}, 1};
  EXPECT_THAT(regions_in(*select_crops(found, reader)), ElementsAre(Rect{150, 26, 20, 10}));
  found =
      after_model(found, reader, {*parse_result(R"({"outputs": [], "text": "[\"", "score": 1})")});
  found = after_model(
      found, {"other", {}, {}, 9},
      {*parse_result(R"({"outputs": [7]})"),
       *parse_result(R"({"outputs": [], "segments": [{"mask": {"box": [0, 0, 1, 1]}}]})")});
  const json objects = parsed(found)["detections"];
  EXPECT_EQ(objects[0]["then"], parse_json(R"({"other": {"outputs": [7]}})"));
  json read = object({150, 26, 170, 36}, 0.6);
  read["then"]["reader"] = {{"text", "[\""}, {"score", 1}};
  EXPECT_EQ(objects[1]["then"]["plates"],
            json({{"detections", {object({105, 26, 130, 36}, 0.3), read}}}));
  EXPECT_EQ(objects[1]["then"]["other"]["segments"][0]["mask"]["box"], json({100, 20, 101, 21}));
}

TEST(Crops, AreSparedForKnownObjectsOneToOne) {
  const Hints hints{{}, {{102, 10, 20, 60}, {216, 10, 20, 60}, {300, 10, 20, 60}}};
  const ImageResult found =
      found_objects({object({95, 10, 115, 70}, 0.9), object({100, 10, 120, 70}, 0.8),
                     object({200, 10, 220, 70}, 0.7), object({305, 30, 310, 40})},
                    hints);
  const Progress progress = select_crops(found, {"m", {}, {}, 2}).value();
  EXPECT_THAT(regions_in(progress), ElementsAre(Rect{95, 10, 20, 60}, Rect{305, 30, 5, 10}));
  const json result = parsed(progress.found);
  EXPECT_EQ(result["crops"]["m"]["omitted"], 0);
}

TEST(Crops, MustBelongToTheirObjects) {
  const Crops crops{"m", {}, {}, 9};
  const auto table = select_crops(found_objects({object({0, 0, 9, 9})}), crops)->regions;
  for (const ImageResult& other : {found_objects({}), found_objects({object({0, 0, 8, 9})})}) {
    EXPECT_FALSE(attach_crops({other, table}, std::vector{detected({})}, crops).ok());
  }
}

// Replaces each value of a state in turn. Every step must either refuse it or give valid JSON.
TEST(Crops, SurviveAnyWrongValue) {
  const Crops inner{"inner", {"m"}, {"0", "car"}, 9};
  const std::vector results{detected({object({1, 1, 5, 5})})};
  const ImageResult found = after_model(
      found_objects({object({0, 0, 9, 9})}, {{}, {{99, 9, 9, 9}}}), {"m", {}, {}, 9}, results);
  const Progress progress = select_crops(found, inner).value();
  const json state = parsed(progress.found);
  const json leaves = state.flatten();
  int refused = 0;
  for (const auto& leaf : leaves.items()) {
    for (json::json_pointer at(leaf.key()); !at.empty(); at.pop_back()) {
      for (const json& wrong : parse_json(R"([null, "x", -1e308, 1e308, [], {}, true])")) {
        json changed = state;
        changed[at] = wrong;
        const auto read = read_result(changed);
        refused += read ? 0 : 1;
        if (!read) continue;
        const auto selected = select_crops(*read, inner);
        if (selected) regions_in(*selected);
        for (const auto& next : {attach_crops({*read, progress.regions}, results, inner),
                                 merge_windows({*read, small_scene("").regions}, {*read}, {100})}) {
          refused += next.ok() ? 0 : 1;
          EXPECT_TRUE(!next.ok() || parsed(next).is_object());
        }
      }
    }
  }
  EXPECT_GT(refused, 100);
}

}  // namespace
}  // namespace hyps::regions
