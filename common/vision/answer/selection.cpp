#include "common/vision/answer/selection.hpp"

#include <algorithm>
#include <map>
#include <optional>

#include "common/base/text.hpp"

namespace hyps::answer {
namespace {

using Values = std::vector<cnn::Value>;

Selection select_parts(const Values& outputs) {
  std::optional<std::size_t> boxes;
  std::optional<std::size_t> scores;
  std::optional<std::size_t> classes;
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    const cnn::Value& output = outputs[i];
    if (name_contains(output, {"score", "conf", "prob"})) {
      scores = i;
    } else if (name_contains(output, {"class", "label"}) && !name_contains(output, {"box"})) {
      classes = i;
    } else if (output.shape.size() >= 2 && output.shape.back() == 4 && !boxes) {
      boxes = i;
    }
  }
  if (!boxes || (!scores && outputs.size() != 2)) return {};
  Selection selection{{*boxes, scores.value_or(1 - *boxes)}};
  if (classes) selection[0].push_back(*classes);
  return selection;
}

Selection select_boxes_and_logits(const Values& outputs, const char* boxes, const char* logits) {
  Selection selection = select_named(outputs, {{boxes, logits}});
  if (selection.empty()) return {};
  const cnn::Shape& shape = outputs[selection[0][1]].shape;
  const bool fits = shape.size() == 3 && shape[0] == 1 &&
                    outputs[selection[0][0]].shape == cnn::Shape{1, shape[1], 4};
  return fits ? selection : Selection();
}

// For each number of rows, the outputs from the narrowest to the widest.
Selection sort_by_width(const Values& outputs) {
  std::map<std::int64_t, std::vector<std::size_t>, std::greater<>> groups;
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    const cnn::Shape& shape = outputs[i].shape;
    if (shape.size() < 2 || shape.back() == 0) return {};
    groups[cnn::element_count(shape) / shape.back()].push_back(i);
  }
  Selection selection;
  for (auto& [rows, group] : groups) {
    std::ranges::stable_sort(group, {}, [&](std::size_t i) { return outputs[i].shape.back(); });
    selection.push_back(group);
  }
  return selection;
}

Selection select_faces(const Values& outputs, std::int64_t scores) {
  Selection selection = sort_by_width(outputs);
  for (auto& level : selection) {
    if (level.size() < 2 || level.size() > 3 || outputs[level[0]].shape.back() != scores) return {};
    std::swap(level[0], level[1]);
  }
  return selection;
}

}  // namespace

Selection select_retinaface(const Values& outputs) { return select_faces(outputs, 2); }
Selection select_scrfd(const Values& outputs) { return select_faces(outputs, 1); }

Selection select_blazeface(const Values& outputs) {
  Selection selection = select_faces(outputs, 1);
  for (auto& level : selection) {
    if (level.size() != 2) return {};
    level = {level[0], level[0], level[1]};
  }
  return selection;
}

bool name_contains(const cnn::Value& output, std::initializer_list<const char*> words) {
  const std::string name = lower_case(output.name);
  return std::ranges::any_of(
      words, [&](const char* word) { return name.find(word) != std::string::npos; });
}

Selection select_named(const Values& outputs, const std::vector<std::vector<std::string>>& names) {
  Selection selection;
  for (const auto& level : names) {
    selection.emplace_back();
    for (const std::string& name : level) {
      const auto output = std::ranges::find(outputs, name, &cnn::Value::name);
      if (output == outputs.end()) return {};
      selection.back().push_back(static_cast<std::size_t>(output - outputs.begin()));
    }
  }
  return selection;
}

std::vector<std::vector<std::string>> names_of(const Selection& selection, const Values& outputs) {
  std::vector<std::vector<std::string>> names;
  for (const auto& level : selection) {
    names.emplace_back();
    for (const std::size_t i : level) names.back().push_back(outputs[i].name);
  }
  return names;
}

Selection select_only(const Values& outputs) {
  return outputs.size() == 1 ? select_each(outputs) : Selection();
}

Selection select_each(const Values& outputs) {
  Selection selection;
  for (std::size_t i = 0; i < outputs.size(); ++i) selection.push_back({i});
  return selection;
}

Selection select_ssd(const Values& outputs) {
  Selection selection = outputs.size() == 2 ? select_parts(outputs) : Selection();
  if (!selection.empty()) selection[0].resize(2);
  return selection;
}

Selection select_finished(const Values& outputs) {
  return outputs.size() == 1 ? select_each(outputs) : select_parts(outputs);
}

Selection select_queries(const Values& outputs) {
  const Selection selection = select_boxes_and_logits(outputs, "pred_boxes", "logits");
  return selection.empty() ? select_boxes_and_logits(outputs, "pred_boxes", "pred_logits")
                           : selection;
}

Selection select_rtdetr(const Values& outputs) {
  return outputs.size() == 1 ? select_each(outputs) : select_queries(outputs);
}

Selection select_rfdetr(const Values& outputs) {
  const Selection selection = select_boxes_and_logits(outputs, "dets", "labels");
  return selection.empty() ? select_queries(outputs) : selection;
}

Selection select_yunet(const Values& outputs) {
  return select_named(outputs, {{"cls_8", "obj_8", "bbox_8", "kps_8"},
                                {"cls_16", "obj_16", "bbox_16", "kps_16"},
                                {"cls_32", "obj_32", "bbox_32", "kps_32"}});
}

// Both NanoDet and PicoDet export the scores before the distances.
Selection select_nanodet(const Values& outputs) {
  Selection selection = group_by_rows(outputs);
  for (auto& level : selection) {
    if (level.size() != 2) return {};
    if (name_contains(outputs[level[0]], {"dis", "reg", "box"}) ||
        outputs[level[1]].shape[2] % 4 != 0) {
      std::swap(level[0], level[1]);
    }
  }
  return selection;
}

Selection group_by_rows(const Values& outputs) {
  std::map<std::int64_t, std::vector<std::size_t>, std::greater<>> groups;
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    if (outputs[i].shape.size() != 3 || outputs[i].shape[0] != 1) return {};
    groups[outputs[i].shape[1]].push_back(i);
  }
  Selection selection;
  for (const auto& [rows, group] : groups) selection.push_back(group);
  return selection;
}

}  // namespace hyps::answer
