// Arguments: what a command line may say, and where its values go.
//
//   Arguments arguments("What this program does");
//   arguments.option("--rounds", &rounds, "How often").between(1, 100).show_default();
//   if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "common/base/arguments/grammar.hpp"

namespace CLI {
class App;
class Option;
}  // namespace CLI

namespace hyps {

// One option, or one word that stands by itself. What is said of it holds for each of its values.
class Option {
 public:
  Option required() const;
  Option show_default() const;  // in the help: the value that its place has now
  Option between(int low, int high) const;
  Option between(std::size_t low, std::size_t high) const;
  Option between(double low, double high) const;
  // A positional argument also accepts the singular or plural of each word.
  Option one_of(const std::vector<std::string>& words) const;
  Option existing_path() const;
  // `problem` returns what is wrong with a value, "" if nothing is; `kind` names such values.
  Option check(std::function<std::string(const std::string&)> problem,
               const std::string& kind = "") const;
  Option separated_by(char separator) const;
  Option one_at_a_time() const;  // a value for each time the option is given
  Option hidden() const;

 private:
  friend class Arguments;
  explicit Option(CLI::Option* option) : option_(option) {}

  CLI::Option* option_;
};

// A command line, or one of its verbs. Copies speak of the same one.
class Arguments {
 public:
  using Place = std::variant<int*, std::int64_t*, std::uint64_t*, double*, std::string*,
                             std::vector<int>*, std::vector<std::string>*>;

  explicit Arguments(const std::string& summary);

  // `names`: "--rounds", "-o,--output", or "model" for a word that stands by itself.
  Option option(const std::string& names, Place place, const std::string& summary = "") const;
  // `take` gets each value, and returns what is wrong with it, or "". `word` is for the help.
  Option option(const Word& word, const std::function<std::string(const std::string&)>& take) const;
  void flag(const std::string& names, bool* place, const std::string& summary) const;

  // A command line has one of its verbs at most. Its singular or plural is accepted too.
  Arguments verb(const std::string& name, const std::string& summary) const;
  void require_verb() const;
  void global_options() const;  // those said of this one are taken behind its verbs too
  void version(const std::string& text) const;
  void footer(const std::string& text) const;
  // Lists these verbs or options under a heading of their own in the help.
  void group(const std::string& heading, const std::vector<std::string>& names) const;
  // Ends the help of the verb at this path, such as "certs issue", with an example.
  void example(const std::string& path, const std::string& command) const;
  // Lists these options first in the help of the verb at this path.
  void list_first(const std::string& path, const std::vector<std::string>& names) const;
  // Gives the text values of these options a name such as FILE, here and in all verbs below.
  void name_values(const std::string& kind, const std::vector<std::string>& names) const;

  // What is wrong with values that do not go together, "" if nothing is.
  void check(std::function<std::string()> problem) const;
  // Called by parse(), if this was given and none of its verbs.
  void when_given(std::function<void()> callback) const;

  // The exit code, if the program ends here: 0 after --help, 2 after a wrong command line, 3 after
  // a file that is not there. What is wrong was told.
  [[nodiscard]] std::optional<int> parse(int argc, char** argv) const;

  // All that was said above, but for what is hidden.
  [[nodiscard]] Grammar grammar() const;

 private:
  explicit Arguments(std::shared_ptr<CLI::App> app) : app_(std::move(app)) {}

  std::shared_ptr<CLI::App> app_;
};

}  // namespace hyps
