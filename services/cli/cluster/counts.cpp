#include "services/cli/cluster/counts.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <array>

#include "common/base/text.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/types/image_result.hpp"
#include "services/cli/cluster/period.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

constexpr std::array<const char*, 5> kCountColumns{"time", "camera", "line", "label", "direction"};
using CountSums = std::map<std::array<std::string, kCountColumns.size()>, std::int64_t>;

bool is_chosen(const nlohmann::json& row, const EventFilter& filter) {
  const auto names = names_in(lower_case(row.at("label").get<std::string>()));
  const auto is_named = [&](const std::string& label) { return names.contains(label); };
  return (filter.camera.empty() || row.at("camera") == filter.camera) &&
         (filter.label.empty() ||
          std::ranges::any_of(names_in(lower_case(filter.label)), is_named));
}

void add_day(const nlohmann::json& day, const EventFilter& filter, const Period& period,
             bool by_hour, CountSums& sums) {
  constexpr std::int64_t kQuarterMs = 900'000;
  for (const nlohmann::json& row : day.at("counts")) {
    if (!is_chosen(row, filter)) continue;
    for (const nlohmann::json& quarter : row.at("quarters")) {
      const std::int64_t unix_ms =
          day.at("unix_ms").get<std::int64_t>() + quarter.at(0).get<int>() * kQuarterMs;
      if (unix_ms + kQuarterMs <= period.since_unix_ms || unix_ms >= period.until_unix_ms) continue;
      const std::tm time = fmt::localtime(unix_ms / 1000);
      const auto text = [&](const char* key) { return row.at(key).get<std::string>(); };
      sums[{by_hour ? fmt::format("{:%F %H}:00", time) : fmt::format("{:%F}", time), text("camera"),
            text("line"), text("label"), text("direction")}] += quarter.at(1).get<std::int64_t>();
    }
  }
}

Result<CountSums> fetch_counts(Client& client, const EventFilter& filter, bool by_hour) {
  constexpr std::int64_t kDayMs = 86'400'000;
  const std::int64_t now_ms = runtime::now().unix_ms;
  HYPS_TRY(Period period, parse_period(filter.since, filter.until, now_ms));
  if (filter.since.empty() && filter.until.empty()) {
    const std::string first = fmt::format("{:%F}", fmt::localtime((now_ms - 6 * kDayMs) / 1000));
    HYPS_TRY(period, parse_period(first, "", now_ms));
  }
  CountSums sums;
  for (std::int64_t from = period.since_unix_ms;;) {
    const auto page = client.public_query(
        {{"what", "counts"}, {"since_unix_ms", from}, {"until_unix_ms", period.until_unix_ms}});
    if (!page && page.error().kind == ErrorKind::invalid) {
      return Error{ErrorKind::unsupported, "counts need hyps 0.5.0 on the hub; upgrade the hub"};
    }
    if (!page) return page.error();
    for (const nlohmann::json& day : page->at("days")) {
      add_day(day, filter, period, by_hour, sums);
      from = day.at("unix_ms").get<std::int64_t>() + kDayMs;
    }
    if (page->at("more") != true) return sums;
  }
}

// A spreadsheet would read a name such as "=A1" as a formula, and "1-2" as a date.
std::string csv_cell(const std::string& text) {
  const bool stays_text = !text.empty() && (static_cast<unsigned char>(text[0]) >= 0x80 ||
                                            std::isalpha(static_cast<unsigned char>(text[0])) != 0);
  std::string cell = stays_text ? "\"" : "\"'";
  for (const char c : text) cell += c == '"' ? "\"\"" : std::string(1, c);
  return cell + "\"";
}

}  // namespace

Result<int> get_counts(const Cli& cli, Client& client, const EventFilter& filter,
                       const std::string& by) try {
  HYPS_TRY(const CountSums sums, fetch_counts(client, filter, by == "hour"));
  if (sums.empty() && !(filter.camera.empty() && filter.label.empty())) {
    // This query refuses a misspelt name.
    HYPS_CHECK(client.public_query(
        {{"what", "events"}, {"name", filter.camera}, {"label", filter.label}, {"most", 1}}));
  }
  Table table({"TIME", "CAMERA", "LINE", "LABEL", "DIRECTION", "COUNT"});
  nlohmann::json rows = nlohmann::json::array();
  // Excel needs the byte order mark to read UTF-8.
  std::string csv = "\xef\xbb\xbftime,camera,line,label,direction,count\r\n";
  for (const auto& [key, count] : sums) {
    table.add({key[0], key[1], key[2], key[3], key[4], std::to_string(count)});
    rows.push_back({{"count", count}});
    for (std::size_t i = 0; i < key.size(); ++i) {
      rows.back()[kCountColumns.at(i)] = key.at(i);
      csv += (i == 0 ? key[0] : csv_cell(key.at(i))) + ",";
    }
    csv += fmt::format("{}\r\n", count);
  }
  fmt::print("{}", cli.json()            ? nlohmann::json{{"counts", rows}}.dump(2) + "\n"
                   : cli.format == "csv" ? csv
                                         : table.text());
  return kOk;
} catch (const nlohmann::json::exception&) {
  return Error{ErrorKind::corrupt, "the hub's counts are malformed; check its version"};
}

}  // namespace hyps::cli
