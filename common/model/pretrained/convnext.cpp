// ConvNeXt (Liu et al. 2022) of timm and Transformers. Its weights give the depths and the widths.
#include <fmt/format.h>

#include <regex>

#include "common/model/pretrained/architectures.hpp"

namespace hyps::pretrained {
namespace {

using zoo::Map;

constexpr float kEpsilon = 1e-6F;

Map channel_norm(const Source& s, const std::string& name, const Map& x) {
  const Map pixels = s.builder.transpose(name + ".pixels", x, {0, 2, 3, 1});
  return s.builder.transpose(name + ".planes", s.builder.layer_norm(name, pixels, kEpsilon),
                             {0, 3, 1, 2});
}

Map patches(const Source& s, const std::string& name, const Map& x) {
  const cnn::Shape& shape = s.weights.shape_of(name + ".weight", 4);
  return s.builder.conv(name, x, {.channels = shape[0], .kernel = shape[2], .stride = shape[2]});
}

// The linear layers run as convolutions, into which the engine fuses the steps after them.
Map convnext_block(const Source& s, const std::string& at, const Map& x) {
  zoo::Builder& b = s.builder;
  const std::int64_t kernel = s.weights.shape_of(at + "conv_dw.weight", 4)[2];
  Map y =
      b.conv(at + "conv_dw", x,
             {.channels = x.channels, .kernel = kernel, .pad = kernel / 2, .groups = x.channels});
  y = s.pointwise(at + "mlp.fc1", channel_norm(s, at + "norm", y));
  y = s.activation(at + "mlp.act", y, s.config.choice("hidden_act", {"gelu", "relu"}));
  y = s.pointwise(at + "mlp.fc2", y);
  if (s.weights.has(at + "gamma")) {
    s.weights.add_axes(at + "gamma", 3);
    y = b.multiply(at + "scaled", y, b.parameter(at + "gamma", {y.channels, 1, 1}));
  }
  return b.add(at + "sum", y, x);
}

Map convnext_features(const Source& s, float last_epsilon) {
  Map x = channel_norm(s, "stem.1", patches(s, "stem.0", s.builder.input()));
  const auto name = [](int stage, int block) {
    return fmt::format("stages.{}.blocks.{}.", stage, block);
  };
  for (int stage = 0; s.weights.has(name(stage, 0) + "conv_dw.weight"); ++stage) {
    const std::string at = fmt::format("stages.{}.downsample.", stage);
    if (stage > 0) x = patches(s, at + "1", channel_norm(s, at + "0", x));
    for (int block = 0; s.weights.has(name(stage, block) + "conv_dw.weight"); ++block)
      x = convnext_block(s, name(stage, block), x);
  }
  x = s.builder.flatten("features", s.builder.global_average_pool("pool", x), 1);
  return s.builder.layer_norm("head.norm", x, last_epsilon);
}

}  // namespace

bool is_timm_convnext(const std::string& architecture) {
  return std::regex_match(architecture,
                          std::regex("convnext_(atto|femto|pico|nano|tiny|small|base|x?large)"));
}

Outputs timm_convnext(const Source& s) {
  s.accept_timm_config({"depths", "dims", "ls_init_value", "head_init_scale"});
  return {s.timm_head("head.fc", convnext_features(s, kEpsilon))};
}

// The layers get timm's names.
Outputs transformers_convnext(const Source& s) {
  s.weights.rename({{"convnext.", ""},
                    {"embeddings.patch_embeddings.", "stem.0."},
                    {"embeddings.layernorm.", "stem.1."},
                    {"encoder.stages.", "stages."},
                    {".downsampling_layer.", ".downsample."},
                    {".layers.", ".blocks."},
                    {".dwconv.", ".conv_dw."},
                    {".layernorm.", ".norm."},
                    {".pwconv", ".mlp.fc"},
                    {".layer_scale_parameter", ".gamma"},
                    {"layernorm.", "head.norm."}});
  const Map x = convnext_features(s, s.config.number("layer_norm_eps", 1e-12F));
  return {s.classifies() ? s.output("logits", s.classifier("classifier", x))
                         : s.output("pooler_output", x)};
}

}  // namespace hyps::pretrained
