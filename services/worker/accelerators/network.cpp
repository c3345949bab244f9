#include "services/worker/accelerators/network.hpp"

#include <fmt/format.h>

#include "common/plan/bundle/read.hpp"
#include "common/plan/partition/bands.hpp"
#include "common/vision/image/kinds.hpp"

namespace hyps::accelerators {
namespace {

std::vector<cnn::Value> network_values(std::vector<cnn::Value> values) {
  std::erase_if(values, [](const cnn::Value& v) { return v.name == partition::kPictureTensor; });
  return partition::joined_bands(values);
}

std::string name_of(const image::Preprocess& settings, cnn::DType type) {
  const auto are_all = [](const std::vector<float>& values, float wanted) {
    return std::ranges::count(values, wanted) == std::ssize(values);
  };
  const char* range = " normalised";
  if (are_all(settings.mean, 0) && are_all(settings.deviation, 1)) {
    if (settings.scale == 1) range = " 0-255";
    if (std::abs(settings.scale * 255 - 1) < 1e-4F) range = " 0-1";
  }
  return fmt::format("{} {} {}{}", cnn::to_string(type), settings.channels_last ? "NHWC" : "NCHW",
                     settings.bgr ? "BGR" : "RGB", type == cnn::DType::f32 ? range : "");
}

}  // namespace

std::vector<Format> formats_for(const image::Preprocess& settings, const cnn::Value& input) {
  std::vector<Format> formats;
  const auto add = [&](image::Preprocess how, cnn::DType type) {
    cnn::Shape shape = input.shape;
    if (how.channels_last != settings.channels_last) {
      std::rotate(shape.begin() + 1, shape.begin() + (how.channels_last ? 2 : 3), shape.end());
    }
    for (const bool swaps : {false, true}) {
      how.bgr = settings.bgr != (swaps && !settings.gray);
      Format format{name_of(how, type), how, {input.name, type, shape}};
      if (std::ranges::count(formats, format.name, &Format::name) == 0) formats.push_back(format);
    }
  };
  add(settings, input.type);
  image::Preprocess plain = settings;
  plain.mean = {0};
  plain.deviation = {1};
  for (const bool channels_last : {true, false}) {
    plain.channels_last = channels_last;
    plain.scale = 1;
    add(plain, cnn::DType::u8);
    add(plain, cnn::DType::f32);
    plain.scale = 1.0F / 255;
    add(plain, cnn::DType::f32);
  }
  return formats;
}

Status Network::read(const std::filesystem::path& bundle, const std::string& kind) {
  HYPS_TRY(const bundle::Bundle read, bundle::read(bundle, kind, /*keep_fp16=*/true));
  const bundle::Manifest& manifest = read.manifest;
  if (const auto* own = std::get_if<answer::Reader>(&read.content)) {
    reader = *own;
    outputs = network_values(manifest.inputs);
    return {};
  }
  std::vector<cnn::Value> inputs;
  image::Preprocess settings = read.reading.value_or(image::Preprocess());
  if (const auto* graph = std::get_if<cnn::Graph>(&read.content)) {
    reader = read.reader;
    inputs = graph->inputs;
    outputs = graph->outputs;
  } else if (const auto* own = std::get_if<image::Preprocess>(&read.content)) {
    settings = *own;
    inputs = manifest.network_input ? std::vector{*manifest.network_input}
                                    : network_values(manifest.outputs);
  }
  if (inputs.size() != 1 || inputs[0].shape.size() != 4) {
    return Error{ErrorKind::unsupported, "an accelerator needs a model that takes one image"};
  }
  if (!settings.is_known) return image::unknown_preprocessing();
  if (settings.max_size > 0) {
    return Error{ErrorKind::unsupported,
                 "an accelerator needs an input of one shape; set 'resize: letterbox' in the "
                 "model's YAML file"};
  }
  formats = formats_for(settings, inputs[0]);
  return {};
}

}  // namespace hyps::accelerators
