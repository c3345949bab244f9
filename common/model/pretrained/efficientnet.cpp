// timm's EfficientNet (Tan and Le 2019 and 2021) and MobileNetV3 (Howard et al. 2019), which have
// the same blocks. Their weights give the depths, the widths and the kernels.
#include <fmt/format.h>

#include <regex>

#include "common/model/pretrained/architectures.hpp"

namespace hyps::pretrained {
namespace {

using zoo::Map;

class InvertedResiduals {
 public:
  explicit InvertedResiduals(const Source& source)
      : s_(source), b_(source.builder), size_{source.input[2], source.input[3]} {}

  Outputs build() {
    s_.accept_timm_config({});
    Map x = activate("act1", unit("conv_stem", "bn1", b_.input(), 2), "hard_swish");
    const std::vector<std::int64_t> strides = is("small")
                                                  ? std::vector<std::int64_t>{2, 2, 2, 1, 2, 1}
                                                  : std::vector<std::int64_t>{1, 2, 2, 2, 1, 2, 1};
    for (std::size_t stage = 0; stage < strides.size(); ++stage) {
      const char* function = stage < (is("small") ? 2U : 3U) ? "relu" : "hard_swish";
      const auto name = [&](int index) { return fmt::format("blocks.{}.{}.", stage, index); };
      for (int index = 0; s_.weights.has(name(index) + "bn1.weight"); ++index)
        x = block(name(index), x, index == 0 ? strides[stage] : 1, function);
    }
    if (!is("mobilenet")) x = activate("act2", unit("conv_head", "bn2", x), "");
    x = b_.global_average_pool("pool", x);
    if (is("mobilenet")) x = activate("act2", s_.pointwise("conv_head", x), "hard_swish");
    return {s_.timm_head("classifier", b_.flatten("features", x, 1))};
  }

 private:
  [[nodiscard]] bool is(const char* part) const { return s_.class_name.contains(part); }

  // Only MobileNetV3 has different functions within one network.
  Map activate(const std::string& name, const Map& x, const std::string& in_mobilenet) {
    if (is("lite")) return b_.relu6(name, x);
    if (!is("mobilenet")) return b_.multiply(name, x, b_.sigmoid(name + ".sigmoid", x));
    return is("minimal") || in_mobilenet == "relu" ? b_.relu(name, x)
                                                   : b_.apply("HardSwish", name, {x});
  }

  // A convolution and its batch normalisation. TensorFlow pads more at the end than at the start.
  Map unit(const std::string& conv, const std::string& norm, const Map& x,
           std::int64_t stride = 1) {
    const cnn::Shape shape = s_.weights.shape_of(conv + ".weight", 4);
    std::vector<std::int64_t> pads(4, shape[2] / 2);
    for (std::size_t axis = 0; axis < size_.size(); ++axis) {
      const std::int64_t before = std::exchange(size_[axis], (size_[axis] + stride - 1) / stride);
      if (!is("tf_")) continue;
      const auto total = std::max<std::int64_t>(0, (size_[axis] - 1) * stride + shape[2] - before);
      pads[axis] = total / 2;
      pads[axis + 2] = total - total / 2;
    }
    Map y = b_.apply("Conv", conv, {x, b_.parameter(conv + ".weight", shape)},
                     {{"strides", std::vector{stride, stride}},
                      {"pads", pads},
                      {"group", std::max<std::int64_t>(1, x.channels / shape[1])}});
    y.channels = shape[0];
    return b_.batch_norm(norm, y, is("tf_") ? 1e-3F : 1e-5F);
  }

  Map excite(const std::string& at, const Map& x) {
    if (!s_.weights.has(at + "conv_reduce.weight")) return x;
    Map y = s_.pointwise(at + "conv_reduce", b_.global_average_pool(at + "pool", x));
    y = s_.pointwise(at + "conv_expand", activate(at + "act1", y, "relu"));
    y = is("mobilenet") ? b_.apply("HardSigmoid", at + "gate", {y}, {{"alpha", 1.0F / 6}})
                        : b_.sigmoid(at + "gate", y);
    return b_.multiply(at + "excited", x, y);
  }

  // Its four kinds differ only in the convolutions that they have.
  Map block(const std::string& at, const Map& x, std::int64_t stride, const char* function) {
    std::vector<std::string> convs{"conv", "conv_exp", "conv_pw", "conv_dw", "conv_pwl"};
    std::erase_if(convs, [&](const auto& conv) { return !s_.weights.has(at + conv + ".weight"); });
    if (convs == std::vector<std::string>{"conv_pw", "conv_dw"}) std::ranges::reverse(convs);
    Map y = x;
    for (std::size_t i = 0; i < convs.size(); ++i) {
      const bool projects = i > 0 && i + 1 == convs.size();
      const bool strides = !convs[i].starts_with("conv_pw");
      if (projects) y = excite(at + "se.", y);
      y = unit(at + convs[i], fmt::format("{}bn{}", at, i + 1), y, strides ? stride : 1);
      if (!projects) y = activate(fmt::format("{}act{}", at, i + 1), y, function);
    }
    const bool may_skip = convs.size() > 1 || !is("mobilenet");
    return may_skip && stride == 1 && y.channels == x.channels ? b_.add(at + "sum", y, x) : y;
  }

  const Source& s_;
  zoo::Builder& b_;
  std::array<std::int64_t, 2> size_;  // The latest map's rows and columns.
};

}  // namespace

bool is_timm_efficientnet(const std::string& architecture) {
  return std::regex_match(
      architecture,
      std::regex(R"((tf_)?(mobilenetv3_(small|large)(_minimal)?_\d+d?|)"
                 R"(efficientnet(_b\d|_l2|_lite\d|v2_(b\d|s|m|l|xl|rw_t|rw_s|rw_m))))"));
}

Outputs timm_efficientnet(const Source& source) { return InvertedResiduals(source).build(); }

}  // namespace hyps::pretrained
