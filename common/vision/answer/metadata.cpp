#include "common/vision/answer/metadata.hpp"

#include <algorithm>

#include "common/base/text.hpp"
#include "common/base/yaml/yaml_reader.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/image/yaml.hpp"

namespace hyps::answer {
namespace {

constexpr const char* kUnreadableLabels =
    "it is not a valid dictionary or list of names; write one name per line, without quotes";

// Python's lists and dictionaries are YAML once every string has double quotes.
std::string literal_as_yaml(std::string_view literal) {
  std::string yaml = "--- ";  // The scanner then does not read ahead in search of a key's colon.
  char quote = 0;
  for (std::size_t i = 0; i < literal.size(); ++i) {
    const char c = literal[i];
    if (quote == 0 ? c == '\'' || c == '"' : c == quote) {
      quote = quote == 0 ? c : '\0';
      yaml += '"';
    } else if (quote == 0) {
      if (c == '*') return "";  // YAML would expand it as an alias.
      yaml += c == '(' ? '[' : c == ')' ? ']' : c;
    } else if (c == '\\') {
      yaml += literal.substr(i++, 2);
    } else {
      if (c == '"') yaml += '\\';
      yaml += c;
    }
  }
  return yaml;
}

bool read_names(const YAML::Node& node, Metadata& out) {
  std::vector<std::string> names;
  if (node.IsMap()) {
    for (const auto& [id, name] : node.as<std::map<int, std::string>>()) {
      if (id < 0 || id >= kMaxLabels) return false;
      names.resize(static_cast<std::size_t>(id));
      names.push_back(name);
    }
  } else {
    names = node.as<std::vector<std::string>>();
  }
  for (std::string& name : names) std::replace(name.begin(), name.end(), '\n', ' ');
  out.names = std::move(names);
  return true;
}

bool read_image_size(const YAML::Node& node, Metadata& out) {
  constexpr int kMaxSide = 8192;
  const auto [height, width] =
      node.IsScalar() ? std::pair{node.as<int>(), node.as<int>()} : node.as<std::pair<int, int>>();
  if (std::min(height, width) < 1 || std::max(height, width) > kMaxSide) return false;
  out.image_size = {height, width};
  return true;
}

bool read_keypoint_shape(const YAML::Node& node, Metadata& out) {
  const auto [count, values] = node.as<std::pair<int, int>>();
  if (!KeypointShape{count, values}.is_valid()) return false;
  out.keypoints = {count, values};
  return true;
}

// Turns "3: 'dog'," into "3: dog". Returns nothing if the line has no name in quotes.
std::optional<std::string> unquoted_line(const std::string& line) {
  const std::size_t open = line.find_first_not_of("0123456789:, \t");
  const std::size_t close = line.find_last_not_of(", \t");
  if (open == std::string::npos || close <= open || line[open] != line[close] ||
      (line[open] != '\'' && line[open] != '"')) {
    return std::nullopt;
  }
  const std::size_t begin = line.find_first_not_of(" \t");
  return line.substr(begin, open - begin) +
         parse_yaml_document(literal_as_yaml(line.substr(open, close + 1 - open)))
             .as<std::string>();
}

Result<std::string> names_as_lines(const std::string& literal) {
  Metadata parsed;
  if (!read_names(parse_yaml_document(literal_as_yaml(literal)), parsed) || parsed.names.empty()) {
    return invalid(kUnreadableLabels);
  }
  std::string lines;
  for (const std::string& name : parsed.names) lines += name + "\n";
  return lines;
}

bool read_property(const std::string& key, const std::string& text, Metadata& out) {
  constexpr std::size_t kMaxBytes = 1U << 20U;
  const auto parsed = [&] {
    return parse_yaml_document(text.size() > kMaxBytes ? "" : literal_as_yaml(text));
  };
  if (key == "names") return read_names(parsed(), out);
  if (key == "imgsz") return read_image_size(parsed(), out);
  if (key == "kpt_shape") return read_keypoint_shape(parsed(), out);
  if (key == "end2end") out.has_final_boxes |= parsed().as<bool>();
  if (key == "args") out.has_final_boxes |= parsed()["nms"].as<bool>(false);
  if (key == "description") {
    const std::string lower = lower_case(text);
    out.is_detr =
        lower.starts_with("ultralytics rtdetr") || lower.starts_with("ultralytics rt-detr");
  }
  if (key != "task") return true;
  out.task = task_named(text);
  return out.task.has_value();
}

}  // namespace

Metadata parse_metadata(const std::map<std::string, std::string>& properties) {
  Metadata metadata;
  for (const auto& [key, text] : properties) {
    try {
      if (!read_property(key, text, metadata)) metadata.unreadable.push_back(key);
    } catch (const YAML::Exception&) {
      metadata.unreadable.push_back(key);
    }
  }
  return metadata;
}

Result<std::string> plain_labels(const std::string& text) {
  const std::size_t first = text.find_first_not_of(" \t\n");
  const std::size_t second = text.find_first_not_of(" \t\n", first + 1);
  try {
    // A name such as "[background]" is no literal.
    if (second != std::string::npos && (text[first] == '{' || text[first] == '[') &&
        std::string_view(text[first] == '{' ? "0123456789'\"" : "'\"").find(text[second]) !=
            std::string_view::npos) {
      return names_as_lines(text);
    }
    // A list without quotes has its only closing bracket at the end.
    if (second != std::string::npos && text[first] == '[' &&
        text.find(']') == text.find_last_not_of(" \t\r\n")) {
      if (text.find(',') != std::string::npos) return names_as_lines(text);
      if (text.find('\n', first) < text.find(']')) return invalid(kUnreadableLabels);
    }
    std::string lines;
    for (const std::string& line : parse_labels(text)) {
      const auto name = line.empty() ? line : unquoted_line(line);
      if (!name) return text;
      lines += *name + "\n";
    }
    return lines;
  } catch (const YAML::Exception&) {
    return invalid(kUnreadableLabels);
  }
}

std::optional<cnn::Shape> input_shape(const Metadata& metadata, const cnn::Shape& open) {
  if (metadata.image_size.empty() || open.size() != 4) return std::nullopt;
  if (open[2] >= 0 || open[3] >= 0) return std::nullopt;
  return cnn::Shape{open[0] < 0 ? 1 : open[0], open[1] < 0 ? 3 : open[1], metadata.image_size[0],
                    metadata.image_size[1]};
}

}  // namespace hyps::answer
