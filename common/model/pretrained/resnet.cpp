// ResNets (He et al. 2016) of Transformers and timm. Their weights give the depths and the widths.
#include <fmt/format.h>

#include <regex>

#include "common/model/pretrained/architectures.hpp"

namespace hyps::pretrained {
namespace {

using zoo::Map;

struct Unit {  // A convolution and its batch normalisation.
  std::string conv;
  std::string norm;
  std::int64_t stride = 1;
  std::int64_t dilation = 1;
};

Map add_unit(const Source& s, const Unit& unit, const Map& x) {
  const cnn::Shape& shape = s.weights.shape_of(unit.conv + ".weight", 4);
  const Map y = s.builder.conv(unit.conv, x,
                               {.channels = shape[0],
                                .kernel = shape[2],
                                .stride = unit.stride,
                                .pad = shape[2] / 2 * unit.dilation,
                                .groups = std::max<std::int64_t>(1, x.channels / shape[1]),
                                .bias = false,
                                .dilation = unit.dilation});
  return s.builder.batch_norm(unit.norm, y);
}

// A ReLU follows each unit but the last.
Map add_units(const Source& s, const std::vector<Unit>& units, Map x) {
  for (const Unit& unit : units) {
    x = add_unit(s, unit, x);
    if (&unit != &units.back()) x = s.builder.relu(unit.conv + ".relu", x);
  }
  return x;
}

Map add_stem(const Source& s, const std::string& at, const std::vector<Unit>& units) {
  const Map x = s.builder.relu(at + "relu", add_units(s, units, s.builder.input()));
  return s.builder.max_pool(at + "maxpool", x, {.kernel = 3, .stride = 2, .pad = 1});
}

Map add_sum(const Source& s, const std::string& at, const Map& branch, const Map& shortcut) {
  return s.builder.relu(at + "relu", s.builder.add(at + "sum", branch, shortcut));
}

Map add_pool(const Source& s, const Map& x) {
  return s.builder.flatten("features", s.builder.global_average_pool("pool", x), 1);
}

Unit transformers_unit(const std::string& at, std::int64_t stride = 1) {
  return {at + ".convolution", at + ".normalization", stride};
}

Map timm_shortcut(const Source& s, const std::string& at, Map x, std::int64_t stride) {
  if (s.weights.has(at + "0.weight")) return add_unit(s, {at + "0", at + "1", stride}, x);
  if (!s.weights.has(at + "1.weight")) return x;
  if (stride > 1) {
    const std::vector<std::int64_t> square{2, 2};
    x = s.builder.apply(
        "AveragePool", at + "0", {x},
        {{"kernel_shape", square}, {"strides", square}, {"ceil_mode", std::int64_t{1}}});
  }
  return add_unit(s, {at + "1", at + "2"}, x);
}

// The first 3x3 convolution of a dilated stage still reads the map of the stage before.
Map timm_block(const Source& s, const std::string& at, const Map& x, std::int64_t stride,
               std::int64_t first_dilation, std::int64_t dilation) {
  std::vector<Unit> units{{at + "conv1", at + "bn1"}, {at + "conv2", at + "bn2", 1, dilation}};
  if (s.weights.has(at + "conv3.weight")) units.push_back({at + "conv3", at + "bn3"});
  Unit& first = units[units.size() - 2];
  first.stride = stride;
  first.dilation = first_dilation;
  const Map branch = add_units(s, units, x);
  return add_sum(s, at, branch, timm_shortcut(s, at + "downsample.", x, stride));
}

}  // namespace

Map transformers_resnet_body(const Source& s, const std::string& prefix, const Config& config) {
  config.choice("hidden_act", {"relu"});
  const bool is_basic = config.choice("layer_type", {"bottleneck", "basic"}) == "basic";
  const bool strides_first = is_basic || config.flag("downsample_in_bottleneck", false);
  Map x = add_stem(s, prefix + "embedder.", {transformers_unit(prefix + "embedder.embedder", 2)});
  const auto name = [&](int stage, int block) {
    return fmt::format("{}encoder.stages.{}.layers.{}.", prefix, stage, block);
  };
  const auto exists = [&](int stage, int block) {
    return s.weights.has(name(stage, block) + "layer.0.convolution.weight");
  };
  constexpr int kMaxStages = 8;
  int stage = 0;
  for (; stage < kMaxStages && exists(stage, 0); ++stage) {
    std::int64_t stride = stage > 0 || config.flag("downsample_in_first_stage", false) ? 2 : 1;
    for (int block = 0; exists(stage, block); ++block, stride = 1) {
      const std::string at = name(stage, block);
      std::vector units{transformers_unit(at + "layer.0"), transformers_unit(at + "layer.1")};
      if (!is_basic) units.push_back(transformers_unit(at + "layer.2"));
      units[strides_first ? 0 : 1].stride = stride;
      const Map branch = add_units(s, units, x);
      const bool projects = stride > 1 || branch.channels != x.channels;
      x = add_sum(s, at, branch,
                  projects ? add_unit(s, transformers_unit(at + "shortcut", stride), x) : x);
    }
  }
  if (s.class_name.starts_with("Detr")) {  // A backbone may end before its last stage.
    config.require_last("out_features", {fmt::format("stage{}", stage)});
    config.require_last("out_indices", {stage, -1});
  }
  return x;
}

Outputs transformers_resnet(const Source& s) {
  const char* prefix = s.weights.has("embedder.embedder.convolution.weight") ? "" : "resnet.";
  const Map x = add_pool(s, transformers_resnet_body(s, prefix, s.config));
  return {s.classifies() ? s.output("logits", s.classifier("classifier.1", x))
                         : s.output("pooler_output", x)};
}

// Other members of the family have layers without weights that differ, such as blurred pooling.
bool is_timm_resnet(const std::string& architecture) {
  return std::regex_match(architecture,
                          std::regex(R"(resnet\d+[cdst]?|wide_resnet\d+_2|resnext\d+d?_\d+x\d+d)"));
}

Map timm_resnet_body(const Source& s, const std::string& prefix, bool is_dilated) {
  const std::string stem = prefix + "conv1";
  const std::vector<Unit> plain{{stem, prefix + "bn1", 2}};
  const std::vector<Unit> deep{
      {stem + ".0", stem + ".1", 2}, {stem + ".3", stem + ".4"}, {stem + ".6", prefix + "bn1"}};
  Map x = add_stem(s, prefix, s.weights.has(stem + ".weight") ? plain : deep);
  for (int stage = 1; stage <= 4; ++stage) {
    const auto name = [&](int block) { return fmt::format("{}layer{}.{}.", prefix, stage, block); };
    const std::int64_t dilation = is_dilated && stage == 4 ? 2 : 1;
    x = timm_block(s, name(0), x, stage == 1 ? 1 : 2 / dilation, 1, dilation);
    for (int block = 1; s.weights.has(name(block) + "conv1.weight"); ++block)
      x = timm_block(s, name(block), x, 1, dilation, dilation);
  }
  return x;
}

Outputs timm_resnet(const Source& s) {
  s.accept_timm_config({"layers", "channels", "drop_block_rate", "zero_init_last"});
  return {s.timm_head("fc", add_pool(s, timm_resnet_body(s, "", /*is_dilated=*/false)))};
}

}  // namespace hyps::pretrained
