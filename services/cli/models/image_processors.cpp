#include "services/cli/models/image_processors.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <stdexcept>

#include "common/api/replies/json.hpp"
#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/vision/image/image.hpp"
#include "services/cli/models/processor_classes.hpp"

namespace hyps::cli {

// The keys that hyps reads. A Json has several forms, or is null if the key is absent.
namespace hf {

struct Processor {
  Json size, default_to_square, crop_size, do_center_crop, pad_size;
  Json image_mean, image_std, do_normalize;
  Json rescale_factor = 1.0 / 255;
  double crop_pct = 0;
  int resample = 2;  // Pillow's bilinear filter.
  int max_size = 0, ensure_multiple_of = 1, size_divisor = 1;
  bool do_resize = true, do_rescale = true, do_pad = false, do_flip_channel_order = false;
  bool keep_aspect_ratio = false;
  bool rescale_offset = false, include_top = false;  // EfficientNet's processor has these two.
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Processor, size, default_to_square, crop_size,
                                                do_center_crop, pad_size, image_mean, image_std,
                                                do_normalize, rescale_factor, crop_pct, resample,
                                                max_size, ensure_multiple_of, size_divisor,
                                                do_resize, do_rescale, do_pad,
                                                do_flip_channel_order, keep_aspect_ratio,
                                                rescale_offset, include_top)

struct TimmProcessor {
  std::array<int, 3> input_size{3, 224, 224};
  Json mean{0.485, 0.456, 0.406}, std{0.229, 0.224, 0.225};
  double crop_pct = 0.875;
  std::string interpolation = "bicubic", crop_mode = "center";
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(TimmProcessor, input_size, mean, std, crop_pct,
                                                interpolation, crop_mode)

}  // namespace hf

namespace {

Json needed_key(const Json& value, const char* key) {
  if (value.is_null()) throw std::out_of_range(fmt::format("it lacks the key '{}'", key));
  return value;
}

// Converting a large float to an integer would be undefined.
void check_numbers(const Json& json) {
  if (json.is_number_float() && std::abs(json.get<double>()) > 1e9)
    throw std::out_of_range("a number is out of range");
  if (json.is_structured()) {
    for (const Json& member : json) check_numbers(member);
  }
}

// A file of no known class may lack the switch. The step then runs if its setting is given.
bool runs_step(const Json& is_on, const Json& setting) {
  return is_on.is_null() ? !setting.is_null() : is_on.get<bool>();
}

void cannot_apply(const std::string& step, TransformersFiles& files) {
  files.problems.push_back(fmt::format("cannot apply {} in {}", step, files.processor_file));
}

TransformersFiles::Keys checked_keys(TransformersFiles::Keys keys) {
  for (const auto& [key, value] : keys) {
    if (!image::parse_preprocess(fmt::format("{}: {}", key, value)))
      throw std::out_of_range(fmt::format("it gives the invalid setting '{}: {}'", key, value));
  }
  return keys;
}

// Applies a function to one number, or to that of each channel.
template <typename Function>
Json for_each_channel(Json values, Function function) {
  for (Json& value : values) value = function(value.get<double>());
  return values;
}

void read_values(const hf::Processor& processor, const std::string& filter,
                 TransformersFiles& files) {
  const bool normalises = runs_step(processor.do_normalize, processor.image_mean);
  Json mean = normalises ? needed_key(processor.image_mean, "image_mean") : Json(0);
  Json deviation = normalises ? needed_key(processor.image_std, "image_std") : Json(1);
  if (processor.do_rescale && processor.rescale_offset)
    mean = for_each_channel(mean, [](double value) { return value + 1; });
  if (processor.include_top) {
    deviation = for_each_channel(needed_key(processor.image_std, "image_std"),
                                 [&](double value) { return normalises ? value * value : value; });
  }
  const char* colours = processor.do_flip_channel_order ? "bgr" : "rgb";
  if (files.channels == 1 && std::max(mean.size(), deviation.size()) > 1)
    throw std::out_of_range("it normalises three channels, and the model has one");
  files.values =
      checked_keys({{"filter", filter},
                    {"channels", files.channels == 1 ? "gray" : colours},
                    {"scale", processor.do_rescale ? dump(processor.rescale_factor) : "1"},
                    {"mean", dump(mean)},
                    {"deviation", dump(deviation)}});
}

struct ImageSize {
  enum Kind { exact, shorter_side, at_most };
  Kind kind = exact;
  int height = 0;
  int width = 0;
  int max_side = 0;  // Only for shorter_side.

