// ViT (Dosovitskiy et al. 2021), DeiT (Touvron et al. 2021) and DINOv2 (Oquab et al. 2024).
#include <fmt/format.h>

#include <array>
#include <cmath>

#include "common/model/pretrained/architectures.hpp"

namespace hyps::pretrained {
namespace {

using zoo::Map;

class VisionTransformer {
 public:
  explicit VisionTransformer(const Source& source)
      : s_(source),
        b_(source.builder),
        type_(source.config.choice("model_type", {"vit", "deit", "dinov2"})),
        prefix_(source.weights.has("embeddings.cls_token") ? "" : type_ + "."),
        is_dino_(type_ == "dinov2"),
        width_(source.config.count("hidden_size", 768)),
        epsilon_(source.config.number("layer_norm_eps", is_dino_ ? 1e-6F : 1e-12F)) {}

  Outputs build() {
    s_.config.require_empty("pruned_heads");
    restore_names();
    s_.weights.ignore(prefix_ + "embeddings.mask_token");
    s_.weights.ignore(prefix_ + "pooler.");
    Map x = embed(prefix_ + "embeddings.");
    for (std::int64_t i = 0; i < s_.config.count("num_hidden_layers", 12); ++i)
      x = layer(fmt::format("{}encoder.layer.{}.", prefix_, i), x);
    x = b_.layer_norm(prefix_ + "layernorm", x, epsilon_);
    return {s_.classifies() ? s_.output("logits", classify(x)) : s_.output("last_hidden_state", x)};
  }

 private:
  // Transformers 5 can save its own names for the tensors.
  void restore_names() {
    s_.weights.rename({{prefix_ + "layers.", prefix_ + "encoder.layer."},
                       {".q_proj.", ".attention.query."},
                       {".k_proj.", ".attention.key."},
                       {".v_proj.", ".attention.value."},
                       {".o_proj.", ".output.dense."},
                       {".down_proj.", ".weights_out."}});
    if (is_dino_) return;
    s_.weights.rename({{".mlp.fc1.", ".intermediate.dense."}, {".mlp.fc2.", ".output.dense."}});
  }

  Map join(const std::string& name, const std::vector<Map>& parts) {
    return b_.apply("Concat", name, parts, {{"axis", std::int64_t{1}}});
  }

  Map embed(const std::string& at) {
    const std::int64_t patch = s_.config.count("patch_size", is_dino_ ? 14 : 16);
    if (std::min(s_.input[2], s_.input[3]) < patch)
      throw invalid("the input is smaller than a patch");
    std::vector<Map> parts{b_.parameter(at + "cls_token", {1, 1, width_})};
    if (type_ == "deit") parts.push_back(b_.parameter(at + "distillation_token", {1, 1, width_}));
    const Map places = positions(at + "position_embeddings", std::ssize(parts), s_.input[2] / patch,
                                 s_.input[3] / patch);
    const Map patches = b_.conv(at + "patch_embeddings.projection", b_.input(),
                                {.channels = width_, .kernel = patch, .stride = patch});
    parts.push_back(b_.tokens(at + "patches", patches));
    return b_.add(at + "placed", join(at + "tokens", parts), places);
  }

  // The trained positions form a square, which is interpolated for any other grid of patches.
  Map positions(const std::string& name, std::int64_t special, std::int64_t rows,
                std::int64_t columns) {
    const std::int64_t count = s_.weights.shape_of(name, 3)[1];
    Map trained = b_.parameter(name, {1, count, width_});
    const std::int64_t side = std::llround(std::sqrt(std::max<std::int64_t>(0, count - special)));
    // This refuses a pair of sizes, whose patches might fill a square.
    (void)s_.config.count("image_size", 224);
    if (side * side + special != count) throw invalid(name + " is not for a square of patches");
    if (rows == side && columns == side) return trained;
    Map grid = b_.slice(name + ".patches", trained, 1, special, count);
    grid = b_.reshape(name + ".square", grid, {1, side, side, width_});
    grid = b_.transpose(name + ".planes", grid, {0, 3, 1, 2});
    const Map sizes =
        b_.tensor(name + ".sizes", cnn::Tensor::integers({4}, {1, width_, rows, columns}));
    grid = b_.apply("Resize", name + ".resized", {grid, {}, {}, sizes},
                    {{"mode", std::string("cubic")}});
    return join(name + ".all", {b_.slice(name + ".special", trained, 1, 0, special),
                                b_.tokens(name + ".rows", grid)});
  }

