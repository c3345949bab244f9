// SigLIP (Zhai et al. 2023): its image encoder, and the layer that its text encoder has too.
#include <fmt/format.h>

#include <array>
#include <cmath>

#include "common/model/pretrained/architectures.hpp"

namespace hyps::pretrained {
namespace {

using zoo::Map;

constexpr int kGeluOpset = 20;

Map siglip_attention(const Source& s, const std::string& at, const Map& asking, const Map& x) {
  const std::array projections{s.linear(at + ".q_proj", asking), s.linear(at + ".k_proj", x),
                               s.linear(at + ".v_proj", x)};
  const std::int64_t heads = s.config.heads("num_attention_heads", 12, x.channels);
  return s.linear(at + ".out_proj",
                  s.builder.attention(at, projections[0], projections[1], projections[2], heads));
}

Map add_perceptron(const Source& s, const std::string& at, const char* norm, const Map& x) {
  s.builder.use_opset(kGeluOpset);
  const bool is_exact = s.config.choice("hidden_act", {"gelu_pytorch_tanh", "gelu"}) == "gelu";
  Map y = s.linear(at + "mlp.fc1", siglip_norm(s, at + norm, x));
  y = s.builder.apply("Gelu", at + "mlp.act", {y},
                      {{"approximate", std::string(is_exact ? "none" : "tanh")}});
  return s.builder.add(at + "sum2", s.linear(at + "mlp.fc2", y), x);
}

Map encode_patches(const Source& s) {
  zoo::Builder& b = s.builder;
  const cnn::Shape& kernel = s.weights.shape_of("embeddings.patch_embedding.weight", 4);
  const std::int64_t side = s.config.count("image_size", 224);
  if (s.input[2] != side || s.input[3] != side)
    throw invalid(fmt::format("this SigLIP takes only images of {0} x {0}", side));
  Map x = b.conv("embeddings.patch_embedding", b.input(),
                 {.channels = kernel[0], .kernel = kernel[2], .stride = kernel[2]});
  const std::int64_t patches = (side / kernel[2]) * (side / kernel[2]);
  x = b.tokens("embeddings.patches", x);
  x = b.add("embeddings.placed", x,
            b.parameter("embeddings.position_embedding.weight", {patches, x.channels}));
  for (std::int64_t i = 0; i < s.config.count("num_hidden_layers", 12); ++i)
    x = siglip_layer(s, fmt::format("encoder.layers.{}.", i), x);
  return siglip_norm(s, "post_layernorm", x);
}

Map pool_by_attention(const Source& s, const Map& x) {
  for (const char* part : {"weight", "bias"}) {
    const auto name = [part](const char* layer) {
      return fmt::format("head.attention.{}{}", layer, part);
    };
    s.weights.split(name("in_proj_"), {name("q_proj."), name("k_proj."), name("v_proj.")});
  }
  const Map probe = s.builder.parameter("head.probe", {1, 1, x.channels});
  const Map y = siglip_attention(s, "head.attention", probe, x);
  return s.builder.flatten("features", add_perceptron(s, "head.", "layernorm", y), 1);
}

Map reduce(const Source& s, const char* op, const std::string& name, const Map& x) {
  const Map axis = s.builder.tensor(name + ".axis", cnn::Tensor::integers({1}, {1}));
  return s.builder.apply(op, name, {x, axis});
}

// Each class's logit is a linear function of the cosine between the image and its text.
Map match_texts(const Source& s, const Map& x) {
  zoo::Builder& b = s.builder;
  const Map squares = reduce(s, "ReduceSum", "squares", b.multiply("squared", x, x));
  const Map direction = b.apply("Div", "direction", {x, b.apply("Sqrt", "length", {squares})});
  const Map cosines = b.apply("Gemm", "cosines", {direction, b.tensor("texts", s.classes)},
                              {{"transB", std::int64_t{1}}});
  const float factor = std::exp(s.weights.get("logit_scale", {1}).f32()[0]);
  return b.add("matches", b.scale("scaled", cosines, factor), b.parameter("logit_bias", {1}));
}

}  // namespace

Map siglip_norm(const Source& s, const std::string& name, const Map& x) {
  return s.builder.layer_norm(name, x, s.config.number("layer_norm_eps", 1e-6F));
}

Map siglip_layer(const Source& s, const std::string& at, const Map& x) {
  const Map y = siglip_norm(s, at + "layer_norm1", x);
  const Map sum = s.builder.add(at + "sum1", siglip_attention(s, at + "self_attn", y, y), x);
  return add_perceptron(s, at, "layer_norm2", sum);
}

Outputs siglip(const Source& source) {
  const bool is_alone = source.class_name == "SiglipVisionModel";
  const Source s{is_alone ? source.config : source.config.section("vision_config"),
                 source.weights,
                 source.builder,
                 source.input,
                 source.class_name,
                 source.classes};
  s.weights.rename({{"vision_model.", ""}});
  s.weights.ignore("text_model.");
  s.weights.ignore("logit_");
  const Map x = encode_patches(s);
  if (s.classifies()) {
    s.weights.ignore("head.");
    const Map mean = s.builder.flatten("features", reduce(s, "ReduceMean", "mean_patch", x), 1);
    return {s.output("logits", s.classifier("classifier", mean))};
  }
  const Map pooled = pool_by_attention(s, x);
  return {s.classes.data.empty() ? s.output("pooler_output", pooled)
                                 : s.output("logits", match_texts(s, pooled))};
}

}  // namespace hyps::pretrained
