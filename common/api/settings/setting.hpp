// One row of a table of settings (../README.md). It refers to a member of the described object.
#pragma once

#include <functional>
#include <variant>

#include "common/api/replies/json.hpp"
#include "common/vision/tracking/rules.hpp"

namespace hyps {

struct Setting {
  enum Trait : unsigned {
    kDashboard = 1,  // The dashboard may change it.
    kSecret = 2,     // It is a URL that may hold a password.
    kPath = 4,       // It may name a file, as in FILE or NAME=FILE.
    kExisting = 8,   // It must name a file.
    kRequired = 16,  // The record has it even while it has its default.
  };
  using Place = std::variant<bool*, int*, double*, std::string*, Texts*, std::set<std::string>*,
                             tracking::Zones*, tracking::Lines*, tracking::Thresholds*,
                             tracking::ShapeTexts*>;
  using Parser = std::function<Status(const std::string&)>;

  Setting(std::string name, Place member, std::string summary, unsigned flags = 0);

  // These refine a row.
  Setting& as_option(const char* name) { return with(option, name); }
  Setting& stored_as(const char* name) { return with(stored, name); }
  Setting& between(double low, double high) { return with(range, std::pair(low, high)); }
  Setting& one_of(const Texts& words) { return with(choices, words); }
  Setting& cleared_by(const char* word) { return with(nothing, word); }
  Setting& needs(const char* other_key) { return with(prerequisite, other_key); }
  Setting& parsed_by(Parser function) { return with(parser, std::move(function)); }
  Setting& given_if(std::function<bool()> test) { return with(is_given, std::move(test)); }

  [[nodiscard]] bool is(Trait trait) const { return (traits & trait) != 0; }
  template <typename... Types>
  [[nodiscard]] bool holds() const {
    return (std::holds_alternative<Types*>(place) || ...);
  }
  // A collection's texts are NAME=VALUE, and setting NAME= removes that member.
  [[nodiscard]] bool is_collection() const {
    return holds<tracking::Zones, tracking::Lines, tracking::Thresholds, tracking::ShapeTexts>();
  }

  // Replaces a single value, or adds to a list or collection. Errors: invalid.
  [[nodiscard]] Status set(const std::string& text) const;
  [[nodiscard]] Status check_range() const;
  // Setting these in turn restores the value. A single value has one text.
  [[nodiscard]] Texts texts() const;
  [[nodiscard]] Json json() const;
  void read(const Json& json) const;  // It throws Json::exception.

  std::string key;  // In the set-up file.
  Place place;
  std::string help;
  unsigned traits;
  std::string option;  // Without a leading dash, it is a positional argument.
  std::string stored;  // Its key in the record.
  std::optional<std::pair<double, double>> range;
  Texts choices;
  std::string nothing;             // This word stands for the empty text.
  std::string prerequisite;        // It has no effect while that setting is off or empty.
  Parser parser;                   // It replaces that of the member's type.
  std::function<bool()> is_given;  // While this is false, the text is empty.

 private:
  Setting& with(auto& member, auto value) {
    member = std::move(value);
    return *this;
  }
};

using SettingTable = std::vector<Setting>;
// REQUIRES: the table has that key.
const Setting& row_of(const SettingTable& table, const std::string& key);

using SettingTexts = std::map<std::string, Texts>;  // By key.
SettingTexts texts_of(const SettingTable& table);
// The keys whose texts differ. A member of a collection has a key such as "zones.steps".
std::set<std::string> differences(const SettingTable& a, const SettingTable& b);

}  // namespace hyps