  bool operator==(const ImageSize&) const = default;
};

ImageSize image_size(const Json& size, bool is_square = true, int max_side = 0) {
  const auto both = [&](ImageSize::Kind kind, const auto& height, const auto& width) {
    const ImageSize read{kind, size.at(height), size.at(width)};
    if (std::min(read.height, read.width) < 1) throw std::out_of_range("a size is not positive");
    return read;
  };
  if (size.is_number()) {
    return image_size(is_square ? Json::array({size, size})
                                : Json{{"shortest_edge", size}, {"longest_edge", max_side}});
  }
  if (size.is_array()) return both(ImageSize::exact, 0U, 1U);
  if (size.contains("height")) return both(ImageSize::exact, "height", "width");
  if (size.contains("max_height")) return both(ImageSize::at_most, "max_height", "max_width");
  if (!size.contains("shortest_edge"))
    throw std::out_of_range("hyps does not know the size " + dump(size).substr(0, 80));
  ImageSize read = both(ImageSize::shorter_side, "shortest_edge", "shortest_edge");
  read.max_side = size.value("longest_edge", 0);
  return read;
}

void set_input(const ImageSize& input, TransformersFiles::Keys geometry, TransformersFiles& files) {
  files.height = input.height;
  files.width = input.width;
  files.side = 0;
  files.geometry = std::move(geometry);
}

// The image is resized to `size`, enlarged by 1 / `share`, and its centre is the input.
void resize_and_crop(const ImageSize& size, double share, const ImageSize& input,
                     const char* rounding, TransformersFiles& files) {
  if (size == input && share == 1) return set_input(input, {{"resize", "stretch"}}, files);
  const double side = size.height / share;
  if (!(side >= 1 && side < 1 << 16)) throw std::out_of_range("a size is out of range");
  set_input(input,
            {{"resize", size.kind == ImageSize::exact ? "stretch" : "shorter_side"},
             {"center_crop", "true"},
             {"rounding", rounding}},
            files);
  files.side = side;
  if (size.height != size.width || size.kind == ImageSize::at_most || size.max_side > 0) {
    cannot_apply("the crop after a size that is not square", files);
  } else if (side < std::max(input.height, input.width)) {
    cannot_apply("the crop that is larger than the resized image", files);
  }
}

// Both libraries pad with the colour that their normalisation turns into 0.
void letterbox(const ImageSize& input, const char* place, const char* rounding,
               TransformersFiles& files) {
  const double scale = parse_json(files.values.at("scale"));
  const Json colour = for_each_channel(parse_json(files.values.at("mean")),
                                       [&](double mean) { return std::nearbyint(mean / scale); });
  set_input(input,
            checked_keys({{"resize", "letterbox"},
                          {"place", place},
                          {"rounding", rounding},
                          {"pad", dump(colour)}}),
            files);
}

void resize_without_crop(const hf::Processor& processor, const std::string& name,
                         const ImageSize& size, TransformersFiles& files) {
  const bool pads = processor.do_pad && !processor.pad_size.is_null();
  const ImageSize input = pads ? image_size(processor.pad_size) : size;
  const bool is_bounded = size.kind == ImageSize::at_most;
  // These networks take any shape, and all but YOLOS mask their padding.
  const bool is_detr = name.ends_with("Detr") && name != "RTDetr";
  set_input(input, {{"resize", "stretch"}}, files);
  if (pads && (input.height != size.height || input.width != size.width ||
               size.kind == ImageSize::shorter_side || (is_bounded && is_detr))) {
    cannot_apply("'pad_size'", files);
  } else if (is_bounded && !pads && (is_detr || name == "Yolos")) {
    files.max_side = size.height;
    if (size.height != size.width) cannot_apply("'max_height' with another 'max_width'", files);
  } else if (is_bounded) {
    letterbox(input, "corner", "down", files);
  } else if (size.kind == ImageSize::shorter_side) {
    files.max_side = size.max_side;
    if (size.max_side <= 0) cannot_apply("'shortest_edge' without a crop", files);
  } else if (name == "Owlv2" && processor.do_pad) {
    files.geometry = {{"resize", "letterbox"},
                      {"place", "corner"},
                      {"pad", files.major_version >= 5 ? "0" : "128"}};
  }
  // Without a mask, DETR finds far fewer objects beside grey padding than beside black.
  if (files.max_side > 0) files.geometry = {{"resize", "letterbox"}, {"pad", "0"}};
}

void read_geometry(const hf::Processor& processor, const std::string& name,
                   TransformersFiles& files) {
  constexpr int kStretchedFrom = 384;  // ConvNeXt's processor crops only smaller inputs.
  const bool crops = runs_step(processor.do_center_crop, processor.crop_size);
  const Json& is_square = processor.default_to_square;
  ImageSize size =
      image_size(needed_key(processor.size, "size"),
                 is_square.is_null() ? !crops : is_square.get<bool>(), processor.max_size);
  const ImageSize input = crops ? image_size(needed_key(processor.crop_size, "crop_size"))
                                : ImageSize{ImageSize::exact, size.height, size.width};
  if (!processor.do_resize) {
    return set_input(
        input,
        {{"resize", "none"}, {"center_crop", crops ? "true" : "false"}, {"rounding", "down"}},
        files);
  }
  double share = 1;
  if (name == "ConvNext" && size.height >= kStretchedFrom) {
    size.kind = ImageSize::exact;
  } else if (name == "ConvNext" || name == "PoolFormer" ||
             (name.empty() && processor.crop_pct > 0)) {
    share = processor.crop_pct;
    size.kind = ImageSize::shorter_side;
  } else if (name == "Levit" && size.kind == ImageSize::shorter_side) {
    share = 224.0 / 256;
  }
  if (crops || name == "ConvNext" || (name.empty() && share != 1)) {
    resize_and_crop(size, share, input, "down", files);
    if (processor.do_pad && !processor.pad_size.is_null()) cannot_apply("'pad_size'", files);
  } else {
    resize_without_crop(processor, name, size, files);
  }
}

void find_other_steps(const Json& json, const hf::Processor& processor, TransformersFiles& files) {
  constexpr std::array kKnown{"do_center_crop",   "do_convert_annotations",
                              "do_convert_rgb",   "do_flip_channel_order",
                              "do_normalize",     "do_pad",
                              "do_reduce_labels", "do_rescale",
                              "do_resize"};
  for (const auto& [key, value] : json.items()) {
    if (key.starts_with("do_") && value == true && std::ranges::count(kKnown, key) == 0)
      cannot_apply(fmt::format("'{}'", key), files);
  }
  if (processor.keep_aspect_ratio) cannot_apply("'keep_aspect_ratio'", files);
  const auto divides = [&](int n) { return n < 2 || files.height % n + files.width % n == 0; };
  if (!divides(processor.ensure_multiple_of)) cannot_apply("'ensure_multiple_of'", files);
  if (processor.do_pad && !divides(processor.size_divisor)) cannot_apply("'size_divisor'", files);
}

}  // namespace

void read_image_processor(const Json& json, TransformersFiles& files) {
  check_numbers(json);
  const std::string type =
      json.value("image_processor_type", json.value("feature_extractor_type", ""));
  const std::string name = processor_class(type, files.model_type);
  Json keys = processor_defaults(name);
  if (keys.is_null() && !type.empty()) cannot_apply("the steps of " + type, files);
  keys.update(json);
  if (name == "MobileViT") {  // This class ignores both keys, which old files may have.
    keys["do_normalize"] = false;
    keys.erase("do_flip_channels");
  }
  const auto processor = keys.get<hf::Processor>();
  constexpr auto kFilters = enum_names(image::Preprocess::Filter());
  if (processor.resample < 0 ||
      processor.resample > static_cast<int>(image::Preprocess::Filter::hamming))
    throw std::out_of_range("'resample' is none of Pillow's filters");
  read_values(processor, kFilters.at(static_cast<std::size_t>(processor.resample)), files);
  read_geometry(processor, name, files);
  find_other_steps(keys, processor, files);
}

void read_timm_processor(const Json& json, TransformersFiles& files) {
  check_numbers(json);
  const auto timm = json.get<hf::TimmProcessor>();
  const auto [channels, height, width] = timm.input_size;
  const ImageSize input = image_size(Json::array({height, width}));
  files.channels = channels;
  hf::Processor processor;
  processor.image_mean = timm.mean;
  processor.image_std = timm.std;
  read_values(processor, timm.interpolation, files);
  if (timm.crop_mode == "border") {
    letterbox(input, "middle", "nearest", files);
    if (timm.crop_pct != 1) cannot_apply("'crop_mode: border' with a 'crop_pct'", files);
    return;
  }
  ImageSize size = input;
  if (timm.crop_mode != "squash") size.kind = ImageSize::shorter_side;
  resize_and_crop(size, timm.crop_pct, input, "torchvision", files);
}

}  // namespace hyps::cli
