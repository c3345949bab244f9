// Values of the YAML beside a model, and what is said of wrong ones. Of this folder and
// common/vision/answer, which read keys of the same file.
#pragma once

#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/base/yaml/yaml_reader.hpp"

namespace hyps::image {

inline constexpr std::size_t kMaxYaml = 64 * 1024;

// What common/vision/answer and the command line read of the file; everything else is a Preprocess.
inline constexpr std::array kAnswerKeys{"windows",
                                        "input",
                                        "detector",
                                        "score",
                                        "iou",
                                        "anchors",
                                        "classes",
                                        "box",
                                        "unit",
                                        "task",
                                        "keypoints",
                                        "columns",
                                        "iou_across_classes",
                                        "max_detections",
                                        "outputs",
                                        "axes",
                                        "activation",
                                        "background",
                                        "objectness",
                                        "per_box",
                                        "bins",
                                        "strides",
                                        "priors",
                                        "per_cell",
                                        "pooling",
                                        "probability",
                                        "keras"};

Error wrong(const std::string& key, const YAML::Node& value, const std::string& expected);

// "0.5" or "1/255"
std::optional<float> number(const YAML::Node& node);
// One number, or a list of one to `most`.
std::optional<std::vector<float>> numbers(const YAML::Node& node, std::size_t most = 3);
// In any letter case.
Result<std::string> choice(const std::string& key, const YAML::Node& node,
                           const std::vector<std::string>& choices);

// What `read` makes of the text's root, which is null or a map.
template <typename Read>
auto parse_yaml(const std::string& yaml, const Read& read) -> decltype(read(YAML::Node())) {
  if (yaml.size() > kMaxYaml) {
    return Error{ErrorKind::invalid, fmt::format("preprocess: {} bytes are too many for settings; "
                                                 "is this the right file?",
                                                 yaml.size())};
  }
  try {
    const YAML::Node root = parse_yaml_document(yaml);
    if (root.IsNull() || root.IsMap()) return read(root);
    return Error{ErrorKind::invalid, "preprocess: expected lines of the form 'key: value'"};
  } catch (const YAML::Exception& error) {
    return Error{ErrorKind::invalid,
                 fmt::format("preprocess line {}: {}", error.mark.line + 1, error.msg)};
  }
}

}  // namespace hyps::image
