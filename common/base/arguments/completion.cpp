#include <algorithm>

#include "common/base/arguments/grammar.hpp"

namespace hyps {

namespace {

bool separates(const std::string& word) { return word == "=" || word == ":"; }

bool may_be_file(const Word& word) {
  return word.choices.empty() && (word.kind == "VALUE" || word.kind == "FILE" ||
                                  word.kind == "FOLDER" || word.kind == "PATH");
}

// Where one is on a command line, after each of its words.
class Reader {
 public:
  explicit Reader(const Grammar& program) : here_(&program), options_{&program} {}

  void read(const std::string& word) {
    if (separates(word)) {
      // In the middle of a value, as in NAME=SHAPE; or between an option and its value.
      is_inside_ = awaited_ == nullptr;
    } else if (awaited_ != nullptr || is_inside_) {
      awaited_ = nullptr;
      is_inside_ = false;
    } else if (word.starts_with("-") && word != "-") {
      awaited_ = option(word);
    } else if (const Grammar* verb = here_->find_verb(word)) {
      here_ = verb;
      options_.push_back(verb);
      places_ = 0;
    } else {
      ++places_;
    }
  }

  [[nodiscard]] Completion next(const std::string& beginning) const {
    Completion found;
    const auto offer = [&](const std::string& word) {
      if (word.starts_with(beginning)) found.words.push_back(word);
    };
    const bool wants_option = beginning.starts_with("-") && awaited_ == nullptr && !is_inside_;
    const Word* place = awaited_ != nullptr ? awaited_ : this->place();
    if (is_inside_) {
      found.files = true;
    } else if (place != nullptr && !wants_option) {
      std::for_each(place->choices.begin(), place->choices.end(), offer);
      found.files = may_be_file(*place);
    } else if (!here_->verbs.empty() && !wants_option) {
      for (const Grammar& verb : here_->verbs) offer(verb.name);
    } else {
      for (const Grammar* grammar : options_) {
        for (const Word& word : grammar->words) {
          if (word.is_option() && (grammar == here_ || !word.kind.empty()))
            offer(word.names.back());
        }
      }
    }
    return found;
  }

 private:
  // The option of this name, if a value follows it.
  [[nodiscard]] const Word* option(const std::string& name) const {
    for (const Grammar* grammar : options_) {
      for (const Word& word : grammar->words) {
        if (word.has_name(name)) return word.kind.empty() ? nullptr : &word;
      }
    }
    return nullptr;
  }
  // The word that stands by itself and is next.
  [[nodiscard]] const Word* place() const {
    std::size_t left = places_;
    for (const Word& word : here_->words) {
      if (!word.is_option() && (word.repeats || left-- == 0)) return &word;
    }
    return nullptr;
  }

  const Grammar* here_;
  std::vector<const Grammar*> options_;  // whose options may stand here
  const Word* awaited_ = nullptr;        // the option whose value is next
  bool is_inside_ = false;
  std::size_t places_ = 0;
};

}  // namespace

bool Word::has_name(const std::string& name) const {
  return std::find(names.begin(), names.end(), name) != names.end();
}

Completion complete(const Grammar& program, const std::vector<std::string>& typed) {
  if (typed.empty()) return complete(program, {""});
  Reader reader(program);
  std::for_each(typed.begin(), typed.end() - 1, [&](const auto& word) { reader.read(word); });
  if (!separates(typed.back())) return reader.next(typed.back());
  reader.read(typed.back());
  return reader.next("");
}

}  // namespace hyps
