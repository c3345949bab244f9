#include "services/cli/cluster/period.hpp"

#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <ctime>
#include <map>
#include <optional>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"

namespace hyps::cli {
namespace {

// "1h30m", "1.5h" or "2 days".
std::optional<double> length_in_seconds(const std::string& text) {
  static const std::map<std::string, double> kSeconds{
      {"s", 1},      {"sec", 1},      {"second", 1},  {"m", 60},
      {"min", 60},   {"minute", 60},  {"h", 3600},    {"hour", 3600},
      {"d", 86'400}, {"day", 86'400}, {"w", 604'800}, {"week", 604'800}};
  double seconds = 0;
  for (std::size_t at = 0; at < text.size();) {
    char* end = nullptr;
    const double count = std::strtod(&text[at], &end);
    const std::size_t begin =
        text.find_first_not_of(' ', static_cast<std::size_t>(end - text.data()));
    if (end == &text[at] || !(count >= 0) || begin == std::string::npos) return std::nullopt;
    at = std::min(text.find_first_of("0123456789. ", begin), text.size());
    std::string unit = text.substr(begin, at - begin);
    if (unit.size() > 2 && unit.ends_with('s')) unit.pop_back();
    if (!kSeconds.contains(unit)) return std::nullopt;
    seconds += count * kSeconds.at(unit);
  }
  return seconds > 0 ? std::optional(seconds) : std::nullopt;
}

std::optional<std::time_t> local_time(const std::string& text, std::time_t now, bool is_end) {
  std::tm today{};
  ::localtime_r(&now, &today);
  today.tm_hour = today.tm_min = today.tm_sec = 0;
  const auto in_seconds = [](std::tm time, int days_later) {
    time.tm_mday += days_later;
    time.tm_isdst = -1;
    return std::mktime(&time);
  };
  if (text == "today") return in_seconds(today, is_end ? 1 : 0);
  if (text == "yesterday") return in_seconds(today, is_end ? 0 : -1);
  for (const std::string_view format : {"%Y-%m-%d", "%Y-%m-%d %H:%M", "%Y-%m-%d %H:%M:%S",
                                        "%Y-%m-%dt%H:%M", "%Y-%m-%dt%H:%M:%S", "%H:%M"}) {
    std::tm time = today;
    const char* end = ::strptime(text.c_str(), format.data(), &time);
    if (end == nullptr || *end != '\0') continue;
    std::tm date = time;
    ::timegm(&date);
    if (date.tm_mday != time.tm_mday) return std::nullopt;  // Such as the 30th of February.
    return in_seconds(time, is_end && format.ends_with('d') ? 1 : 0);
  }
  return std::nullopt;
}

Result<std::int64_t> parse_time(const char* option, const std::string& typed,
                                std::int64_t now_unix_ms, bool is_end) {
  const std::string text = lower_case(typed);
  if (text == "now") return now_unix_ms;
  if (const auto time = local_time(text, now_unix_ms / 1000, is_end)) {
    return std::max<std::int64_t>(*time, 0) * 1000;
  }
  if (const auto seconds = length_in_seconds(text)) {
    return std::llround(std::max(static_cast<double>(now_unix_ms) - *seconds * 1000, 0.0));
  }
  return invalid(std::string(option) + " " + printable(typed) +
                 ": write a period such as 30s, 1h30m or 1w, today, yesterday, a time such as "
                 "08:00, or a date such as 2026-12-29");
}

}  // namespace

Result<Period> parse_period(const std::string& since, const std::string& until,
                            std::int64_t now_unix_ms) {
  Period period;
  if (!since.empty()) {
    HYPS_TRY(period.since_unix_ms, parse_time("--since", since, now_unix_ms, false));
  }
  if (!until.empty()) {
    HYPS_TRY(period.until_unix_ms, parse_time("--until", until, now_unix_ms, true));
  }
  if (period.since_unix_ms < period.until_unix_ms) return period;
  return invalid("--until must be later than --since");
}

}  // namespace hyps::cli
