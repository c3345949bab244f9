// Runs the trained networks in HYPS_ASSETS on regions of images.
#pragma once

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <memory>

#include "common/base/file.hpp"
#include "common/model/engine/engine.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/answer/resolve.hpp"
#include "common/vision/image/region.hpp"

namespace hyps::answer {

class Trained : public ::testing::Test {
 protected:
  void SetUp() override {
    const char* folder = std::getenv("HYPS_ASSETS");  // NOLINT(concurrency-mt-unsafe)
    if (folder == nullptr) GTEST_SKIP() << "HYPS_ASSETS names no folder of trained networks";
    assets_ = folder;
    if (!exists(assets_ / "crops") || !exists(assets_ / "video")) {
      GTEST_SKIP() << "no HYPS_ASSETS/crops or HYPS_ASSETS/video";
    }
  }

  [[nodiscard]] Blob asset(const std::string& name) const {
    return read_file(assets_ / name, 1U << 26U).value();
  }

  Status load(const Result<cnn::Graph>& graph, const std::string& yaml,
              const std::vector<std::string>& labels = {}) {
    HYPS_TRY(graph_, graph);
    HYPS_TRY(const Resolved resolved, resolve(graph_, {}, yaml, labels.size()));
    reader_ = resolved.reader;
    reader_.labels = labels;
    HYPS_CHECK(check(reader_, graph_.outputs));
    HYPS_TRY(settings_, image::parse_preprocess(yaml, resolved.defaults));
    HYPS_TRY(network_, engine_->compile(graph_));
    return {};
  }

  Result<std::string> run(const Blob& file, const image::Rect& region) {
    HYPS_TRY(const auto input, image::preprocess_region(file, region, settings_, graph_.inputs[0]));
    HYPS_TRY(const auto outputs, network_->run({input.tensor}));
    return report(graph_.outputs, outputs, reader_, 5, input.placement);
  }

  std::filesystem::path assets_;

 private:
  std::unique_ptr<engine::Engine> engine_ = engine::make_onednn_engine(1);
  std::unique_ptr<engine::Executable> network_;
  cnn::Graph graph_;
  Reader reader_;
  image::Preprocess settings_;
};

}  // namespace hyps::answer
