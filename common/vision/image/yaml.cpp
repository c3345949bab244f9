#include "common/vision/image/yaml.hpp"

#include <fmt/ranges.h>

#include <charconv>
#include <cmath>

#include "common/base/text.hpp"

namespace hyps::image {
namespace {

std::optional<float> plain_number(std::string_view text) {
  float number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || end != text.data() + text.size() || !std::isfinite(number)) {
    return std::nullopt;
  }
  return number;
}

}  // namespace

Error wrong(const std::string& key, const YAML::Node& value, const std::string& expected) {
  const std::string got = value.IsScalar() ? fmt::format("'{}'", value.Scalar()) : "something else";
  return {ErrorKind::invalid, fmt::format("preprocess line {}: {} must be {}, not {}",
                                          value.Mark().line + 1, key, expected, got)};
}

std::optional<float> number(const YAML::Node& node) {
  if (!node.IsScalar()) return std::nullopt;
  const std::string& text = node.Scalar();
  const std::size_t slash = text.find('/');
  if (slash == std::string::npos) return plain_number(text);
  const auto above = plain_number(std::string_view(text).substr(0, slash));
  const auto below = plain_number(std::string_view(text).substr(slash + 1));
  if (!above || !below || !std::isfinite(*above / *below)) return std::nullopt;
  return *above / *below;
}

std::optional<std::vector<float>> numbers(const YAML::Node& node, std::size_t most) {
  if (node.IsScalar()) {
    const auto one = number(node);
    if (!one) return std::nullopt;
    return std::vector<float>{*one};
  }
  if (!node.IsSequence() || node.size() < 1 || node.size() > most) return std::nullopt;
  std::vector<float> all;
  for (const auto& element : node) {
    const auto one = number(element);
    if (!one) return std::nullopt;
    all.push_back(*one);
  }
  return all;
}

Result<std::string> choice(const std::string& key, const YAML::Node& node,
                           const std::vector<std::string>& choices) {
  const std::string word = node.IsScalar() ? lower_case(node.Scalar()) : "";
  for (const std::string& each : choices) {
    if (word == each) return each;
  }
  return wrong(key, node, fmt::format("{}", fmt::join(choices, ", ")));
}

}  // namespace hyps::image
