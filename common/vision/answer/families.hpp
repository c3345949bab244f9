// Families of detectors: named combinations of a layout and a preprocessing.
#pragma once

#include <string>
#include <vector>

#include "common/vision/answer/detector.hpp"
#include "common/vision/answer/selection.hpp"

namespace hyps::answer {

std::vector<Family> all_families();

enum class Release { v0_2, v0_3, v0_4, v0_5 };
Release first_release_of(Family family);

// The outputs that the detector reads: those that it names, or else those that its family finds.
Selection selection_of(const Detector& detector, const std::vector<cnn::Value>& outputs);

// The detector's choices, completed with its family's. Only `outputs` may stay empty.
Layout layout_of(const Detector& detector, const std::vector<cnn::Value>& outputs);

// The value that is written for the key `box`.
BoxCoding written_box(const Detector& detector);

// Whether the layout needs release 0.4.0.
bool has_new_layout(const Detector& detector);

// The orders of columns that models with built-in NMS are known to use.
std::vector<std::vector<Column>> finished_orders(std::int64_t columns);

}  // namespace hyps::answer
