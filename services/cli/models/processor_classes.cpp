#include "services/cli/models/processor_classes.hpp"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string_view>

#include "common/base/json.hpp"

namespace hyps::cli {
namespace {

struct Normalisation {
  std::array<double, 3> mean, deviation;
};
constexpr Normalisation kByHalves{{0.5, 0.5, 0.5}, {0.5, 0.5, 0.5}};
constexpr Normalisation kByImageNet{{0.485, 0.456, 0.406}, {0.229, 0.224, 0.225}};
constexpr Normalisation kByClip{{0.48145466, 0.4578275, 0.40821073},
                                {0.26862954, 0.26130258, 0.27577711}};

enum Resample { kPillowBilinear = 2, kPillowBicubic = 3 };
// What a plain number for `size` means.
enum PlainSize { kSquareSide, kShorterSide };

struct ProcessorClass {
  std::string_view name;
  std::string_view model_types;  // Separated by spaces.
  Resample resample;
  Normalisation normalisation;
  PlainSize plain_size;
  int size;
  int crop_size = 0;
  const char* other_keys = "{}";
};

constexpr const char* kUncropped = R"({"do_center_crop": false})";
constexpr const char* kDetrLimit = R"({"max_size": 1333, "do_pad": true})";

constexpr auto kProcessorClasses = std::to_array<ProcessorClass>({
    {"Beit", "beit data2vec-vision", kPillowBicubic, kByHalves, kSquareSide, 224, 224, kUncropped},
    {"Bit", "bit dinov2 focalnet", kPillowBicubic, kByClip, kShorterSide, 224, 224},
    {"Blip", "blip", kPillowBicubic, kByClip, kSquareSide, 384},
    {"ChineseCLIP", "chinese_clip", kPillowBicubic, kByClip, kShorterSide, 224, 224},
    {"CLIP", "clip", kPillowBicubic, kByClip, kShorterSide, 224, 224},
    {"ConditionalDetr", "conditional_detr", kPillowBilinear, kByImageNet, kShorterSide, 800, 0,
     kDetrLimit},
    {"ConvNext", "convnext convnextv2 cvt regnet resnet", kPillowBicubic, kByHalves, kShorterSide,
     384, 0, R"({"crop_pct": 0.875})"},
    {"DeformableDetr", "deformable_detr", kPillowBilinear, kByImageNet, kShorterSide, 800, 0,
     kDetrLimit},
    {"DeiT", "deit", kPillowBicubic, kByHalves, kSquareSide, 256, 224},
    {"Detr", "detr table-transformer", kPillowBilinear, kByImageNet, kShorterSide, 800, 0,
     kDetrLimit},
    {"DINOv3ViT", "dinov3_vit", kPillowBilinear, kByImageNet, kSquareSide, 224},
    {"DPT", "dpt depth_anything", kPillowBicubic, kByHalves, kSquareSide, 384},
    {"EfficientNet", "efficientnet", kPillowBicubic, kByHalves, kSquareSide, 346, 289,
     R"({"do_center_crop": false, "include_top": true})"},
    {"Levit", "levit", kPillowBicubic, kByImageNet, kShorterSide, 224, 224},
    {"MobileNetV1", "mobilenet_v1", kPillowBilinear, kByHalves, kShorterSide, 256, 224},
    {"MobileNetV2", "mobilenet_v2", kPillowBilinear, kByHalves, kShorterSide, 256, 224},
    {"MobileViT", "mobilevit mobilevitv2", kPillowBicubic, kByHalves, kShorterSide, 224, 256,
     R"({"do_normalize": false, "do_flip_channel_order": true})"},
    {"Owlv2", "owlv2", kPillowBilinear, kByClip, kSquareSide, 960, 0, R"({"do_pad": true})"},
    {"OwlViT", "owlvit", kPillowBicubic, kByClip, kSquareSide, 768, 768, kUncropped},
    {"PoolFormer", "poolformer", kPillowBicubic, kByImageNet, kShorterSide, 224, 224,
     R"({"crop_pct": 0.9})"},
    {"Pvt", "pvt pvt_v2", kPillowBicubic, kByImageNet, kSquareSide, 224},
    {"RTDetr", "rt_detr rt_detr_v2 d_fine", kPillowBilinear, kByImageNet, kShorterSide, 0, 0,
     R"({"size": [640, 640], "do_normalize": false})"},
    {"Segformer", "segformer", kPillowBilinear, kByImageNet, kSquareSide, 512},
    {"Siglip", "siglip", kPillowBicubic, kByHalves, kShorterSide, 0, 0, R"({"size": [224, 224]})"},
    {"ViT", "vit swin swinv2", kPillowBilinear, kByHalves, kSquareSide, 224},
    {"Yolos", "yolos", kPillowBilinear, kByImageNet, kShorterSide, 800, 0, kDetrLimit},
});

}  // namespace

std::string processor_class(const std::string& name, const std::string& model_type) {
  if (!name.empty())
    return name.substr(0, std::min(name.find("ImageProcessor"), name.find("FeatureExtractor")));
  for (const ProcessorClass& one : kProcessorClasses) {
    if ((" " + std::string(one.model_types) + " ").find(" " + model_type + " ") !=
        std::string::npos)
      return std::string(one.name);
  }
  return "";
}

nlohmann::json processor_defaults(const std::string& processor_class) {
  const auto* one = std::ranges::find(kProcessorClasses, processor_class, &ProcessorClass::name);
  if (one == kProcessorClasses.end()) return nullptr;
  nlohmann::json keys{{"resample", one->resample},
                      {"do_normalize", true},
                      {"image_mean", one->normalisation.mean},
                      {"image_std", one->normalisation.deviation},
                      {"default_to_square", one->plain_size == kSquareSide},
                      {"size", one->size},
                      {"do_center_crop", one->crop_size > 0}};
  if (one->crop_size > 0) keys["crop_size"] = one->crop_size;
  keys.update(parse_json(one->other_keys));
  return keys;
}

}  // namespace hyps::cli
