// Finds the outputs that hold a detector's columns, by their names and shapes.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "common/model/cnn/graph.hpp"

namespace hyps::answer {

// For each level, the indices of its outputs in the order of the columns. Empty if none fit.
using Selection = std::vector<std::vector<std::size_t>>;

Selection select_named(const std::vector<cnn::Value>& outputs,
                       const std::vector<std::vector<std::string>>& names);
std::vector<std::vector<std::string>> names_of(const Selection& selection,
                                               const std::vector<cnn::Value>& outputs);

Selection select_only(const std::vector<cnn::Value>& outputs);
Selection select_each(const std::vector<cnn::Value>& outputs);
// These give the boxes first, then the scores, and then the classes if there are any.
Selection select_ssd(const std::vector<cnn::Value>& outputs);
Selection select_finished(const std::vector<cnn::Value>& outputs);
Selection select_queries(const std::vector<cnn::Value>& outputs);
Selection select_rtdetr(const std::vector<cnn::Value>& outputs);
Selection select_rfdetr(const std::vector<cnn::Value>& outputs);
// These give the boxes, the scores and any keypoints.
Selection select_retinaface(const std::vector<cnn::Value>& outputs);
Selection select_scrfd(const std::vector<cnn::Value>& outputs);
// This gives the output with the boxes and keypoints twice, and then the scores.
Selection select_blazeface(const std::vector<cnn::Value>& outputs);
// These give the scores first.
Selection select_yunet(const std::vector<cnn::Value>& outputs);
Selection select_nanodet(const std::vector<cnn::Value>& outputs);

// Groups outputs of 1 x rows x columns by their number of rows, the largest first.
Selection group_by_rows(const std::vector<cnn::Value>& outputs);

bool name_contains(const cnn::Value& output, std::initializer_list<const char*> words);

}  // namespace hyps::answer
