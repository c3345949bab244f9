// What is said of pictures that are made holds for photographs: $HYPS_ASSETS/photos.
#include "services/cli/models/guesses.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>

#include "common/base/file.hpp"
#include "common/plan/exposure/leaves.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;

// Each corner of each photograph.
std::vector<Blob> crops_of_photographs(const fs::path& folder) {
  std::vector<Blob> crops;
  for (int corner = 0; corner < 4; ++corner) {
    for (const auto& entry : fs::directory_iterator(folder)) {
      const auto file = read_file(entry.path(), 1U << 26U);
      if (!file.ok() || !image::looks_like_image(*file)) continue;
      const auto whole = image::decode(*file).value();
      image::Image part;
      part.width = whole.width * 5 / 8;
      part.height = whole.height * 5 / 8;
      const int left = corner % 2 * (whole.width - part.width);
      const int top = corner / 2 * (whole.height - part.height);
      for (int y = top; y < top + part.height; ++y) {
        const auto row = whole.rgb.begin() + (std::ptrdiff_t{y} * whole.width + left) * 3;
        part.rgb.insert(part.rgb.end(), row, row + std::ptrdiff_t{part.width} * 3);
      }
      crops.push_back(Blob::of(image::to_jpeg(part).value()));
    }
  }
  return crops;
}

TEST(Guesses, OfDiscsAreAsOfPhotographs) {
  const char* assets = std::getenv("HYPS_ASSETS");  // NOLINT(concurrency-mt-unsafe)
  if (assets == nullptr || *assets == '\0') {
    GTEST_SKIP() << "HYPS_ASSETS names no folder of trained networks";
  }
  ModelFiles files;
  files.model = (fs::path(assets) / "models" / "squeezenet1.1.onnx").string();
  files.preprocess = "imagenet";
  const auto model = load_model(files);
  ASSERT_TRUE(model.ok());
  CutOptions cut;
  cut.cut_after = "Conv_0,MaxPool_17,MaxPool_32,Conv_58,Conv_62";
  const auto plan = plan_with(*model, cut);
  ASSERT_TRUE(plan.ok());
  const auto discs = guesses_of(*model, *plan, exposure::leaves(24));
  const auto photographs =
      guesses_of(*model, *plan, crops_of_photographs(fs::path(assets) / "photos"));
  ASSERT_TRUE(discs.ok() && photographs.ok());
  ASSERT_EQ(discs->size(), 4U);
  for (std::size_t i = 0; i < discs->size(); ++i) {
    EXPECT_NEAR((*discs)[i].part, (*photographs)[i].part, 0.15) << (*discs)[i].map;
    if (i > 0) {
      EXPECT_LT((*discs)[i].part, (*discs)[i - 1].part);
    }
  }
}

}  // namespace
}  // namespace hyps::cli
