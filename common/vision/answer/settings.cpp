// Detector from and to the YAML beside a model.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/yaml/yaml_text.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/answer/families.hpp"
#include "common/vision/answer/layout_keys.hpp"
#include "common/vision/image/yaml.hpp"

namespace hyps::answer {
namespace {

using image::choice;
using image::wrong;

constexpr std::size_t kMostAnchors = 64;
constexpr const char* kNone = "none";

// A share: more than nothing, at most all.
Status read_share(const std::string& key, const YAML::Node& node, float& share) {
  if (!node.IsDefined()) return {};
  const auto value = image::number(node);
  if (!value || *value <= 0 || *value > 1)
    return wrong(key, node, "a number above 0 and at most 1");
  share = *value;
  return {};
}

// [[10, 13], [16, 30]] or [10, 13, 16, 30], as Darknet writes them.
Status read_anchors(const YAML::Node& node, std::vector<Anchor>& anchors) {
  const Error bad = wrong("anchors", node, "pairs of width and height: [[10, 13], [16, 30]]");
  std::vector<float> flat;
  if (!node.IsSequence() || node.size() == 0 || node.size() > 2 * kMostAnchors) return bad;
  for (const auto& element : node) {
    const auto pair = image::numbers(element, 2);
    if (!pair || (element.IsSequence() && pair->size() != 2)) return bad;
    flat.insert(flat.end(), pair->begin(), pair->end());
  }
  const auto is_length = [](float value) { return value > 0; };
  if (flat.size() % 2 != 0 || !std::all_of(flat.begin(), flat.end(), is_length)) return bad;
  anchors.clear();
  for (std::size_t i = 0; i < flat.size(); i += 2) anchors.push_back({flat[i], flat[i + 1]});
  return {};
}

Status read_classes(const YAML::Node& node, std::vector<std::string>& classes) {
  classes.clear();
  if (node.IsScalar()) {
    classes.push_back(node.Scalar());
    return {};
  }
  if (!node.IsSequence()) return wrong("classes", node, "a list of names or numbers");
  for (const auto& element : node) {
    if (!element.IsScalar()) return wrong("classes", element, "a name or a number");
    classes.push_back(element.Scalar());
  }
  return {};
}

Status read_keypoints(const YAML::Node& node, KeypointShape& shape) {
  shape = {};
  if (node.IsSequence() && node.size() == 2) shape = {node[0].as<int>(0), node[1].as<int>(0)};
  if (shape.is_valid()) return {};
  return wrong("keypoints", node, "a count up to 1000 and 2 or 3 values for each, as in [17, 3]");
}

Result<std::optional<Task>> read_task(const YAML::Node& root) {
  if (root.IsNull() || !root["task"].IsDefined()) return std::optional<Task>();
  HYPS_TRY(const auto word, choice("task", root["task"], {kTaskNames.begin(), kTaskNames.end()}));
  return task_named(word);
}

Status read_rest(const YAML::Node& root, Detector& detector) {
  if (const auto node = root["keypoints"]; node.IsDefined()) {
    if (detector.task != Task::pose) return invalid("the key keypoints needs 'task: pose'");
    HYPS_CHECK(read_keypoints(node, detector.keypoints));
  }
  HYPS_CHECK(read_layout(root, detector.layout));
  HYPS_CHECK(read_share("score", root["score"], detector.score));
  HYPS_CHECK(read_share("iou", root["iou"], detector.iou));
  HYPS_CHECK(
      read_share("iou_across_classes", root["iou_across_classes"], detector.iou_across_classes));
  if (const auto node = root["max_detections"]; node.IsDefined()) {
    HYPS_TRY(detector.max_detections, read_count("max_detections", node, kMaxDetections));
  }
  if (const auto node = root["anchors"]; node.IsDefined()) {
    HYPS_CHECK(read_anchors(node, detector.anchors));
  }
  if (const auto node = root["classes"]; node.IsDefined()) {
    HYPS_CHECK(read_classes(node, detector.classes));
  }
  if (const auto node = root["unit"]; node.IsDefined()) {
    HYPS_TRY(const auto word, choice("unit", node, {"pixels", "fractions"}));
    detector.fractions = word == "fractions";
  }
  return {};
}

Status read_family(const YAML::Node& node, const std::vector<cnn::Value>& outputs, Said& said) {
  std::vector<std::string> names{kNone};
  for (const Family each : all_families()) names.emplace_back(to_string(each));
  HYPS_TRY(const auto word, choice("detector", node, names));
  said.none = word == kNone;
  if (said.detector && word == to_string(said.detector->family)) return {};
  said.detector.reset();
  for (const Family each : all_families()) {
    if (word == to_string(each)) said.detector = usual_detector(each, outputs);
  }
  return {};
}

Status check_no_detector_keys(const YAML::Node& root) {
  for (const std::string key : image::kAnswerKeys) {
    if (key == "task" || key == "input" || key == "windows" || key == "pooling" ||
        key == "probability" || key == "keras")
      continue;
    if (const auto node = root[key]; node.IsDefined()) {
      return invalid(
          fmt::format("preprocess line {}: {} needs the key detector", node.Mark().line + 1, key));
    }
  }
  return {};
}

Result<Said> read(const YAML::Node& root, const std::vector<cnn::Value>& outputs,
                  const Implied& implied) {
  Said said{.detector = implied.detector, .names_family = root["detector"].IsDefined()};
  if (said.names_family) HYPS_CHECK(read_family(root["detector"], outputs, said));
  HYPS_TRY(const auto stated, read_task(root));
  if (const auto node = root["pooling"]; node.IsDefined()) {
    if (stated != Task::embed) return invalid("the key pooling needs 'task: embed'");
    HYPS_TRY(const auto word, choice("pooling", node, {"class", "mean"}));
    said.pooling = word == "mean" ? Pooling::mean : Pooling::first;
  }
  if (const auto node = root["probability"]; node.IsDefined()) {
    HYPS_TRY(const auto word,
             choice("probability", node, {kProbabilityNames.begin(), kProbabilityNames.end()}));
    said.probability = probability_named(word);
  }
  if (!said.detector) {
    if (!said.none) HYPS_CHECK(check_no_detector_keys(root));
    said.task = stated;
    return said;
  }
  if (stated && !has_boxes(*stated)) {
    return wrong("task", root["task"], "detect, pose, segment or obb for a detector");
  }
  Detector& detector = *said.detector;
  if (const auto task = stated ? stated : implied.task; task && has_boxes(*task)) {
    detector.task = *task;
  }
  if (implied.keypoints.is_valid()) detector.keypoints = implied.keypoints;
  if (detector.task == Task::obb) detector.layout.box = BoxCoding::centre;
  HYPS_CHECK(read_rest(root, detector));
  return said;
}

}  // namespace

Result<Said> parse_detector(const std::string& yaml, const std::vector<cnn::Value>& outputs,
                            const Implied& implied) {
  return image::parse_yaml(yaml,
                           [&](const YAML::Node& root) { return read(root, outputs, implied); });
}

Result<std::optional<Task>> parse_task(const std::string& yaml) {
  return image::parse_yaml(yaml, read_task);
}

std::string to_yaml(const Reader& reader) {
  if (reader.detector) return to_yaml(*reader.detector);
  if (reader.pooling != Pooling::usual)
    return fmt::format("task: embed\npooling: {}\n",
                       reader.pooling == Pooling::mean ? "mean" : "class");
  std::string text = reader.task ? fmt::format("task: {}\n", to_string(*reader.task)) : "";
  if (reader.probability != Probability::none)
    text += fmt::format("probability: {}\n", to_string(reader.probability));
  return text;
}

std::string to_yaml(const Detector& detector) {
  std::string text = fmt::format("detector: {}\nscore: {}\niou: {}\n", to_string(detector.family),
                                 detector.score, detector.iou);
  if (detector.iou_across_classes < 1) {
    text += fmt::format("iou_across_classes: {}\n", detector.iou_across_classes);
  }
  if (detector.max_detections != Detector().max_detections) {
    text += fmt::format("max_detections: {}\n", detector.max_detections);
  }
  if (!detector.anchors.empty()) {
    std::vector<std::string> pairs;
    for (const Anchor& anchor : detector.anchors) {
      pairs.push_back(fmt::format("[{}, {}]", anchor.width, anchor.height));
    }
    text += fmt::format("anchors: [{}]\n", fmt::join(pairs, ", "));
  }
  if (!detector.classes.empty()) {
    std::vector<std::string> names;
    for (const std::string& name : detector.classes) names.push_back(yaml_quoted(name));
    text += fmt::format("classes: [{}]\n", fmt::join(names, ", "));
  }
  text += fmt::format("box: {}\n", to_string(written_box(detector)));
  text += fmt::format("unit: {}\n", detector.fractions ? "fractions" : "pixels");
  // The default task of later families depends on the outputs.
  if (detector.task != usual_detector(detector.family, {}).task ||
      first_release_of(detector.family) >= Release::v0_5) {
    text += fmt::format("task: {}\n", to_string(detector.task));
  }
  if (detector.task == Task::pose && detector.keypoints.is_valid()) {
    text +=
        fmt::format("keypoints: [{}, {}]\n", detector.keypoints.count, detector.keypoints.values);
  }
  return text + to_yaml(detector.layout);
}

}  // namespace hyps::answer
