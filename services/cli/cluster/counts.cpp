#include "services/cli/cluster/counts.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <map>
#include <tuple>

#include "common/base/text.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/types/groups.hpp"
#include "common/vision/types/image_result.hpp"
#include "services/cli/cluster/period.hpp"
#include "services/cli/output/count_printer.hpp"

namespace hyps::cli {
namespace {

constexpr std::int64_t kQuarterMs = 900'000;
constexpr std::int64_t kCountedDayMs = 86'400'000;

// Sums the quarters of an hour, and prints each local hour or day when it is complete.
class CountSums {
 public:
  CountSums(const EventFilter& filter, const Period& period, bool by_hour, CountPrinter& printer)
      : camera_(filter.camera),
        labels_(names_in(lower_case(filter.label))),
        period_(period),
        by_hour_(by_hour),
        printer_(printer) {}

  // REQUIRES: the days come in order.
  void add_day(std::int64_t day_ms, const std::vector<reply::Crossings>& rows) {
    const Slot first = slot_of(day_ms);
    while (!sums_.empty() && sums_.begin()->first < first) print_oldest();
    std::map<std::int64_t, Slot> slots;
    for (const reply::Crossings& row : rows) {
      CountPrinter::Cells cells{"", row.camera, row.line, row.label, row.direction};
      has_merged_rows_ = has_merged_rows_ || row.label == kOtherCrossings;
      if (!camera_.empty() && row.camera != camera_) continue;
      if (!labels_.empty() && !is_chosen_by(labels_, row.label)) continue;
      for (const auto& [quarter, count] : row.quarters) {
        const std::int64_t unix_ms = day_ms + quarter * kQuarterMs;
        if (unix_ms + kQuarterMs <= period_.since_unix_ms || unix_ms >= period_.until_unix_ms)
          continue;
        if (!slots.contains(unix_ms)) slots[unix_ms] = slot_of(unix_ms);
        cells[0] = slots[unix_ms].time;
        sums_[slots[unix_ms]][cells] += count;
      }
    }
  }

  void finish() {
    while (!sums_.empty()) print_oldest();
    if (!has_merged_rows_) return;
    fmt::print(stderr,
               "A day had too many combinations of camera, line, label and direction, so some "
               "crossings are counted as {}. Use --only on the cameras.\n",
               kOtherCrossings);
  }

 private:
  struct Slot {
    std::int64_t hour_unix_ms = 0;  // It tells apart the hour that repeats in autumn.
    std::string time;
    std::string utc_offset;
    bool operator<(const Slot& other) const {
      return std::tie(hour_unix_ms, time) < std::tie(other.hour_unix_ms, other.time);
    }
  };

  [[nodiscard]] Slot slot_of(std::int64_t unix_ms) const {
    const std::tm time = fmt::localtime(unix_ms / 1000);
    if (!by_hour_) return {0, fmt::format("{:%F}", time), ""};
    const long minutes = std::abs(time.tm_gmtoff) / 60;
    return {
        unix_ms - time.tm_min * std::int64_t{60'000}, fmt::format("{:%F %H}:00", time),
        fmt::format("{}{:02}:{:02}", time.tm_gmtoff < 0 ? '-' : '+', minutes / 60, minutes % 60)};
  }

  void print_oldest() {
    const auto oldest = sums_.extract(sums_.begin());
    for (const auto& [cells, count] : oldest.mapped())
      printer_.add(cells, oldest.key().utc_offset, count);
  }

  const std::string camera_;
  const std::set<std::string> labels_;
  const Period period_;
  const bool by_hour_;
  CountPrinter& printer_;
  std::map<Slot, std::map<CountPrinter::Cells, std::int64_t>> sums_;
  bool has_merged_rows_ = false;
};

// Reports an end that does not fall on a quarter of an hour.
Result<Period> counted_period(const EventFilter& filter) {
  const std::int64_t now_ms = runtime::now().unix_ms;
  if (filter.since.empty() && filter.until.empty()) {
    return parse_period(fmt::format("{:%F}", fmt::localtime((now_ms - 6 * kCountedDayMs) / 1000)),
                        "", now_ms);
  }
  HYPS_TRY(const Period period, parse_period(filter.since, filter.until, now_ms));
  const auto report = [now_ms](const char* verb, std::int64_t unix_ms, int quarters_later) {
    if (unix_ms >= now_ms || unix_ms % kQuarterMs == 0) return;
    fmt::print(stderr, "Counts are kept in quarters of an hour, so these {} at {:%F %R}.\n", verb,
               fmt::localtime((unix_ms / kQuarterMs + quarters_later) * kQuarterMs / 1000));
  };
  report("begin", period.since_unix_ms, 0);
  report("end", period.until_unix_ms, 1);
  return period;
}

Status fetch_counts(Client& client, const Period& period, CountSums& sums) {
  for (std::int64_t from = period.since_unix_ms;;) {
    HYPS_TRY(const Json page, client.public_query({{"what", "counts"},
                                                   {"since_unix_ms", from},
                                                   {"until_unix_ms", period.until_unix_ms}}));
    HYPS_TRY(const auto counts, reply::read<reply::Counts>(page));
    for (const reply::CountedDay& day : counts.days) {
      sums.add_day(day.unix_ms, day.counts);
      from = day.unix_ms + kCountedDayMs;
    }
    if (!counts.more) return {};
  }
}

}  // namespace

Result<int> get_counts(const Cli& cli, Client& client, const EventFilter& filter,
                       const std::string& by) {
  HYPS_TRY(const Period period, counted_period(filter));
  CountPrinter printer(cli.format);
  CountSums sums(filter, period, by == "hour", printer);
  HYPS_CHECK(fetch_counts(client, period, sums));
  sums.finish();
  if (printer.empty() && !(filter.camera.empty() && filter.label.empty())) {
    // This query refuses a misspelt name.
    HYPS_CHECK(client.public_query(
        {{"what", "events"}, {"name", filter.camera}, {"label", filter.label}, {"most", 1}}));
  }
  printer.finish();
  return kOk;
}

}  // namespace hyps::cli
