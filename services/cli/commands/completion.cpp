// hyps help, completion, manual: the command line tells what it takes, to shells and to people.
#include <fmt/format.h>

#include <memory>

#include "common/base/arguments/spelling.hpp"
#include "common/base/printable.hpp"
#include "services/cli/cli.hpp"

namespace hyps::cli {

namespace {

// Bash offers files where there are no words. compopt ends that where none may stand; zsh has no
// compopt.
constexpr const char* kBashScript = R"(_hyps() {
  local IFS=$'\n'
  COMPREPLY=($("$1" completion words -- "${COMP_WORDS[@]:1:$COMP_CWORD}" 2>/dev/null)) ||
    compopt +o default 2>/dev/null
}
complete -o default -F _hyps hyps
)";

struct CompletionOptions {
  std::string what;
  std::vector<std::string> typed;
};

int print_words(const Arguments& arguments, const std::vector<std::string>& typed) {
  const bool follows_help = typed.size() > 1 && typed.front() == "help";
  const Completion found =
      complete(arguments.grammar(), {typed.begin() + (follows_help ? 1 : 0), typed.end()});
  for (const std::string& word : found.words) fmt::print("{}\n", word);
  return found.words.empty() && !found.files ? kNotFound : kOk;
}

int print_help(const Grammar& program, const std::vector<std::string>& words) {
  const Grammar* verb = &program;
  std::string path = "hyps";
  for (const std::string& word : words) {
    if (verb->verbs.empty()) break;  // The rest are arguments, as in `hyps help get workers`.
    const Grammar* below = verb->find_verb(word);
    if (below == nullptr) {
      fmt::print(stderr, "hyps: {}\nRun `{} --help` for more.\n",
                 printable(unknown_command_text(*verb, path, word)), path);
      return kUsage;
    }
    verb = below;
    path += " " + verb->name;
  }
  fmt::print("{}", help_text(*verb, path));
  return kOk;
}

}  // namespace

void add_help(Cli& cli) {
  auto words = std::make_shared<std::vector<std::string>>();
  const Arguments verb = cli.add_verb("help", "Show a command's options and an example", false);
  verb.option("command", words.get(), "The command, such as `deploy` or `camera add`");
  cli.when_given(
      verb, [&cli, words]() -> Result<int> { return print_help(cli.arguments.grammar(), *words); });
}

void add_completion(Cli& cli) {
  auto options = std::make_shared<CompletionOptions>();
  const Arguments verb = cli.add_verb("completion", "Print the shell completion script", false);
  verb.option("what", &options->what,
              "bash prints the script, which also works in zsh after bashcompinit; words prints "
              "the completions")
      .required()
      .one_of({"bash", "words"});
  verb.option("typed", &options->typed,
              "For `completion words`: the command line so far, after --");
  cli.when_given(verb, [&cli, options]() -> Result<int> {
    if (options->what == "words") return print_words(cli.arguments, options->typed);
    fmt::print("{}", kBashScript);
    return kOk;
  });
}

void add_manual(Cli& cli) {
  const Arguments verb = cli.add_verb("manual", "Print the manual page", false);
  cli.when_given(verb, [&cli]() -> Result<int> {
    fmt::print("{}", manual_page(cli.arguments.grammar(), "hyps", HYPS_VERSION));
    return kOk;
  });
}

}  // namespace hyps::cli
