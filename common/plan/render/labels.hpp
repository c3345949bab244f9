// Short texts about a plan that table and picture share (private to this folder).
#pragma once

#include <string>
#include <vector>

#include "common/plan/partition/plan.hpp"

namespace hyps::partition {

std::string threshold_label(const Threshold& threshold);  // "30.00 M parameters", "none"
// "conv1_1 … pool5 (18)", or shorter where that is wider than `width` columns.
std::string layers_label(const Partition& partition, std::size_t width);
std::int64_t bytes_of(const std::vector<cnn::Value>& values);
std::string edge_label(const std::vector<cnn::Value>& values);  // "12.2 MB"; "-" for @image

// Cut to `width` columns, the last one "…" where something was cut off.
std::string shortened(const std::string& text, std::size_t width);

}  // namespace hyps::partition
