// Merging the whole image and two windows, of which the right one begins at x = 160.
#include "tests/unit/regions/scene.hpp"

namespace hyps::regions {
namespace {

json merged(const std::vector<ImageResult>& results, const Merging& merging = {100},
            const Hints& hints = {}) {
  return parsed(merge_windows(small_scene("2x1", hints), results, merging))["detections"];
}

TEST(Merge, KeepsTheBestBoxOfAnObjectThatSeveralRegionsSaw) {
  EXPECT_EQ(merged({detected({object({165, 5, 195, 60}, 0.4)}),
                    detected({object({170, 10, 190, 50}, 0.6), object({5, 5, 9, 9}, 0.3)}),
                    detected({object({10.1, 10, 30, 51}, 0.7)})}),
            json::array({object({170.1, 10, 190, 51}, 0.7), object({5, 5, 9, 9}, 0.3)}));
}

TEST(Merge, DropsBoxesThatAnInnerEdgeCuts) {
  EXPECT_EQ(
      merged({detected({}), detected({object({0, 0, 20, 100}), object({180, 9, 200, 40}, 0.9)}),
              detected({object({20, 9, 90, 40}, 0.4), object({0, 60, 70, 90})})}),
      json::array({object({0, 0, 20, 100}), object({180, 9, 250, 40}, 0.4)}));
}

TEST(Merge, JoinsThePiecesOfAnObjectThatIsWiderThanTheOverlap) {
  const ImageResult left = detected({object({100, 10, 200, 40}, 0.6)});
  const ImageResult right = detected({object({0, 11, 100, 41}, 0.7)});
  EXPECT_EQ(merged({detected({}), left, right}), json::array({object({100, 10, 260, 41}, 0.7)}));
  const json whole = object({99, 9, 261, 42}, 0.3);
  EXPECT_EQ(merged({detected({whole}), left, right}), json::array({whole}));
}

TEST(Merge, KeepsACutBoxIfTheNeighbourWasSkipped) {
  const Hints only_left{std::vector<Rect>{{0, 0, 9, 9}}, {}};
  const json cut = object({180, 9, 200, 40}, 0.9);
  EXPECT_EQ(merged({detected({}), detected({cut})}, {100}, only_left), json::array({cut}));
  const json whole = object({180, 9, 230, 40}, 0.3);
  EXPECT_EQ(merged({detected({whole}), detected({cut})}, {100}, only_left), json::array({whole}));
}

TEST(Merge, KeepsOverlappingObjectsThatOneRegionToldApart) {
  const json adult = object({10, 10, 60, 90}, 0.9);
  const json child = object({20, 50, 40, 90}, 0.8);
  EXPECT_EQ(merged({detected({adult}), detected({child, object({11, 10, 60, 90})}), detected({})}),
            json::array({adult, child}));
  const json wide = object({10, 10, 300, 90}, 0.9);
  EXPECT_EQ(merged({detected({wide}), detected({child, object({10, 10, 200, 90})}), detected({})}),
            json::array({wide, child}));
}

TEST(Merge, JoinsClassesOnlyOnRequest) {
  const std::vector results{detected({object({10, 10, 60, 90}, 0.9)}),
                            detected({object({11, 10, 60, 90}, 0.8, 2)}), detected({})};
  EXPECT_EQ(merged(results).size(), 2U);
  EXPECT_EQ(merged(results, {100, true}).size(), 1U);
  EXPECT_EQ(merged(results, {1}), json::array({object({10, 10, 60, 90}, 0.9)}));
  const ImageResult inside = detected({object({20, 20, 30, 30}, 0.8, 2)});
  EXPECT_EQ(merged({results[0], inside, results[2]}, {100, true}).size(), 2U);
}

TEST(Merge, IsMarkedIfItsLimitOrThatOfARegionHasCutIt) {
  std::vector results{detected({object({10, 10, 20, 20})}), detected({object({50, 10, 60, 20})}),
                      detected({})};
  const auto is_cut = [&](int limit) {
    return merge_windows(small_scene("2x1", {}), results, {limit})->possibly_cut;
  };
  EXPECT_FALSE(is_cut(2));
  EXPECT_TRUE(is_cut(1));
  results[1].possibly_cut = true;
  EXPECT_TRUE(is_cut(2));
}

TEST(Merge, MovesKeypointsMasksAndOrientedBoxes) {
  json seen = object({50, 10, 70.7, 30});
  seen.update(parse_json(R"({"keypoints": [[50.3, 11, 0.25], [60, 12]], "centre": [60.1, 20],
      "size": [9, 8], "radians": 0.5, "mask": {"box": [49, 9, 71, 31], "width": 2, "height": 1, "runs": [1, 1]}})"));
  json moved = object({210, 10, 230.7, 30});
  moved.update(parse_json(R"({"keypoints": [[210.3, 11, 0.25], [220, 12]], "centre": [220.1, 20],
      "size": [9, 8], "radians": 0.5, "mask": {"box": [209, 9, 231, 31], "width": 2, "height": 1, "runs": [1, 1]}})"));
  EXPECT_EQ(merged({detected({}), detected({}), detected({seen})}), json::array({moved}));
}

TEST(Merge, RefusesMalformedResults) {
  const Progress progress = small_scene("");
  for (const ImageResult& result :
       {ImageResult(), detected({object({0, 0, 361, 9})}), detected({object({9, 0, 1, 9})}),
        detected({object({0, 0, 9, 9}, NAN)})}) {
    EXPECT_FALSE(merge_windows(progress, {result}, {100}).ok()) << to_json_text(result);
  }
  EXPECT_FALSE(merge_windows(progress, {}, {100}).ok());
  const Blob table = table_of(progress.regions);
  for (std::size_t size = 0; size < table.size(); ++size)
    EXPECT_FALSE(rows_of(table.slice(0, size)));
}

}  // namespace
}  // namespace hyps::regions
