// DETR (Carion et al. 2020): a ResNet, and a transformer that turns queries into boxes.
#include <fmt/format.h>

#include <cmath>
#include <numbers>

#include "common/model/pretrained/architectures.hpp"

namespace hyps::pretrained {
namespace {

class Detr {
 public:
  explicit Detr(const Source& source)
      : s_(source), b_(source.builder), width_(source.config.count("d_model", 256)) {}

  Outputs build() {
    s_.config.choice("position_embedding_type", {"sine"});
    if (width_ % 4 != 0) s_.config.refuse("d_model");
    // Transformers 5 can save its own names for the tensors.
    s_.weights.rename({{"model.backbone.model.", "model.backbone.conv_encoder.model."},
                       {".o_proj.", ".out_proj."},
                       {".mlp.fc", ".fc"}});
    const Sequence image = encode(backbone("model.backbone.conv_encoder.model."));
    const zoo::Map x = decode(image);
    const zoo::Map logits = s_.output("logits", s_.linear("class_labels_classifier", x));
    zoo::Map box = x;
    for (int i = 0; i < 3; ++i) {
      const std::string name = fmt::format("bbox_predictor.layers.{}", i);
      box = s_.linear(name, box);
      if (i < 2) box = b_.relu(name + ".relu", box);
    }
    return {logits, b_.sigmoid("pred_boxes", box)};
  }

 private:
  static constexpr float kEpsilon = 1e-5F;
  struct Sequence {
    zoo::Map tokens;
    zoo::Map positions;
  };

  // Transformers 5 writes only backbone_config, which overrides the older keys.
  zoo::Map backbone(const std::string& prefix) {
    const Config& config = s_.config;
    const Config own = config.section("backbone_config");
    if (config.has("backbone_config")) {
      if (own.choice("model_type", {"resnet", "timm_backbone"}) == "resnet")
        return transformers_resnet_body(s_, prefix, own);
      if (!own.flag("features_only", true)) own.refuse("features_only");
      return timm_backbone(prefix, own, own, 32);
    }
    config.require_empty("backbone_kwargs", {"in_chans", "out_indices", "output_stride"});
    const bool is_dilated = config.flag("dilation", false);
    if (config.flag("use_timm_backbone", true))
      return timm_backbone(prefix, config, config.section("backbone_kwargs"), is_dilated ? 16 : 32);
    // The backbone's config is then that of another repository.
    if (is_dilated) config.refuse("dilation");
    config.choice("backbone",
                  {"microsoft/resnet-50", "microsoft/resnet-101", "microsoft/resnet-152"});
    return transformers_resnet_body(s_, prefix, own);
  }

  zoo::Map timm_backbone(const std::string& prefix, const Config& named, const Config& arguments,
                         std::int64_t usual_stride) {
    const std::string name = named.text("backbone", "resnet50");
    if (!is_timm_resnet(name.substr(0, name.find('.')))) named.refuse("backbone");
    arguments.require_last("out_indices", {4, -1});
    const std::int64_t stride = arguments.count("output_stride", usual_stride);
    const bool pools_shortcuts = s_.weights.has(prefix + "layer4.0.downsample.2.weight");
    if (stride != 32 && (stride != 16 || pools_shortcuts)) {
      if (!arguments.has("output_stride")) s_.config.refuse("dilation");
      arguments.refuse("output_stride");
    }
    return timm_resnet_body(s_, prefix, stride == 16);
  }

