// The CPU time to decode and resize a photo with each filter, against Pillow and OpenCV.
#include <zlib.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "common/vision/image/image.hpp"
#include "tests/bench/support/peer.hpp"
#include "tests/support/program.hpp"

namespace hyps::bench {
namespace {

namespace fs = std::filesystem;

struct Case {
  const char* name;
  fs::path folder;
  int width;
  int height;
  int shorter_side;  // 0 stretches the photo.
};

std::vector<fs::path> photos_in(const fs::path& folder) {
  std::vector<fs::path> photos;
  for (const auto& entry : fs::directory_iterator(folder)) {
    if (entry.path().extension() == ".jpg") photos.push_back(entry.path());
  }
  std::ranges::sort(photos);
  return photos;
}

// Makes a folder with a mosaic of the photos, which has detail in every pixel, unlike an
// enlargement.
fs::path mosaic_of(const std::vector<fs::path>& photos, int width, int height,
                   const fs::path& folder) {
  constexpr int kTile = 336;
  const int columns = width / kTile + 1;
  const int count = columns * (height / kTile + 1);
  std::vector<image::Image> tiles(count);
  for (int i = 0; i < count; ++i) {
    tiles[i] = image::decode(map_file(photos.at(i % photos.size())).value()).value();
  }
  image::Image mosaic{width, height, {}};
  for (int y = 0; y < height; ++y) {
    for (int x = 0; x < width; ++x) {
      const image::Image& tile = tiles[y / kTile * columns + x / kTile];
      const int pixel = y % kTile % tile.height * tile.width + x % kTile % tile.width;
      std::copy_n(&tile.rgb[3 * pixel], 3, std::back_inserter(mosaic.rgb));
    }
  }
  fs::create_directory(folder);
  std::ofstream(folder / "mosaic.jpg") << image::to_jpeg(mosaic).value();
  return folder;
}

Row compare(const Case& one, const std::string& filter, const std::string& python, int rounds) {
  const std::string yaml =
      fmt::format("resize: {}\nsize: {}\nfilter: {}\n",
                  one.shorter_side > 0 ? "shorter_side" : "stretch", one.shorter_side, filter) +
      "rounding: down\nlayout: nhwc\nscale: 1\nmean: [0]\ndeviation: [1]";
  const auto settings = image::parse_preprocess(yaml).value();
  const cnn::Value input{"x", cnn::DType::u8, {1, one.height, one.width, 3}};
  const auto prepare = [&](const fs::path& photo) {
    return image::preprocess(map_file(photo).value(), settings, input).value().tensor.data;
  };
  const auto photos = photos_in(one.folder);
  const auto ours = [&] {
    const double begin = now_ms(true);
    for (const auto& photo : photos) prepare(photo);
    return (now_ms(true) - begin) / static_cast<double>(photos.size());
  };
  Peer peer(fmt::format("'{}' '{}' '{}' {} {} {} {}", python,
                        (test::source_dir() / "tests/bench/resize.py").string(),
                        one.folder.string(), filter, one.width, one.height, one.shorter_side),
            {});
  const auto samples = alternate(rounds, {ours, [&] { return peer.run_ms(); }});
  std::uint64_t checksums = 0;
  for (const auto& photo : photos) {
    const Blob pixels = prepare(photo);
    checksums += crc32_z(0, reinterpret_cast<const Bytef*>(pixels.data()), pixels.size());
  }
  return {.name = fmt::format("{}, {}", one.name, filter),
          .unit = "ms",
          .a = {"hyps", samples[0]},
          .b = Side{filter == "opencv" ? "OpenCV" : "Pillow", samples[1]},
          .aim = ratio_at_most(1),
          .more = {{"same_pixels", peer.output().text() == std::to_string(checksums)}}};
}

int compare_all(const std::string& python, const fs::path& photos, const Options& options) {
  if (!fs::is_directory(photos) || test::run_program({python, "-c", "import cv2, PIL"}).code != 0) {
    throw CannotRunHere("give --photos, and a --python that has Pillow and OpenCV");
  }
  const TemporaryFolder folder("hyps-resize");
  const auto large = mosaic_of(photos_in(photos), 4032, 3024, folder.path() / "large");
  const auto frame = mosaic_of(photos_in(photos), 1920, 1080, folder.path() / "frame");
  Report report("resize", options);
  for (const Case& one :
       {Case{"photos to 224", photos, 224, 224, 256},
        Case{"photos to 1066x800", photos, 1066, 800, 0},
        Case{"12 MP to 224", large, 224, 224, 256}, Case{"12 MP to 1066x800", large, 1066, 800, 0},
        Case{"1080p to 416x234", frame, 416, 234, 0}}) {
    for (const char* filter : enum_names(image::Preprocess::Filter())) {
      report.add(compare(one, filter, python, options.rounds));
    }
  }
  return report.finish();
}

}  // namespace
}  // namespace hyps::bench

int main(int argc, char** argv) {
  using namespace hyps;
  return bench::run([&] {
    const Arguments arguments("Decoding and resizing photos, against Pillow and OpenCV");
    bench::Options options;
    options.add_to(arguments);
    std::string python = "/usr/bin/python3";
    std::string photos = test::assets_folder() + "/coco";
    arguments.option("--python", &python, "A Python that has Pillow and OpenCV").show_default();
    arguments.option("--photos", &photos, "A folder of JPEGs");
    if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
    return bench::compare_all(python, std::filesystem::absolute(photos), options);
  });
}
