#include "common/vision/answer/layout_keys.hpp"

#include <fmt/ranges.h>

#include <span>

#include "common/base/yaml/yaml_text.hpp"

namespace hyps::answer {
namespace {

// The words for each enumeration, in its order. `usual` has none.
using Words = std::span<const char* const>;
constexpr std::array kAxesWords{"",       "boxes_first", "boxes_last",
                                "either", "grid",        "grid_channels_last"};
constexpr std::array kColumnWords{"batch", "box",    "objectness", "score",
                                  "class", "scores", "keypoints"};
constexpr std::array kBoxWords{"",
                               "corners",
                               "centre",
                               "rows_first",
                               "cell_offsets",
                               "prior_offsets",
                               "unclipped_prior_offsets",
                               "pixel_offsets",
                               "anchors_exp",
                               "anchors_in_cells",
                               "anchors_squared",
                               "distances",
                               "distances_from_corner"};
constexpr std::array kActivationWords{"", "none", "sigmoid", "softmax"};
constexpr std::array kBackgroundWords{"", "none", "first", "last"};
constexpr std::array kObjectnessWords{"", "product", "geometric_mean"};
constexpr std::array kPerBoxWords{"", "best", "all"};

constexpr int kMaxBins = 256;
constexpr int kMaxStride = 1024;
constexpr int kMaxPerCell = 64;
constexpr int kMaxPriorSide = 4096;
// Without limits, YAML aliases would expand a short file to gigabytes.
constexpr std::size_t kMaxListLength = 16;
constexpr std::size_t kMaxColumns = 256;

bool is_short_list(const YAML::Node& node) {
  return node.IsSequence() && node.size() > 0 && node.size() <= kMaxListLength;
}

// Calls visit(key, words, choice) for each choice that is one word, except `box`.
template <typename MaybeConstLayout, typename Visit>
void for_each_word(MaybeConstLayout& layout, const Visit& visit) {
  visit("axes", kAxesWords, layout.axes);
  visit("activation", kActivationWords, layout.activation);
  visit("background", kBackgroundWords, layout.background);
  visit("objectness", kObjectnessWords, layout.objectness);
  visit("per_box", kPerBoxWords, layout.per_box);
}

template <typename Enum>
Status read_word(const char* key, const YAML::Node& node, Words words, Enum& choice) {
  if (!node.IsDefined()) return {};
  const Words known = words.subspan(*words[0] == '\0' ? 1 : 0);
  HYPS_TRY(const std::string word, image::choice(key, node, {known.begin(), known.end()}));
  choice = static_cast<Enum>(std::find(words.begin(), words.end(), word) - words.begin());
  return {};
}

Status read_column_order(const YAML::Node& node, std::vector<Column>& columns) {
  const Error bad = image::wrong("columns", node,
                                 fmt::format("a list of up to {} with box and either scores, or "
                                             "score and class; only batch may be repeated",
                                             kMaxColumns));
  if (!node.IsSequence() || node.size() > kMaxColumns) return bad;
  columns.clear();
  for (const auto& element : node) {
    HYPS_CHECK(read_word("columns", element, kColumnWords, columns.emplace_back()));
    if (columns.back() != Column::batch && std::ranges::count(columns, columns.back()) > 1)
      return bad;
  }
  const Layout stated{.columns = columns};
  const bool has_one_score = stated.has(Column::score) || stated.has(Column::class_id);
  const bool is_scored = stated.has(Column::scores) ? !has_one_score : stated.has(Column::score);
  return stated.has(Column::box) && is_scored ? Status() : bad;
}

Status read_output_names(const YAML::Node& node, std::vector<std::vector<std::string>>& levels) {
  const Error bad = image::wrong(
      "outputs", node,
      fmt::format("a list of up to {0} names, or one such list for each of up to {0} levels",
                  kMaxListLength));
  if (!is_short_list(node)) return bad;
  levels.clear();
  for (std::size_t i = 0; i < (node[0].IsSequence() ? node.size() : 1); ++i) {
    const YAML::Node level = node[0].IsSequence() ? node[i] : node;
    if (!is_short_list(level)) return bad;
    levels.emplace_back();
    for (const auto& name : level) {
      if (!name.IsScalar()) return bad;
      levels.back().push_back(name.Scalar());
    }
  }
  return {};
}

Status read_counts(const char* key, const YAML::Node& node, int limit, const char* example,
                   std::vector<int>& counts) {
  if (!node.IsDefined()) return {};
  if (!is_short_list(node)) {
    return image::wrong(
        key, node, fmt::format("a list of up to {} numbers, such as {}", kMaxListLength, example));
  }
  for (const auto& count : node) {
    HYPS_TRY(counts.emplace_back(), read_count(key, count, limit));
  }
  return {};
}

Status read_priors(const YAML::Node& node, std::vector<std::vector<int>>& priors) {
  const Error bad =
      image::wrong("priors", node, "a list of sizes for each stride, such as [[10, 16], [32]]");
  if (!is_short_list(node)) return bad;
  priors.clear();
  for (const auto& sides : node) {
    if (!is_short_list(sides)) return bad;
    HYPS_CHECK(read_counts("priors", sides, kMaxPriorSide, "[10, 16]", priors.emplace_back()));
  }
  return {};
}

}  // namespace

Result<int> read_count(const char* key, const YAML::Node& node, int limit) {
  const int count = node.as<int>(0);
  if (count >= 1 && count <= limit) return count;
  return image::wrong(key, node, fmt::format("a whole number from 1 to {}", limit));
}

Status read_layout(const YAML::Node& root, Layout& layout) {
  Status status = read_word("box", root["box"], kBoxWords, layout.box);
  for_each_word(layout, [&](const char* key, Words words, auto& choice) {
    if (status) status = read_word(key, root[key], words, choice);
  });
  if (!status) return status;
  if (const auto node = root["outputs"]; node.IsDefined()) {
    HYPS_CHECK(read_output_names(node, layout.outputs));
  }
  if (const auto node = root["columns"]; node.IsDefined()) {
    HYPS_CHECK(read_column_order(node, layout.columns));
  }
  if (const auto node = root["priors"]; node.IsDefined()) {
    HYPS_CHECK(read_priors(node, layout.priors));
  }
  if (const auto node = root["bins"]; node.IsDefined()) {
    HYPS_TRY(layout.bins, read_count("bins", node, kMaxBins));
  }
  HYPS_CHECK(read_counts("strides", root["strides"], kMaxStride, "[8, 16, 32]", layout.strides));
  return read_counts("per_cell", root["per_cell"], kMaxPerCell, "[2, 6]", layout.per_cell);
}

std::string to_yaml(const Layout& layout) {
  std::string text;
  const auto add_list = [&text](const char* key, const auto& items) {
    if (!items.empty()) text += fmt::format("{}: [{}]\n", key, fmt::join(items, ", "));
  };
  std::vector<std::string> levels;
  levels.reserve(layout.outputs.size());
  for (std::vector<std::string> names : layout.outputs) {
    for (std::string& name : names) name = yaml_quoted(name);
    levels.push_back(fmt::format(fmt::runtime(layout.outputs.size() == 1 ? "{}" : "[{}]"),
                                 fmt::join(names, ", ")));
  }
  add_list("outputs", levels);
  std::vector<const char*> columns;
  columns.reserve(layout.columns.size());
  for (const Column column : layout.columns) {
    columns.push_back(kColumnWords.at(static_cast<std::size_t>(column)));
  }
  add_list("columns", columns);
  for_each_word(layout, [&text](const char* key, Words words, auto choice) {
    const auto index = static_cast<std::size_t>(choice);
    if (index > 0) text += fmt::format("{}: {}\n", key, words[index]);
  });
  if (layout.bins > 0) text += fmt::format("bins: {}\n", layout.bins);
  add_list("strides", layout.strides);
  add_list("priors", layout.priors);
  add_list("per_cell", layout.per_cell);
  return text;
}

std::string quoted_key(const Layout& layout) {
  const std::string line = to_yaml(layout);
  return "'" + line.substr(0, line.size() - 1) + "'";
}

const char* to_string(BoxCoding box) { return kBoxWords.at(static_cast<std::size_t>(box)); }

}  // namespace hyps::answer
