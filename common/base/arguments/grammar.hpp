// What a command line may say, as data: what a shell completes and a manual page tells.
#pragma once

#include <string>
#include <vector>

namespace hyps {

// An option, or a word that stands by itself.
struct Word {
  std::vector<std::string> names;  // "-o", "--output"; "model" of what stands by itself
  std::string summary;
  std::string kind;                  // of its value: TEXT, INT, FILE, …; empty: it has none
  std::string range;                 // "1 - 9"; empty: any
  std::vector<std::string> choices;  // empty: any
  std::string usual;                 // the value if it is not given; empty: not told
  bool required = false;
  bool repeats = false;

  [[nodiscard]] bool is_option() const { return names.front().starts_with("-"); }
  [[nodiscard]] bool has_name(const std::string& name) const;
};

struct Grammar {
  std::string name;  // of a verb
  std::string summary;
  std::string footer;
  std::vector<Word> words;
  std::vector<Grammar> verbs;
};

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