  // The first half of a token's channels encodes its row, and the second half its column. They are
  // computed from the feature map, because its shape follows the image's.
  zoo::Map sine_positions(const std::string& name, const zoo::Map& map) {
    constexpr double kTemperature = 10'000;
    const auto constant = [&](const char* part, const std::vector<float>& values) {
      return b_.tensor(name + part, cnn::Tensor::floats({1, std::ssize(values), 1, 1}, values));
    };
    const auto width = static_cast<std::size_t>(width_);
    const std::size_t half = width / 2;
    std::vector<float> by_row(width);
    std::vector<float> by_column(width);
    std::vector<float> phases(width);  // They make every second sine a cosine.
    for (std::size_t i = 0; i < half; ++i) {
      const double exponent = static_cast<double>(i - i % 2) / static_cast<double>(half);
      by_row[i] = by_column[half + i] =
          static_cast<float>(2 * std::numbers::pi / std::pow(kTemperature, exponent));
      phases[i] = phases[half + i] = i % 2 == 0 ? 0 : std::numbers::pi_v<float> / 2;
    }
    const zoo::Map zeros = b_.scale(name + ".zeros", b_.slice(name + ".cells", map, 1, 0, 1), 0);
    const zoo::Map ones = b_.add(name + ".ones", zeros, constant(".one", {1}));
    const auto angles = [&](const std::string& at, std::int64_t axis, const zoo::Map& frequencies) {
      const zoo::Map along = b_.tensor(at + ".axis", cnn::Tensor::integers({1}, {axis}));
      const zoo::Map index = b_.apply("CumSum", at + ".index", {ones, along});
      const zoo::Map count = b_.apply("ReduceMax", at + ".count", {index});
      return b_.multiply(at, frequencies, b_.apply("Div", at + ".share", {index, count}));
    };
    const zoo::Map rows = angles(name + ".rows", 2, constant(".by_row", by_row));
    const zoo::Map columns = angles(name + ".columns", 3, constant(".by_column", by_column));
    const zoo::Map sum = b_.add(name + ".angles", b_.add(name + ".both", rows, columns),
                                constant(".phases", phases));
    return b_.tokens(name, {b_.apply("Sin", name + ".sines", {sum}).name, width_});
  }

  Sequence encode(const zoo::Map& features) {
    const zoo::Map projected =
        b_.conv("model.input_projection", features, zoo::Conv{.channels = width_});
    const zoo::Map positions = sine_positions("model.positions", projected);
    Sequence x{b_.tokens("model.tokens", projected), positions};
    const std::int64_t heads = s_.config.heads("encoder_attention_heads", 8, width_);
    for (std::int64_t i = 0; i < s_.config.count("encoder_layers", 6); ++i) {
      const std::string at = fmt::format("model.encoder.layers.{}.", i);
      x.tokens = perceptron(at, attend(at + "self_attn", x, x, heads));
    }
    return x;
  }

  zoo::Map decode(const Sequence& image) {
    const std::int64_t count = s_.config.count("num_queries", 100);
    const zoo::Map places = b_.parameter("model.query_position_embeddings.weight", {count, width_});
    const std::vector<float> zeros(static_cast<std::size_t>(count * width_));
    Sequence x{b_.tensor("model.queries", cnn::Tensor::floats({1, count, width_}, zeros)), places};
    const std::int64_t heads = s_.config.heads("decoder_attention_heads", 8, width_);
    for (std::int64_t i = 0; i < s_.config.count("decoder_layers", 6); ++i) {
      const std::string at = fmt::format("model.decoder.layers.{}.", i);
      x.tokens = attend(at + "self_attn", x, x, heads);
      x.tokens = perceptron(at, attend(at + "encoder_attn", x, image, heads));
    }
    return b_.layer_norm("model.decoder.layernorm", x.tokens, kEpsilon);
  }

  // Positions are added to the queries and the keys, but not to the values.
  zoo::Map attend(const std::string& name, const Sequence& x, const Sequence& to,
                  std::int64_t heads) {
    const zoo::Map asking = b_.add(name + ".asking", x.tokens, x.positions);
    const zoo::Map asked = &x == &to ? asking : b_.add(name + ".asked", to.tokens, to.positions);
    const zoo::Map queries = b_.linear(name + ".q_proj", asking, width_);
    const zoo::Map keys = b_.linear(name + ".k_proj", asked, width_);
    const zoo::Map values = b_.linear(name + ".v_proj", to.tokens, width_);
    const zoo::Map y =
        b_.linear(name + ".out_proj", b_.attention(name, queries, keys, values, heads), width_);
    return b_.layer_norm(name + "_layer_norm", b_.add(name + ".sum", y, x.tokens), kEpsilon);
  }

  zoo::Map perceptron(const std::string& at, const zoo::Map& x) {
    const zoo::Map hidden =
        s_.activation(at + "activation", s_.linear(at + "fc1", x),
                      s_.config.choice("activation_function", {"relu", "gelu"}));
    const zoo::Map y = b_.add(at + "sum", b_.linear(at + "fc2", hidden, width_), x);
    return b_.layer_norm(at + "final_layer_norm", y, kEpsilon);
  }

  const Source& s_;
  zoo::Builder& b_;
  const std::int64_t width_;
};

}  // namespace

Outputs detr(const Source& source) { return Detr(source).build(); }

}  // namespace hyps::pretrained
