#include "common/vision/image/kinds.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>

namespace hyps::image {

const std::vector<PreprocessKind>& preprocess_kinds() {
  using enum Preprocess::Filter;
  constexpr auto kStretch = Preprocess::Resize::stretch;
  constexpr auto kTorchvision = Preprocess::Rounding::torchvision;
  // Keras's load_img uses the nearest pixel, and its preprocess_input has three modes.
  // clang-format off
  static const std::vector<PreprocessKind> kKinds{
    {"imagenet", "torchvision's classifiers: a centre crop, with ImageNet's mean and deviation",
     {.size = std::nullopt, .rounding = kTorchvision}},
    {"clip", "OpenAI's CLIP: a bicubic centre crop, with its own mean and deviation",
     {.size = 0, .mean = {0.48145466F, 0.4578275F, 0.40821073F},
      .deviation = {0.26862954F, 0.26130258F, 0.27577711F}, .rounding = kTorchvision,
      .filter = bicubic}},
    {"0-to-1", "The whole image, in RGB from 0 to 1",
     {.resize = kStretch, .size = 0, .mean = {0}, .deviation = {1}, .filter = bilinear}},
    {"minus-1-to-1", "The whole image, in RGB from -1 to 1",
     {.resize = kStretch, .size = 0, .mean = {0.5F}, .deviation = {0.5F}, .filter = bilinear}},
    {"0-to-255", "The whole image, in RGB from 0 to 255",
     {.resize = kStretch, .size = 0, .scale = 1, .mean = {0}, .deviation = {1},
      .filter = bilinear}},
    {"keras-caffe", "Keras's VGG and ResNet: BGR from 0 to 255, minus ImageNet's mean",
     {.resize = kStretch, .size = 0, .bgr = true, .scale = 1,
      .mean = {103.939F, 116.779F, 123.68F}, .deviation = {1}, .filter = nearest}},
    {"keras-tf", "Keras's MobileNet, ResNetV2, Inception and Xception: RGB from -1 to 1",
     {.resize = kStretch, .size = 0, .scale = 1, .mean = {127.5F}, .deviation = {127.5F},
      .filter = nearest}},
    {"keras-torch", "Keras's DenseNet: ImageNet's mean and deviation",
     {.resize = kStretch, .size = 0, .filter = nearest}},
  };
  // clang-format on
  return kKinds;
}

std::vector<std::string> preprocess_kind_names() {
  std::vector<std::string> names;
  for (const PreprocessKind& kind : preprocess_kinds()) names.emplace_back(kind.name);
  return names;
}

const PreprocessKind* find_preprocess_kind(std::string_view name) {
  const auto& kinds = preprocess_kinds();
  const auto found = std::ranges::find(kinds, name, &PreprocessKind::name);
  return found == kinds.end() ? nullptr : &*found;
}

Error unknown_preprocessing() {
  return invalid(fmt::format(
      "the model's preprocessing is unknown, so it takes tensors and refuses images; deploy or run "
      "it with --preprocess and a YAML file or one of {}",
      fmt::join(preprocess_kind_names(), ", ")));
}

}  // namespace hyps::image
