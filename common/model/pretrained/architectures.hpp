// Each architecture adds its layers to the builder, and returns its outputs.
#pragma once

#include "common/model/pretrained/config.hpp"
#include "common/model/pretrained/weights.hpp"

namespace hyps::pretrained {

struct Source {
  Config config;
  Weights& weights;
  zoo::Builder& builder;
  cnn::Shape input;
  std::string class_name;  // Such as "ViTForImageClassification".
  cnn::Tensor classes;     // The embeddings of their names, if the user has given any.

  [[nodiscard]] bool classifies() const { return !class_name.ends_with("Model"); }
  // A linear layer with as many neurons as its weights have.
  [[nodiscard]] zoo::Map linear(const std::string& name, const zoo::Map& x,
                                bool has_bias = true) const {
    return builder.linear(name, x, weights.shape_of(name + ".weight", 2)[0], has_bias);
  }
  [[nodiscard]] zoo::Map classifier(const std::string& name, const zoo::Map& x) const {
    return builder.fully_connected(name, x, weights.shape_of(name + ".weight", 2)[0]);
  }
  // A 1x1 convolution, whose weights may be those of a linear layer.
  [[nodiscard]] zoo::Map pointwise(const std::string& name, const zoo::Map& x) const {
    weights.add_axes(name + ".weight", 4);
    return builder.conv(name, x, zoo::Conv{.channels = weights.shape_of(name + ".weight", 4)[0]});
  }
  [[nodiscard]] zoo::Map activation(const std::string& name, const zoo::Map& x,
                                    const std::string& function) const {
    return function == "gelu" ? builder.gelu(name, x) : builder.relu(name, x);
  }
  [[nodiscard]] zoo::Map output(const char* name, const zoo::Map& x) const {
    return builder.apply("Identity", name, {x});
  }

  // Refuses the arguments that would change the network, unless they show in the weights.
  void accept_timm_config(std::vector<std::string> shown) const;
  // A model without classes gives its features.
  [[nodiscard]] zoo::Map timm_head(const std::string& name, const zoo::Map& x) const {
    return weights.has(name + ".weight") ? output("logits", classifier(name, x))
                                         : output("pooler_output", x);
  }
};

using Outputs = std::vector<zoo::Map>;

Outputs vision_transformer(const Source& source);  // ViT, DeiT and DINOv2.
Outputs transformers_resnet(const Source& source);
Outputs timm_resnet(const Source& source);
Outputs timm_efficientnet(const Source& source);  // Also MobileNetV3.
Outputs transformers_convnext(const Source& source);
Outputs timm_convnext(const Source& source);
Outputs detr(const Source& source);
Outputs siglip(const Source& source);

// The layers of a ResNet before its pooling.
zoo::Map transformers_resnet_body(const Source& source, const std::string& prefix,
                                  const Config& config);
// With `is_dilated`, the last stage keeps the resolution.
zoo::Map timm_resnet_body(const Source& source, const std::string& prefix, bool is_dilated);
bool is_timm_resnet(const std::string& architecture);
bool is_timm_efficientnet(const std::string& architecture);
bool is_timm_convnext(const std::string& architecture);

zoo::Map siglip_layer(const Source& source, const std::string& prefix, const zoo::Map& x);
zoo::Map siglip_norm(const Source& source, const std::string& name, const zoo::Map& x);

}  // namespace hyps::pretrained
