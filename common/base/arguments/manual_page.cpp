#include <algorithm>
#include <cctype>

#include "common/base/arguments/grammar.hpp"

namespace hyps {

namespace {

// Text that roff prints as it is.
std::string plain(const std::string& text) {
  std::string roff;
  for (const char letter : text) {
    const bool begins_line = roff.empty() || roff.back() == '\n';
    switch (letter) {
      case '\\':
        roff += "\\e";
        break;
      case '-':
        roff += "\\-";
        break;
      case '`':
        roff += "\\(ga";
        break;
      case '\'':
        roff += "\\(aq";
        break;
      case '.':
        roff += begins_line ? "\\&." : ".";
        break;
      default:
        roff += letter;
    }
  }
  return roff;
}
std::string bold(const std::string& text) { return "\\fB" + plain(text) + "\\fR"; }
std::string italic(const std::string& text) { return "\\fI" + plain(text) + "\\fR"; }

// "-o, --output FILE"
std::string usage_of(const Word& word) {
  std::string usage;
  for (const std::string& name : word.names) {
    if (!usage.empty()) usage += ", ";
    usage += word.is_option() ? bold(name) : italic(name);
  }
  if (word.is_option() && !word.kind.empty()) {
    std::string choices;
    for (const std::string& choice : word.choices) {
      choices += (choices.empty() ? "" : "|") + bold(choice);
    }
    usage += " " + (choices.empty() ? italic(word.kind) : choices);
  }
  return usage;
}

std::string telling(const Word& word) {
  std::string text = ".TP\n" + usage_of(word) + "\n" + plain(word.summary);
  if (!word.is_option()) {
    for (const std::string& choice : word.choices) {
      text += (&choice == &word.choices.front() ? " (" : ", ") + bold(choice);
    }
    if (!word.choices.empty()) text += ")";
  }
  if (!word.range.empty()) text += " (" + plain(word.range) + ")";
  if (!word.usual.empty()) text += " [" + plain(word.usual) + "]";
  return text + "\n";
}

void add_words(const Grammar& grammar, std::string& page) {
  for (const Word& word : grammar.words) {
    if (!word.has_name("--help")) page += telling(word);
  }
}

// `from`: the verb or program that it belongs to.
void add_verb(const Grammar& verb, const Grammar& from, const std::string& before,
              std::string& page) {
  const std::string name = before + " " + verb.name;
  page += ".SS " + plain(name);
  for (const Word& word : verb.words) {
    if (word.is_option()) continue;
    const std::string usage = italic(word.names.front()) + (word.repeats ? " ..." : "");
    page += word.required ? " " + usage : " [" + usage + "]";
  }
  page += "\n" + plain(verb.summary) + "\n";
  add_words(verb, page);
  if (verb.footer != from.footer) page += ".PP\n.nf\n" + plain(verb.footer) + "\n.fi\n";
  for (const Grammar& below : verb.verbs) add_verb(below, verb, name, page);
}

}  // namespace

std::string manual_page(const Grammar& program, const std::string& name,
                        const std::string& version) {
  std::string title = name;
  std::transform(title.begin(), title.end(), title.begin(), ::toupper);
  std::string page = ".TH " + title + " 1 \"\" \"" + name + " " + version + "\"\n";
  const std::string prefix = name + ": ";
  const bool has_prefix = program.summary.starts_with(prefix);
  page += ".SH NAME\n" + plain(name) + " \\- " +
          plain(program.summary.substr(has_prefix ? prefix.size() : 0)) + "\n";
  page += ".SH SYNOPSIS\n" + bold(name) + " [" + italic("options") + "] " + italic("command") +
          " ...\n.SH OPTIONS\n";
  add_words(program, page);
  page +=
      ".TP\n" + bold("--help") + "\nPrint help; it also works after any command\n.SH COMMANDS\n";
  for (const Grammar& verb : program.verbs) add_verb(verb, program, name, page);
  return page + ".SH NOTES\n.nf\n" + plain(program.footer) + "\n.fi\n";
}

}  // namespace hyps