  Map layer(const std::string& at, Map x) {
    Map y = b_.layer_norm(at + (is_dino_ ? "norm1" : "layernorm_before"), x, epsilon_);
    const auto project = [&](const char* part) {
      return b_.linear(at + "attention.attention." + part, y, width_,
                       s_.config.flag("qkv_bias", true));
    };
    const std::array projections{project("query"), project("key"), project("value")};
    y = b_.attention(at + "attention", projections[0], projections[1], projections[2],
                     s_.config.heads("num_attention_heads", 12, width_));
    x = add_branch(at, 1, x, b_.linear(at + "attention.output.dense", y, width_));
    y = b_.layer_norm(at + (is_dino_ ? "norm2" : "layernorm_after"), x, epsilon_);
    const bool is_gated = is_dino_ && s_.config.flag("use_swiglu_ffn", false);
    return add_branch(at, 2, x, is_gated ? gated_perceptron(at + "mlp.", y) : perceptron(at, y));
  }

  Map add_branch(const std::string& at, int number, const Map& x, Map branch) {
    if (is_dino_) {
      const std::string name = fmt::format("{}layer_scale{}", at, number);
      branch = b_.multiply(name, branch, b_.parameter(name + ".lambda1", {width_}));
    }
    return b_.add(fmt::format("{}sum{}", at, number), branch, x);
  }

  Map perceptron(const std::string& at, const Map& x) {
    const Map hidden = s_.linear(at + (is_dino_ ? "mlp.fc1" : "intermediate.dense"), x);
    const Map active =
        s_.activation(at + "activation", hidden, s_.config.choice("hidden_act", {"gelu", "relu"}));
    return b_.linear(at + (is_dino_ ? "mlp.fc2" : "output.dense"), active, width_);
  }

  Map gated_perceptron(const std::string& at, const Map& x) {
    auto [gate, value] = gate_and_value(at, x);
    gate = b_.multiply(at + "swish", gate, b_.sigmoid(at + "sigmoid", gate));
    const Map gated = b_.multiply(at + "gated", gate, value);
    return b_.linear(at + "weights_out", gated, width_);
  }

  // Transformers 5 has a layer for each, and the original format has one for both.
  std::array<Map, 2> gate_and_value(const std::string& at, const Map& x) {
    if (s_.weights.has(at + "gate_proj.weight"))
      return {s_.linear(at + "gate_proj", x), s_.linear(at + "up_proj", x)};
    const Map both = s_.linear(at + "weights_in", x);
    const std::int64_t half = both.channels / 2;
    return {Map{b_.slice(at + "gate", both, 2, 0, half).name, half},
            Map{b_.slice(at + "value", both, 2, half, 2 * half).name, half}};
  }

  Map classify(const Map& x) {
    const auto token = [&](const std::string& name, std::int64_t index) {
      return b_.flatten(name, b_.slice(name + ".slice", x, 1, index, index + 1), 1);
    };
    const Map first = token("class_token", 0);
    if (s_.class_name.ends_with("WithTeacher")) {
      const Map own = b_.scale("own_half", s_.classifier("cls_classifier", first), 0.5F);
      const Map taught = s_.classifier("distillation_classifier", token("distillation_token", 1));
      return b_.add("mean", own, b_.scale("taught_half", taught, 0.5F));
    }
    if (!is_dino_) return s_.classifier("classifier", first);
    const Map mean =
        b_.apply("ReduceMean", "mean_patch", {b_.slice("patch_tokens", x, 1, 1, INT32_MAX)},
                 {{"axes", std::vector<std::int64_t>{1}}, {"keepdims", std::int64_t{0}}});
    return s_.classifier("classifier", b_.concat("features", {first, mean}));
  }

  const Source& s_;
  zoo::Builder& b_;
  const std::string type_;
  const std::string prefix_;
  const bool is_dino_;
  const std::int64_t width_;
  const float epsilon_;
};

}  // namespace

Outputs vision_transformer(const Source& source) { return VisionTransformer(source).build(); }

}  // namespace hyps::pretrained
