// The networks on which the engine is compared with ONNX Runtime.
#pragma once

#include <array>
#include <cstdlib>
#include <filesystem>
#include <optional>

#include "common/model/onnx/onnx.hpp"
#include "common/model/zoo/zoo.hpp"
#include "tests/bench/support/report.hpp"

namespace hyps::bench {

struct EngineNetwork {
  const char* name;
  double time_target;  // The largest acceptable ratio to ONNX Runtime's time.
};

inline constexpr auto kEngineNetworks = std::to_array<EngineNetwork>({
    {"yolo11n", 0.75},
    {"yolov8n", 0.65},
    {"yolo26n", 0.85},
    {"yolox_nano", 0.85},
    {"efficientnet_b0", 0.9},
    {"tf_efficientnet_lite0", 0.9},
    {"lraspp_mobilenet_v3_large", 0.9},
    {"deeplabv3_mobilenet_v3_large", 0.9},
    {"convnext_atto", 1},
    {"vit_tiny_patch16_224", 1},
    // These five were chosen after the engine had been tuned.
    {"regnety_004", 1.1},
    {"ghostnet_100", 1.1},
    {"mobilevit_xxs", 1.1},
    {"resnest14d", 1.1},
    {"hrnet_w18_small", 1.1},
    {"vgg16", 0.6},
    {"resnet50", 0.9},
    {"resnet18", 0.8},
    {"yolov2", 0.6},
    {"googlenet", 0.8},
    {"mobilenet_v2", 0.8},
    {"squeezenet1_1", 0.7},
});

// The network's file in the folder HYPS_NETWORKS, or a built-in network saved in `scratch`. If it
// is neither, this says so and returns nothing.
inline std::optional<std::filesystem::path> file_of(const std::string& name,
                                                    const std::filesystem::path& scratch) {
  const char* folder =
      std::getenv("HYPS_NETWORKS");  // NOLINT(concurrency-mt-unsafe): nothing sets it
  if (folder != nullptr) {
    auto exported = std::filesystem::absolute(folder) / (name + ".onnx");
    if (std::filesystem::exists(exported)) return exported;
  }
  const auto graph = zoo::make(name, 7);
  if (!graph.ok()) {
    fmt::print(stderr, "Skipping {}: put its file into the folder HYPS_NETWORKS.\n", name);
    return std::nullopt;
  }
  auto file = scratch / "model.onnx";
  if (const auto saved = onnx::save(*graph, file); !saved.ok()) fail(saved.error().message);
  return file;
}

}  // namespace hyps::bench
