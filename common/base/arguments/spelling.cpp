#include "common/base/arguments/spelling.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/base/text.hpp"

namespace hyps {
namespace {

// The number of letters to insert, delete, replace or swap with their neighbours.
std::size_t edit_distance(const std::string& a, const std::string& b) {
  std::vector edits(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i) {
    for (std::size_t j = 0; j <= b.size(); ++j) {
      std::size_t& least = edits[i][j];
      least = i + j;
      if (i == 0 || j == 0) continue;
      least = std::min({edits[i - 1][j] + 1, edits[i][j - 1] + 1,
                        edits[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0U : 1U)});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        least = std::min(least, edits[i - 2][j - 2] + 1);
    }
  }
  return edits[a.size()][b.size()];
}

std::string bare_word(const std::string& word) {
  return lower_case(word.substr(std::min(word.find_first_not_of('-'), word.size())));
}

// What can follow `path`: its commands, or the choices for its first argument.
std::vector<std::string> continuations_of(const Grammar& verb, const std::string& path) {
  std::vector<std::string> lines;
  lines.reserve(verb.verbs.size());
  for (const Grammar& below : verb.verbs) lines.push_back(fmt::format("{} {}", path, below.name));
  if (verb.words.empty() || verb.words.front().is_option()) return lines;
  for (const std::string& choice : verb.words.front().choices)
    lines.push_back(fmt::format("{} {}", path, choice));
  return lines;
}

}  // namespace

std::string singular_or_plural(const std::string& word) {
  return word.ends_with('s') ? word.substr(0, word.size() - 1) : word + 's';
}

std::string suggestion_for(const std::string& typed, const std::vector<std::string>& candidates) {
  constexpr std::size_t kMinPrefix = 3;
  const std::string word = bare_word(typed);
  std::size_t least = word.size() < 6 ? 1 : 2;
  std::vector<std::string> nearest;
  for (const std::string& candidate : candidates) {
    const std::string name = bare_word(candidate.substr(candidate.rfind(' ') + 1));
    std::size_t distance = edit_distance(word, name);
    if (distance > 1 && word.size() >= kMinPrefix && name.starts_with(word)) distance = 1;
    if (distance > least || distance >= word.size()) continue;
    if (distance < least) nearest.clear();
    least = distance;
    nearest.push_back(candidate);
  }
  return nearest.empty() ? "" : fmt::format(" Did you mean `{}`?", fmt::join(nearest, "` or `"));
}

std::string unknown_choice_text(const std::string& typed, const std::vector<std::string>& choices) {
  const std::string suggestion = suggestion_for(typed, choices);
  if (!suggestion.empty()) return "there is no choice '" + typed + "'." + suggestion;
  return fmt::format("'{}' is not one of: {}.", typed, fmt::join(choices, ", "));
}

std::string unknown_command_text(const Grammar& verb, const std::string& path,
                                 const std::string& typed) {
  std::vector<std::string> candidates = continuations_of(verb, path);
  for (const Grammar& below : verb.verbs) {
    for (const std::string& line : continuations_of(below, path + " " + below.name)) {
      // `hyps status` is shorter than `hyps get status`.
      if (verb.find_verb(line.substr(line.rfind(' ') + 1)) == nullptr) candidates.push_back(line);
    }
  }
  return "there is no command '" + typed + "'." + suggestion_for(typed, candidates);
}

const Grammar* Grammar::find_verb(const std::string& typed) const {
  const auto found = std::ranges::find_if(verbs, [&](const Grammar& one) {
    return one.name == typed || singular_or_plural(one.name) == typed;
  });
  return found == verbs.end() ? nullptr : &*found;
}

}  // namespace hyps
