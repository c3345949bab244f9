#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>

#include "common/base/arguments/grammar.hpp"
#include "common/base/wrap.hpp"

namespace hyps {
namespace {

constexpr std::size_t kOptionColumn = 26;
constexpr std::size_t kCommandColumn = 15;

struct HelpSection {
  std::string heading;
  std::string rows;
};

// Sections appear in the order of their first rows.
void add_help_row(std::vector<HelpSection>& sections, const std::string& heading,
                  const std::string& row) {
  const auto found = std::ranges::find(sections, heading, &HelpSection::heading);
  if (found == sections.end()) return sections.push_back({heading, row});
  found->rows += row;
}

// A term that reaches the text's column gets a line of its own.
std::string help_row(const std::string& term, const std::string& text, std::size_t column) {
  const std::string head = fmt::format("  {:<{}}  ", term, column - 4);
  if (head.size() == column) return wrapped(head, text);
  return "  " + term + "\n" + (text.empty() ? "" : wrapped(std::string(column, ' '), text));
}

bool has_choices_in_term(const Word& word) {
  constexpr std::size_t kMaxLength = 20;
  return word.is_option() && !word.choices.empty() &&
         fmt::formatted_size("{}", fmt::join(word.choices, "|")) <= kMaxLength;
}

// For example "MODEL", "--workers N" or "-o, --output-format table|json".
std::string term_of(const Word& word) {
  if (!word.is_option()) return word.title();
  const std::string names = fmt::format("{}", fmt::join(word.names, ", "));
  if (has_choices_in_term(word)) return fmt::format("{} {}", names, fmt::join(word.choices, "|"));
  return word.kind.empty() ? names : names + " " + word.kind;
}

std::string explanation_of(const Word& word) {
  std::string text = word.summary;
  std::string usual = word.usual;
  // A summary can end with a default that is not a plain value.
  if (const std::size_t at = text.rfind(" ["); at != std::string::npos && text.ends_with(']')) {
    usual = text.substr(at + 2, text.size() - at - 3);
    text.resize(at);
  }
  if (!word.choices.empty() && !has_choices_in_term(word))
    text += fmt::format(" (one of: {})", fmt::join(word.choices, ", "));
  if (!word.range.empty()) text += " (" + word.range + ")";
  return usual.empty() ? text : text + " [default: " + usual + "]";
}

}  // namespace

std::string Word::title() const {
  std::string name = names.back();
  if (!is_option()) std::ranges::transform(name, name.begin(), ::toupper);
  return name;
}

std::string usage_text(const Grammar& verb, const std::string& path) {
  std::string words = verb.verbs.empty() ? "" : verb.requires_verb ? " COMMAND" : " [COMMAND]";
  bool has_options = false;
  for (const Word& word : verb.words) {
    const std::string term = term_of(word) + (word.repeats ? "..." : "");
    if (word.required) {
      words += " " + term;
    } else if (!word.is_option()) {
      words += " [" + term + "]";
    } else if (!word.has_name("--help")) {
      has_options = true;
    }
  }
  return wrapped("Usage: ", path + words + (has_options ? " [OPTIONS]" : ""));
}

std::string help_text(const Grammar& verb, const std::string& path) {
  std::vector<HelpSection> sections;
  for (const Grammar& below : verb.verbs) {
    add_help_row(sections, below.group.empty() ? "Commands" : below.group,
                 help_row(below.name, below.summary, kCommandColumn));
  }
  const bool has_common = std::ranges::count(verb.words, kCommonOptions, &Word::group) > 0;
  const char* others = has_common ? "More options" : "Options";
  std::vector<Word> words = verb.words;
  std::ranges::stable_sort(words, {}, [](const Word& word) { return word.has_name("--help"); });
  for (const Word& word : words) {
    const std::string heading = word.group.empty() ? others : word.group;
    add_help_row(sections, word.is_option() ? heading : "Arguments",
                 help_row(term_of(word), explanation_of(word), kOptionColumn));
  }
  std::string text = wrapped("", verb.summary) + "\n" + usage_text(verb, path);
  for (const auto& [heading, rows] : sections) text += fmt::format("\n{}:\n{}", heading, rows);
  return verb.footer.empty() ? text : text + "\n" + verb.footer + "\n";
}

}  // namespace hyps
