#include "common/base/arguments/arguments.hpp"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <sstream>

namespace hyps {

namespace {

constexpr int kUsage = 2;
constexpr int kNotFound = 3;

std::string no_such_verb(const CLI::App& app, const std::string& word) {
  std::string text = "there is no command '" + word + "'; there are:";
  for (const CLI::App* verb : app.get_subcommands({})) text += " " + verb->get_name();
  return text;
}

// What CLI11 found wrong, and the exit code for it. Help and version are no errors.
int tell(const CLI::App& app, const CLI::ParseError& error) {
  const auto say = [&](const std::string& what) {
    const std::string program = std::filesystem::path(app.get_name()).filename();
    std::fprintf(stderr, "%s: %s\n", program.c_str(), what.c_str());
  };
  if (error.get_name() == "FileError") {
    say(error.what());
    return kNotFound;
  }
  const CLI::App* last = &app;
  while (!last->get_subcommands().empty()) last = last->get_subcommands().front();
  const auto words = app.remaining(true);
  if (error.get_name() == "RequiredError" && last->get_require_subcommand_min() > 0) {
    if (words.empty()) {
      std::fputs(app.help().c_str(), stderr);
      return kUsage;
    }
    if (!words[0].starts_with("-")) {
      say(no_such_verb(*last, words[0]));
      return kUsage;
    }
  }
  return app.exit(error) == 0 ? 0 : kUsage;
}

std::vector<std::string> split(const std::string& text, char separator) {
  std::vector<std::string> parts;
  std::istringstream in(text);
  for (std::string part; std::getline(in, part, separator);) parts.push_back(part);
  return parts;
}

// From the help's "TEXT:{table,json}", "INT:INT in [1 - 9]" or "TEXT:FILE".
void read_kind(const std::string& type, Word& word) {
  const std::size_t colon = type.find(':');
  word.kind = type.substr(0, colon);
  if (colon == std::string::npos) return;
  const std::string values = type.substr(colon + 1);
  const std::size_t range = values.find(" in [");
  if (values.starts_with("{")) {
    word.choices = split(values.substr(1, values.size() - 2), ',');
  } else if (range != std::string::npos) {
    word.range = values.substr(range + 5, values.size() - range - 6);
  } else {
    word.kind = values;
  }
}

Word word_of(const CLI::Option& option) {
  Word word;
  if (option.get_positional()) word.names.push_back(option.get_name(true));
  for (const std::string& name : option.get_snames()) word.names.push_back("-" + name);
  for (const std::string& name : option.get_lnames()) word.names.push_back("--" + name);
  word.summary = option.get_description();
  if (option.get_items_expected_max() > 0) read_kind(option.get_type_name(), word);
  word.usual = option.get_default_str();
  word.required = option.get_required();
  word.repeats = option.get_items_expected_max() > 1;
  return word;
}

Grammar grammar_of(const CLI::App& app) {
  Grammar grammar{app.get_name(), app.get_description(), app.get_footer(), {}, {}};
  for (const CLI::Option* option : app.get_options()) {
    if (!option->get_group().empty()) grammar.words.push_back(word_of(*option));
  }
  std::stable_partition(grammar.words.begin(), grammar.words.end(),
                        [](const Word& word) { return !word.is_option(); });
  for (const CLI::App* verb : app.get_subcommands({})) {
    if (!verb->get_group().empty()) grammar.verbs.push_back(grammar_of(*verb));
  }
  return grammar;
}

}  // namespace

Option Option::required() const { return Option(option_->required()); }
Option Option::show_default() const { return Option(option_->capture_default_str()); }
Option Option::between(int low, int high) const {
  return Option(option_->check(CLI::Range(low, high)));
}
Option Option::between(std::size_t low, std::size_t high) const {
  return Option(option_->check(CLI::Range(low, high)));
}
Option Option::between(double low, double high) const {
  return Option(option_->check(CLI::Range(low, high)));
}
Option Option::one_of(const std::vector<std::string>& words) const {
  return Option(option_->check(CLI::IsMember(words)));
}
Option Option::existing_path(const std::string& exempt_prefix) const {
  return check(
      [exempt_prefix](const std::string& path) -> std::string {
        std::error_code ignored;
        if (!exempt_prefix.empty() && path.starts_with(exempt_prefix)) return "";
        if (std::filesystem::exists(path, ignored)) return "";
        throw CLI::FileError("there is no file '" + path + "'");
      },
      "FILE");
}
Option Option::check(std::function<std::string(const std::string&)> problem,
                     const std::string& kind) const {
  return Option(option_->check(std::move(problem), kind));
}
Option Option::separated_by(char separator) const { return Option(option_->delimiter(separator)); }
Option Option::one_at_a_time() const { return Option(option_->allow_extra_args(false)); }
Option Option::hidden() const { return Option(option_->group("")); }

Arguments::Arguments(const std::string& summary) : app_(std::make_shared<CLI::App>(summary)) {}

Option Arguments::option(const std::string& names, Place place, const std::string& summary) const {
  return Option(
      std::visit([&](auto* value) { return app_->add_option(names, *value, summary); }, place));
}

Option Arguments::option(const Word& word,
                         const std::function<std::string(const std::string&)>& take) const {
  const std::string& name = word.names.front();
  const auto one = [name, take](const std::string& text) {
    if (const std::string problem = take(text); !problem.empty())
      throw CLI::ValidationError(name, problem);
  };
  const auto all = [one](const auto& texts) { std::ranges::for_each(texts, one); };
  CLI::Option* option = word.repeats
                            ? app_->add_option_function<std::vector<std::string>>(name, all)
                            : app_->add_option_function<std::string>(name, one);
  return Option(option->description(word.summary)->type_name(word.kind)->default_str(word.usual));
}

void Arguments::flag(const std::string& names, bool* place, const std::string& summary) const {
  app_->add_flag(names, *place, summary);
}

Arguments Arguments::verb(const std::string& name, const std::string& summary) const {
  app_->require_subcommand(static_cast<int>(app_->get_require_subcommand_min()), 1);
  // The whole command line lives as long as one of its verbs is spoken of.
  return Arguments({app_, app_->add_subcommand(name, summary)});
}

void Arguments::require_verb() const { app_->require_subcommand(1); }
void Arguments::global_options() const { app_->fallthrough(); }
void Arguments::version(const std::string& text) const {
  app_->set_version_flag("--version", text);
}
void Arguments::footer(const std::string& text) const { app_->footer(text); }

void Arguments::group(const std::string& heading, const std::vector<std::string>& names) const {
  for (const std::string& name : names) {
    if (name.starts_with("-")) {
      app_->get_option(name)->group(heading);
    } else {
      app_->get_subcommand(name)->group(heading);
    }
  }
}

void Arguments::example(const std::string& path, const std::string& command) const {
  CLI::App* verb = app_.get();
  for (const std::string& name : split(path, ' ')) verb = verb->get_subcommand(name);
  verb->footer("Example:\n  " + command);
}

void Arguments::check(std::function<std::string()> problem) const {
  app_->parse_complete_callback([problem = std::move(problem)] {
    const std::string text = problem();
    if (!text.empty()) throw CLI::ValidationError(text);
  });
}

void Arguments::when_given(std::function<void()> callback) const {
  app_->final_callback([app = app_.get(), callback = std::move(callback)] {
    if (app->get_subcommands().empty()) callback();
  });
}

std::optional<int> Arguments::parse(int argc, char** argv) const {
  try {
    app_->parse(argc, argv);
    return std::nullopt;
  } catch (const CLI::ParseError& error) {
    return tell(*app_, error);
  }
}

Grammar Arguments::grammar() const { return grammar_of(*app_); }

}  // namespace hyps
