// Windows find the small people in a frame of MOT17.
#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <sstream>

#include "common/base/json.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/vision/regions/boxes.hpp"
#include "common/vision/regions/regions.hpp"
#include "tests/conformance/answer/trained.hpp"

namespace hyps::answer {
namespace {

// The pedestrians of the first frame, clipped to it as detections are.
std::vector<regions::Box> pedestrians_in(std::string table) {
  std::ranges::replace(table, ',', ' ');
  std::istringstream rows(table);
  std::vector<regions::Box> people;
  image::Rect box;
  for (double frame = 0, id = 0, flag = 0, kind = 0, visible = 0;
       rows >> frame >> id >> box.x >> box.y >> box.width >> box.height >> flag >> kind >>
       visible;) {
    if (frame != 1 || kind != 1) continue;
    people.push_back(regions::intersection(regions::box_of(box), {0, 0, 1920, 1080}));
  }
  return people;
}

TEST_F(Trained, WindowsFindMostPeopleInACrowd) {
  ASSERT_TRUE(
      load(onnx::load(assets_ / "detectors/yolox_nano.onnx"), "classes: [0]\njpeg: scaled").ok());
  const Blob frame = asset("video/mot17-04/000001.jpg");
  const auto people = pedestrians_in(std::string(asset("video/mot17-04/gt.txt").text()));
  ASSERT_EQ(people.size(), 42U);
  const auto right_and_wrong = [&](const std::string& grid) {
    const auto progress = regions::select_windows(frame, {grid, 416, 416}).value();
    std::vector<Blob> results;
    while (const auto region =
               regions::region_at(progress.regions, static_cast<int>(results.size()))) {
      results.push_back(Blob::of(run(frame, *region).value()));
    }
    const Blob merged = regions::merge_windows(progress, results, {100}).value();
    const nlohmann::json found = parse_json(merged.text()).at("detections");
    if (grid.empty()) {
      EXPECT_EQ(found, parse_json(results[0].text()).at("detections"));
    }
    const auto matches = regions::match(found.size(), people.size(), [&](auto i, auto k) {
      const auto& box = found[i]["box"];
      const double overlap = regions::iou({box[0], box[1], box[2], box[3]}, people[k]);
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
