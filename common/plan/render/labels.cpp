#include "common/plan/render/labels.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/units.hpp"
#include "common/base/utf8.hpp"
#include "common/model/cnn/limits.hpp"

namespace hyps::partition {

std::string threshold_label(const Threshold& threshold) {
  if (threshold.value <= 0) return "none";
  if (threshold.unit == Threshold::Unit::bytes) return format_bytes(threshold.value);
  return format_count(threshold.value) + " parameters";
}

std::string layers_label(const Partition& partition, std::size_t width) {
  const auto& layers = partition.layers;
  if (layers.empty()) return "";
  const std::string& first = layers.front();
  if (partition.nodes.size() == 0 && partition.kind == Kind::vertical) {
    return shortened("join " + first, width);
  }
  if (layers.size() == 1) return shortened(first, width);
  const std::string full = layers.size() == 2
                               ? first + ", " + layers.back()
                               : fmt::format("{} … {} ({})", first, layers.back(), layers.size());
  for (const std::string& label : {full, first + "…" + layers.back()}) {
    if (displayed_width(label) <= width) return label;
  }
  const std::string others = fmt::format(" +{}", layers.size() - 1);
  return shortened(first, width > others.size() ? width - others.size() : 1) + others;
}

std::int64_t bytes_of(const std::vector<cnn::Value>& values) {
  std::int64_t bytes = 0;
  for (const auto& value : values) bytes = cnn::capped_sum(bytes, value.bytes());
  return bytes;
}

std::string edge_label(const std::vector<cnn::Value>& values) {
  // Images, results and lists of regions have no fixed size.
  const bool outside = !values.empty() && std::ranges::all_of(values, [](const cnn::Value& value) {
    return value.name.starts_with('@') && value.shape.empty();
  });
  return outside ? "-" : format_bytes(bytes_of(values));
}

std::string shortened(const std::string& text, std::size_t width) {
  if (displayed_width(text) <= width) return text;
  return std::string(cut_to_width(text, std::max<std::size_t>(width, 1) - 1)) + "…";
}

}  // namespace hyps::partition
