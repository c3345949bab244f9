#include "services/cli/commands/options.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/arguments/spelling.hpp"

namespace hyps::cli {
namespace {

Word word_for(const Setting& row) {
  Word word;
  word.names = {row.option};
  word.repeats = row.holds<Texts>() || row.is_collection();
  word.summary = row.help + (word.repeats ? " (repeatable)" : "");
  word.kind = row.holds<int>() ? "INT" : row.holds<double>() ? "FLOAT" : "TEXT";
  if (row.range)
    word.kind += fmt::format(":{} in [{} - {}]", word.kind, row.range->first, row.range->second);
  if (!row.choices.empty()) word.kind += fmt::format(":{{{}}}", fmt::join(row.choices, ","));
  if (row.holds<bool>()) word.kind += ":{on,off}";
  if (!word.repeats && !row.help.ends_with(']') && row.check_range())
    word.usual = row.nothing + row.texts()[0];
  return word;
}

std::string problem_in(const Status& status) { return status ? "" : status.error().message; }

}  // namespace

void add_options(const Arguments& verb, const SettingTable& table, const std::string& heading,
                 std::set<std::string>* named) {
  for (const Setting& row : table) {
    if (row.holds<bool>()) {
      verb.flag(row.option, std::get<bool*>(row.place), row.help);
      continue;
    }
    const Option option = verb.option(word_for(row), [row, named](const std::string& text) {
      if (named != nullptr) named->insert(row.key);
      const Status status = row.set(text);
      if (!status && !row.choices.empty()) return unknown_choice_text(text, row.choices);
      return problem_in(status ? row.check_range() : status);
    });
    if (!row.option.starts_with('-')) option.required();
    row.is(Setting::kExisting) ? option.existing_path() : option.one_at_a_time();
    if (!heading.empty()) verb.group(heading, {row.option});
  }
}

void add_camera_options(const Arguments& verb, SettingTexts& texts, bool is_new,
                        const Texts& keys) {
  const auto scratch = std::make_shared<Camera>(new_camera(""));
  for (Setting& row : settings_of(*scratch)) {
    if (!keys.empty() && std::ranges::count(keys, row.key) == 0) continue;
    if (is_new && row.key == "address") row.option = row.key;
    Word word = word_for(row);
    word.repeats = word.is_option();
    if (!is_new) {
      word.usual.clear();
      word.summary = row.help.substr(0, row.help.find(" ["));
      if (!row.nothing.empty()) word.summary += "; " + row.nothing + " resets it";
      if (row.is_collection()) word.summary += "; NAME= removes one";
    }
    const Option option =
        verb.option(word, [&texts, scratch, row, is_new](const std::string& text) {
          texts[row.key].push_back(text);
          // Scripts rely on the exit code, which for these errors is that of a wrong command line.
          return is_new && row.holds<bool, int, double>() ? problem_in(row.set(text)) : "";
        });
    word.is_option() ? option.one_at_a_time() : option.required();
  }
}

}  // namespace hyps::cli
