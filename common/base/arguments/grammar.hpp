// What a command line may say, as data: what a shell completes and a manual page tells.
#pragma once

#include <string>
#include <vector>

namespace hyps {

// The heading of the options that the help lists first.
inline constexpr const char* kCommonOptions = "Common options";

// An option, or a word that stands by itself.
struct Word {
  std::vector<std::string> names;  // "-o", "--output"; "model" of what stands by itself
  std::string summary;
  std::string kind;                  // of its value: VALUE, N, FILE, …; empty: it has none
  std::string range;                 // "1 to 9"; empty: any
  std::vector<std::string> choices;  // empty: any
  std::string usual;                 // the value if it is not given; empty: not told
  bool required = false;
  bool repeats = false;
  std::string group;  // Its heading in the help, or empty for the default one.

  [[nodiscard]] bool is_option() const { return names.front().starts_with("-"); }
  [[nodiscard]] bool has_name(const std::string& name) const;
  [[nodiscard]] std::string title() const;  // For example "--output" or "MODEL".
};

struct Grammar {
  std::string name;  // of a verb
  std::string summary;
  std::string footer;
  std::vector<Word> words;
  std::vector<Grammar> verbs;
  std::string group;  // Its heading in the help, or empty for the default one.
  bool requires_verb = false;

  // Accepts the singular and the plural. Returns null if there is no such verb.
  [[nodiscard]] const Grammar* find_verb(const std::string& typed) const;
};

// The help for a terminal, and its line "Usage: …". `path` is the command, such as "hyps key add".
std::string help_text(const Grammar& verb, const std::string& path);
std::string usage_text(const Grammar& verb, const std::string& path);

// What may stand where the last of `typed` stands, of which only the beginning is there. `typed`
// are the words behind the program's name as bash has them: = and : stand by themselves.
struct Completion {
  std::vector<std::string> words;
  bool files = false;  // or the name of a file
};
Completion complete(const Grammar& program, const std::vector<std::string>& typed);

// A manual page of section 1, in roff.
std::string manual_page(const Grammar& program, const std::string& name,
                        const std::string& version);

}  // namespace hyps
