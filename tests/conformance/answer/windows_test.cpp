// Windows find the small people in a frame of MOT17.
#include <fmt/format.h>

#include <sstream>

#include "common/model/onnx/onnx.hpp"
#include "common/vision/regions/matching.hpp"
#include "common/vision/regions/regions.hpp"
#include "common/vision/types/codec.hpp"
#include "tests/conformance/answer/trained.hpp"

namespace hyps::answer {
namespace {

// The pedestrians of the first frame, clipped to it as detections are.
std::vector<Box> pedestrians_in(std::string table) {
  std::ranges::replace(table, ',', ' ');
  std::istringstream rows(table);
  std::vector<Box> people;
  image::Rect box;
  for (double frame = 0, id = 0, flag = 0, kind = 0, visible = 0;
       rows >> frame >> id >> box.x >> box.y >> box.width >> box.height >> flag >> kind >>
       visible;) {
    if (frame != 1 || kind != 1) continue;
    people.push_back(intersection(regions::box_of(box), {0, 0, 1920, 1080}));
  }
  return people;
}

TEST_F(Trained, WindowsFindMostPeopleInACrowd) {
  // The limits below were measured with this decoding and this filter.
  ASSERT_TRUE(load(onnx::load(assets_ / "detectors/yolox_nano.onnx"),
                   "classes: [0]\njpeg: scaled\nfilter: bilinear")
                  .ok());
  const Blob frame = asset("video/mot17-04/000001.jpg");
  const auto people = pedestrians_in(std::string(asset("video/mot17-04/gt.txt").text()));
  ASSERT_EQ(people.size(), 42U);
  const auto right_and_wrong = [&](const std::string& grid) {
    const auto progress = regions::select_windows({0, 0, 1920, 1080}, {}, {grid, 416, 416}).value();
    std::vector<ImageResult> results;
    results.reserve(progress.regions.size());
    for (const image::Rect& region : progress.regions) {
      results.push_back(parse_result(run(frame, region).value()).value());
    }
    const auto found = regions::merge_windows(progress, results, {100}).value().detections;
    if (grid.empty()) {
      ImageResult merged = results[0];
      merged.detections = found;
      EXPECT_EQ(to_json_text(merged), to_json_text(results[0]));
    }
    const auto matches = regions::match(found.size(), people.size(), [&](auto i, auto k) {
      const double overlap = iou(found[i].box, people[k]);
      return overlap >= 0.5 ? overlap : 0;
    });
    const auto wrong = std::count(matches.begin(), matches.end(), std::nullopt);
    const auto right = std::ssize(matches) - wrong;
    fmt::print("windows '{}': {} regions, {} right, {} wrong\n", grid, results.size(), right,
               wrong);
    return std::pair(right, wrong);
  };
  EXPECT_LT(right_and_wrong("").first, 20);
  const auto [right, wrong] = right_and_wrong("auto");
  EXPECT_GE(right, 29);
  EXPECT_LE(wrong, 5);
}

}  // namespace
}  // namespace hyps::answer
