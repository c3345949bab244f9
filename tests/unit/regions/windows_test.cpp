// Choosing windows, and the hints that skip them.
#include "tests/unit/regions/scene.hpp"

namespace hyps::regions {
namespace {

using ::testing::ElementsAre;

Progress windows_of(int width, int height, const std::string& grid, int input = 416) {
  return select_windows({0, 0, width, height}, {}, {grid, input, input}).value();
}

TEST(Windows, OverlapByAFifthAfterTheWholeImage) {
  const Progress progress = small_scene("2x1");
  EXPECT_THAT(regions_in(progress),
              ElementsAre(Rect{0, 0, 360, 100}, Rect{0, 0, 200, 100}, Rect{160, 0, 200, 100}));
  EXPECT_EQ(parsed(progress.found), parse_json(R"({"outputs": [], "detections": [],
      "picture": {"width": 360, "height": 100},
      "windows": {"grid": "2x1", "count": 2, "skipped": []}})"));
  EXPECT_THAT(regions_in(small_scene("")), ElementsAre(Rect{0, 0, 360, 100}));
  EXPECT_FALSE(parsed(small_scene("").found).contains("windows"));
}

TEST(Windows, CoverImagesOfAnySize) {
  for (const int width : {1, 7, 333, 1921, 65'500}) {
    for (const int count : {2, 3, 24}) {
      const auto regions = regions_in(windows_of(width, 5, std::to_string(count) + "x1"));
      ASSERT_EQ(std::ssize(regions), 1 + count);
      EXPECT_EQ(regions[1].x, 0);
      EXPECT_EQ(regions.back().x + regions.back().width, width);
      for (std::size_t i = 2; i < regions.size(); ++i) {
        EXPECT_GE(regions[i - 1].x + regions[i - 1].width - regions[i].x, width / (4 * count + 1));
      }
    }
  }
}

TEST(Windows, AutoFollowsTheSizesOfTheImageAndTheNetwork) {
  const auto grid = [](int width, int height, int input) {
    const Progress progress = windows_of(width, height, "auto", input);
    EXPECT_LE(std::ssize(regions_in(progress)), max_regions("auto").value());
    return parsed(progress.found)["windows"]["grid"];
  };
  EXPECT_EQ(grid(768, 576, 416), "1x1");
  EXPECT_EQ(grid(1280, 720, 640), "1x1");
  EXPECT_EQ(grid(1920, 1080, 640), "2x1");
  EXPECT_EQ(grid(1080, 1920, 416), "2x3");
  EXPECT_EQ(grid(3840, 2160, 640), "4x2");
  EXPECT_EQ(grid(3840, 2160, 416), "4x3");
  EXPECT_EQ(grid(65'500, 1, 1), "12x1");
  EXPECT_EQ(regions_in(windows_of(768, 576, "auto")).size(), 1U);
  EXPECT_FALSE(select_windows({0, 0, 8, 8}, {}, {"auto", 0, 0}).ok());
}

TEST(Windows, RefuseBadGridsAndFiles) {
  EXPECT_EQ(max_regions("").value(), 1);
  EXPECT_EQ(max_regions("1x1").value(), 1);
  EXPECT_EQ(max_regions("6x4").value(), 25);
  EXPECT_EQ(max_regions("auto").value(), 13);
  for (const char* grid :
       {"5x5", "0x2", "2x0", "-2x-2", "2", "2x", "x2", "2x2x2", "2x2 ", "65536x65536", "Auto"}) {
    EXPECT_FALSE(max_regions(grid).ok()) << grid;
  }
  EXPECT_FALSE(image::bounds_of(Blob::copy_of("no image"), false).ok());
}

TEST(Windows, OutsideTheHintedAreasAreSkipped) {
  const Progress progress = small_scene("2x1", {std::vector<Rect>{{200, 0, 9, 9}}, {}});
  EXPECT_THAT(regions_in(progress), ElementsAre(Rect{0, 0, 360, 100}, Rect{160, 0, 200, 100}));
  EXPECT_EQ(parsed(progress.found)["windows"],
            parse_json(R"({"grid": "2x1", "count": 1, "skipped": [[0, 0, 200, 100]]})"));
  EXPECT_EQ(regions_in(small_scene("2x1", {std::vector<Rect>(), {}})).size(), 1U);
}

TEST(Hints, TravelInAJpegWithoutChangingIt) {
  const std::string jpeg = blank_jpeg(16, 16);
  const Hints hints{std::vector<Rect>{{1, 2, 300, 65'000}}, {{5, 6, 7, 8}, {255, 217, 1, 1}}};
  const std::string file = with_hints(jpeg, hints);
  EXPECT_EQ(hints_of(Blob::of(file)), hints);
  EXPECT_EQ(image::decode(Blob::of(file))->rgb, image::decode(Blob::of(jpeg))->rgb);
  EXPECT_EQ(file.substr(6, 4), "JFIF");
  EXPECT_EQ(with_hints(file, {}), with_hints(jpeg, {}));
  EXPECT_EQ(hints_of(Blob::of(jpeg)), Hints());
  EXPECT_EQ(with_hints("no JPEG", hints), "no JPEG");
}

TEST(Hints, ThatDoNotFitOnlyCauseMoreWork) {
  const Hints many{std::vector<Rect>(9000), std::vector<Rect>(9000, {-5, 0, 9, 9})};
  const Hints read = hints_of(Blob::of(with_hints(blank_jpeg(8, 8), many)));
  EXPECT_EQ(read, (Hints{std::nullopt, std::vector<Rect>(1000, {0, 0, 4, 9})}));
}

TEST(Hints, ThatAreDamagedAreIgnored) {
  const Hints hints{std::vector<Rect>{{1, 2, 3, 4}}, {}};
  std::string file = with_hints(blank_jpeg(8, 8), hints);
  const std::size_t end = file.find("hyps hints 1") + 12 + 2 + 8;
  for (std::size_t size = 0; size <= end; ++size) {
    EXPECT_EQ(hints_of(Blob::of(file.substr(0, size))), size < end ? Hints() : hints);
  }
  file[end - 9] = 2;  // The number of areas.
  EXPECT_EQ(hints_of(Blob::of(file)), Hints());
}

}  // namespace
}  // namespace hyps::regions
