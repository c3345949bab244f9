#include "common/api/settings/setting.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"

namespace hyps {

void to_json(Json& json, const Point& point) { json = {point.x, point.y}; }
void from_json(const Json& json, Point& point) { point = {json.at(0), json.at(1)}; }

namespace {

Status parse_into(bool& is_on, const std::string& text, const Setting& /*row*/) {
  const std::string word = lower_case(text);
  is_on = word == "on" || word == "true" || word == "yes";
  if (is_on || word == "off" || word == "false" || word == "no") return {};
  return invalid("'" + printable(text) + "' is neither on nor off");
}

template <typename Number>
Status parse_into(Number& number, const std::string& text, const Setting& /*row*/) {
  constexpr bool kIsWhole = std::is_integral_v<Number>;
  char* end = nullptr;
  const double value = std::strtod(text.c_str(), &end);
  if (text.empty() || *end != '\0' ||
      (kIsWhole && (value != std::round(value) || std::abs(value) > INT32_MAX)))
    return invalid(
        fmt::format("'{}' is not a {}number", printable(text), kIsWhole ? "whole " : ""));
  number = static_cast<Number>(value);
  return {};
}

Status parse_into(std::string& value, const std::string& text, const Setting& row) {
  value = row.choices.empty() ? text : lower_case(text);
  if (row.choices.empty() || std::ranges::count(row.choices, value) > 0) return {};
  return invalid(
      fmt::format("'{}' is not one of {}", printable(text), fmt::join(row.choices, ", ")));
}

Status parse_into(Texts& list, const std::string& text, const Setting& /*row*/) {
  list.push_back(text);
  return {};
}

Status parse_into(std::set<std::string>& labels, const std::string& text, const Setting& /*row*/) {
  labels.clear();
  return text.empty() ? Status() : tracking::set_only(labels, text);
}

template <typename Member>
Status parse_into(std::map<std::string, Member>& members, const std::string& text,
                  const Setting& row) {
  const std::string name = text.substr(0, text.find('='));
  const bool existed =
      members.erase(row.holds<tracking::Thresholds>() ? lower_case(name) : name) > 0;
  if (text == name + "=")
    return existed ? Status() : invalid("there is no '" + printable(name) + "' to remove");
  if constexpr (std::is_same_v<Member, double>) {
    return tracking::add_threshold(members, text);
  } else if constexpr (std::is_same_v<Member, std::string>) {
    if (text == name || printable(text) != text) return invalid("write NAME=VALUE");
    members[name] = text.substr(name.size() + 1);
    return {};
  } else if constexpr (std::is_same_v<Member, tracking::Line>) {
    return tracking::add_line(members, text);
  } else {
    return tracking::add_zone(members, text, row.option);
  }
}

Texts printed(bool is_on) { return {is_on ? "on" : "off"}; }
Texts printed(const Texts& list) { return list; }
Texts printed(const std::set<std::string>& set) { return {fmt::format("{}", fmt::join(set, ","))}; }
Texts printed(const auto& value) {
  if constexpr (requires { value[0].x; }) {
    std::string text;
    for (const auto& [x, y] : value) text += fmt::format("{}{},{}", text.empty() ? "" : " ", x, y);
    return {text};
  } else {
    return {fmt::format("{}", value)};
  }
}
template <typename Member>
Texts printed(const std::map<std::string, Member>& members) {
  Texts texts;
  for (const auto& [name, member] : members) texts.emplace_back(name + "=") += printed(member)[0];
  return texts;
}

}  // namespace

Setting::Setting(std::string name, Place member, std::string summary, unsigned flags)
    : key(std::move(name)),
      place(member),
      help(std::move(summary)),
      traits(flags),
      option("--" + key),
      stored(key) {
  std::ranges::replace(option, '_', '-');
}

Status Setting::set(const std::string& text) const {
  const std::string value = lower_case(text) == nothing ? "" : text;
  // An earlier release may have stored a value that would be refused today.
  if (!value.empty() && !holds<Texts>() && std::ranges::count(texts(), value) > 0) return {};
  if (parser) return parser(value);
  return std::visit([&](auto* member) { return parse_into(*member, value, *this); }, place);
}

Status Setting::check_range() const {
  if (!range || (json().get<double>() >= range->first && json().get<double>() <= range->second))
    return {};
  return invalid(fmt::format("{} must be from {} to {}", option, range->first, range->second));
}

Texts Setting::texts() const {
  if (is_given && !is_given()) return {""};
  return std::visit([](const auto* member) { return printed(*member); }, place);
}

Json Setting::json() const {
  return std::visit([](const auto* member) { return Json(*member); }, place);
}

void Setting::read(const Json& json) const {
  std::visit([&](auto* member) { json.get_to(*member); }, place);
}

const Setting& row_of(const SettingTable& table, const std::string& key) {
  return *std::ranges::find(table, key, &Setting::key);
}

SettingTexts texts_of(const SettingTable& table) {
  SettingTexts texts;
  for (const Setting& row : table) texts[row.key] = row.texts();
  return texts;
}

std::set<std::string> differences(const SettingTable& a, const SettingTable& b) {
  std::set<std::string> keys;
  for (const auto& [one, other] : {std::pair(&a, &b), std::pair(&b, &a)}) {
    for (const Setting& row : *one) {
      for (const std::string& text : row.texts()) {
        if (std::ranges::count(row_of(*other, row.key).texts(), text) > 0) continue;
        keys.insert(row.is_collection() ? row.key + "." + text.substr(0, text.find('=')) : row.key);
      }
    }
  }
  return keys;
}

}  // namespace hyps
