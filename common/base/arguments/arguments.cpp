#include "common/base/arguments/arguments.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <filesystem>

#include "common/base/arguments/spelling.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"

namespace hyps {

namespace {

constexpr int kUsage = 2;
constexpr int kNotFound = 3;
constexpr const char* kDefaultVerbGroup = "Commands";

// From the help's "TEXT:{table,json}", "INT:INT in [1 - 9]" or "TEXT:FILE".
void read_kind(const std::string& type, Word& word) {
  const std::size_t colon = type.find(':');
  word.kind = type.substr(0, colon);
  if (word.kind == "INT" || word.kind == "UINT") word.kind = "N";
  if (word.kind == "FLOAT") word.kind = "NUMBER";
  if (word.kind == "TEXT") word.kind = "VALUE";
  if (colon == std::string::npos) return;
  const std::string values = type.substr(colon + 1);
  const std::size_t range = values.find(" in [");
  if (values.starts_with("{")) {
    word.choices = split(values.substr(1, values.size() - 2), ',');
  } else if (range != std::string::npos) {
    word.range = values.substr(range + 5, values.size() - range - 6);
    word.range.replace(word.range.find(" - "), 3, " to ");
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
  if (option.get_group() != CLI::OptionDefaults().get_group()) word.group = option.get_group();
  return word;
}

Grammar grammar_of(const CLI::App& app) {
  Grammar grammar{app.get_name(), app.get_description(), app.get_footer(), {}, {}, {}};
  if (app.get_group() != kDefaultVerbGroup) grammar.group = app.get_group();
  grammar.requires_verb = app.get_require_subcommand_min() > 0;
  for (const CLI::Option* option : app.get_options()) {
    if (!option->get_group().empty()) grammar.words.push_back(word_of(*option));
  }
  std::ranges::stable_sort(grammar.words, {}, [](const Word& word) {
    return std::pair(word.is_option(), word.group != kCommonOptions);
  });
  for (const CLI::App* verb : app.get_subcommands({})) {
    if (!verb->get_group().empty()) grammar.verbs.push_back(grammar_of(*verb));
  }
  return grammar;
}

// The error for a word that no option or argument has taken.
std::string unexpected_word_text(const CLI::App& app, const std::string& path,
                                 const std::string& typed) {
  if (!typed.starts_with('-')) {
    const Grammar verb = grammar_of(app);
    return verb.verbs.empty() ? "'" + typed + "' is one argument too many."
                              : unknown_command_text(verb, path, typed);
  }
  std::vector<std::string> names;
  for (const CLI::App* level = &app; level != nullptr; level = level->get_parent()) {
    for (const Word& word : grammar_of(*level).words) {
      if (word.is_option() && std::ranges::count(names, word.title()) == 0)
        names.push_back(word.title());
    }
  }
  const std::string name = typed.substr(0, typed.find('='));
  return "there is no option '" + name + "'." + suggestion_for(name, names);
}

// Rewrites those of CLI11's messages that use its own terms.
std::string reworded(const Grammar& verb, const CLI::ParseError& error) {
  std::string text = error.what();
  for (const Word& word : verb.words) {
    const std::string& name = word.names.back();
    if (text == name + " is required") {
      if (word.choices.empty()) return word.title() + " is missing.";
      return fmt::format("choose one of: {}.", fmt::join(word.choices, ", "));
    }
    if (text.starts_with("Could not convert: " + name + " = ") && !word.kind.empty())
      return name + (word.kind == "N" ? " needs a whole number." : " needs a number.");
  }
  if (error.get_name() != "ArgumentMismatch") return text;
  const std::string option = text.substr(0, text.find(':'));
  if (text.ends_with(" missing")) return option + " needs a value.";
  return text.find("At Most 1 ") == std::string::npos ? text : option + " may be given only once.";
}

// Prints the help, the version or what is wrong, and returns the exit code.
int tell(const CLI::App& app, const CLI::ParseError& error) {
  if (error.get_name() == "CallForVersion") return app.exit(error);
  const std::string program = std::filesystem::path(app.get_name()).filename();
  if (error.get_name() == "FileError") {
    fmt::print(stderr, "{}: {}\n", program, printable(error.what()));
    return kNotFound;
  }
  std::string path = program;
  const CLI::App* last = &app;
  while (!last->get_subcommands().empty()) {
    last = last->get_subcommands().front();
    path += " " + last->get_name();
  }
  const Grammar verb = grammar_of(*last);
  std::vector<std::string> unexpected = app.remaining(true);
  std::erase(unexpected, "--");
  if (error.get_name() == "CallForHelp") {
    std::fputs(help_text(verb, path).c_str(), stdout);
    if (!verb.verbs.empty() && !unexpected.empty()) {
      fmt::print(stderr, "\n{}: {}\n", program,
                 printable(unexpected_word_text(*last, path, unexpected[0])));
    }
    return 0;
  }
  if (error.get_name() == "RequiredError" && verb.requires_verb && unexpected.empty()) {
    std::fputs(help_text(verb, path).c_str(), stderr);
    return kUsage;
  }
  // A mistyped word comes first, because it often causes the other errors.
  const std::string problem =
      unexpected.empty() ? reworded(verb, error) : unexpected_word_text(*last, path, unexpected[0]);
  fmt::print(stderr, "{}: {}\n{}Run `{} --help` for more.\n", program, printable(problem, "\n"),
             usage_text(verb, path), path);
  return kUsage;
}

template <typename Number>
CLI::Validator range_check(Number low, Number high) {
  const CLI::Range range(low, high);
  const auto problem = [=](std::string& text) {
    return range(text).empty() ? ""
                               : fmt::format("'{}' is not a {}number from {} to {}.", text,
                                             std::is_integral_v<Number> ? "whole " : "", low, high);
  };
  return {problem, range.get_description()};
}

CLI::App* verb_at(CLI::App* app, const std::string& path) {
  for (const std::string& name : split(path, ' ')) app = app->get_subcommand(name);
  return app;
}

}  // namespace

Option Option::required() const { return Option(option_->required()); }
Option Option::show_default() const { return Option(option_->capture_default_str()); }
Option Option::between(int low, int high) const {
  return Option(option_->check(range_check(low, high)));
}
Option Option::between(std::size_t low, std::size_t high) const {
  return Option(option_->check(range_check(low, high)));
}
Option Option::between(double low, double high) const {
  return Option(option_->check(range_check(low, high)));
}
Option Option::one_of(const std::vector<std::string>& words) const {
  const auto problem = [words, is_positional = option_->get_positional()](std::string& text) {
    if (std::ranges::count(words, text) > 0) return std::string();
    const auto other = std::ranges::find(words, text, singular_or_plural);
    if (!is_positional || other == words.end()) return unknown_choice_text(text, words);
    text = *other;
    return std::string();
  };
  return Option(
      option_->transform(CLI::Validator(problem, fmt::format("{{{}}}", fmt::join(words, ",")))));
}
Option Option::existing_path() const {
  return check(
      [](const std::string& path) -> std::string {
        std::error_code ignored;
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
  // A command could not tell --fast=off from an absent flag.
  app_->add_flag(names, *place, summary)->disable_flag_override();
}

Arguments Arguments::verb(const std::string& name, const std::string& summary) const {
  app_->require_subcommand(static_cast<int>(app_->get_require_subcommand_min()), 1);
  // The whole command line lives as long as one of its verbs is spoken of.
  CLI::App* added = app_->add_subcommand(name, summary);
  return Arguments({app_, added->group(kDefaultVerbGroup)->alias(singular_or_plural(name))});
}

void Arguments::require_verb() const { app_->require_subcommand(1); }
void Arguments::global_options() const { app_->fallthrough(); }
void Arguments::version(const std::string& text) const {
  app_->set_version_flag("--version", text)->description("Print the version");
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
  verb_at(app_.get(), path)->footer("Example:\n  " + command);
}

void Arguments::list_first(const std::string& path, const std::vector<std::string>& names) const {
  Arguments({app_, verb_at(app_.get(), path)}).group(kCommonOptions, names);
}

void Arguments::name_values(const std::string& kind, const std::vector<std::string>& names) const {
  for (const std::string& name : names) {
    CLI::Option* found = app_->get_option_no_throw(name);
    if (found != nullptr && found->get_type_name() == "TEXT") found->type_name(kind);
  }
  for (CLI::App* below : app_->get_subcommands({}))
    Arguments({app_, below}).name_values(kind, names);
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
