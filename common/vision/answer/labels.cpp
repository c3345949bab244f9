#include "common/vision/answer/labels.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <string_view>

namespace hyps::answer {
namespace {

bool is_digit(char c) { return c >= '0' && c <= '9'; }

// "n01440764 tench, Tinca tinca" without its WordNet number.
std::string_view without_synset(std::string_view line) {
  constexpr std::size_t kLength = 9;  // n and eight digits
  const bool has = line.size() > kLength + 1 && line[0] == 'n' && line[kLength] == ' ' &&
                   std::all_of(line.begin() + 1, line.begin() + kLength, is_digit);
  return has ? line.substr(kLength + 1) : line;
}

}  // namespace

std::vector<std::string> parse_labels(const std::string& text) {
  std::vector<std::string> labels;
  std::string_view rest = text;
  if (rest.starts_with("\xef\xbb\xbf")) rest.remove_prefix(3);  // a byte order mark
  while (!rest.empty()) {
    const std::size_t end = std::min(rest.find('\n'), rest.size());
    std::string_view line = rest.substr(0, end);
    rest.remove_prefix(std::min(end + 1, rest.size()));
    while (!line.empty() && (line.back() == '\r' || line.back() == ' ')) line.remove_suffix(1);
    labels.emplace_back(without_synset(line));
  }
  // An empty line between others keeps the numbering; at the end it is none.
  while (!labels.empty() && labels.back().empty()) labels.pop_back();
  return labels;
}

std::vector<std::string> numbered_labels(const std::vector<std::string>& lines) {
  std::vector<std::string> labels;
  for (const std::string& line : lines) {
    const std::size_t first = line.find_first_not_of(" \t");
    if (first == std::string::npos) continue;
    int id = -1;
    const char* end = std::from_chars(line.data() + first, line.data() + line.size(), id).ptr;
    const auto after = static_cast<std::size_t>(end - line.data());
    const std::size_t name = line.find_first_not_of(" \t:,", after);
    const bool ascends = id >= std::ssize(labels) && id < (labels.empty() ? 2 : kMaxLabels);
    if (!ascends || name == after || name == std::string::npos) return {};
    labels.resize(static_cast<std::size_t>(id));
    labels.push_back(line.substr(name));
  }
  return labels;
}

Status check_labels(const std::vector<std::string>& labels, std::int64_t classes) {
  const auto names = static_cast<std::int64_t>(labels.size());
  if (names == 0 || names == classes || classes < 0) return {};
  // TensorFlow's networks for ImageNet, and detectors of SSD's kind, have a class 0 that stands for
  // nothing.
  constexpr std::int64_t kImageNet = 1000;
  const char* advice = "";
  if (names == kImageNet + 1 && classes == kImageNet) {
    advice = "; this model has no background class, so remove the first line";
  } else if (names + 1 == classes) {
    advice = "; if class 0 is the background, add a line for it at the top";
  }
  return invalid(fmt::format("{} names for {} classes{}", names, classes, advice));
}

std::set<int> ids_of(const std::vector<std::string>& classes,
                     const std::vector<std::string>& labels) {
  std::set<int> ids;
  for (const std::string& wanted : classes) {
    for (std::size_t id = 0; id < labels.size(); ++id) {
      if (labels[id] == wanted) ids.insert(static_cast<int>(id));
    }
    int number = 0;
    const char* end = wanted.data() + wanted.size();
    const auto [rest, error] = std::from_chars(wanted.data(), end, number);
    if (error == std::errc() && rest == end && number >= 0) ids.insert(number);
  }
  return ids;
}

}  // namespace hyps::answer
