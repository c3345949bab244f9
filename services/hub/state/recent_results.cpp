#include "services/hub/state/recent_results.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"
#include "services/hub/state/job.hpp"
#include "services/hub/state/table.hpp"

namespace hyps::hub {
namespace {

constexpr std::int64_t kMinutes = 60;
constexpr std::int64_t kSeconds = 120;

// A time before the machine's start is negative.
std::int64_t minute_of(Milliseconds time) {
  return std::chrono::floor<std::chrono::minutes>(time).count();
}

std::int64_t second_of(Milliseconds time) {
  return std::chrono::floor<std::chrono::seconds>(time).count();
}

bool counts(const JobSummary& job, Milliseconds at, Milliseconds now) {
  return job.state != JobState::superseded && minute_of(at) > minute_of(now) - kMinutes;
}

}  // namespace

void RecentResults::add(const JobSummary& job, Milliseconds at, Milliseconds now) {
  minutes_.erase(minutes_.begin(), minutes_.upper_bound(minute_of(now) - kMinutes));
  seconds_.erase(seconds_.begin(), seconds_.lower_bound(second_of(now) - kSeconds));
  if (job.ended <= restored_through_ || !counts(job, at, now)) return;
  latest_ = std::max(latest_, job.ended);
  Minute& minute = minutes_[minute_of(at)];
  if (job.state == JobState::failed) {
    ++minute.failed;
    return;
  }
  ++minute.done;
  ++seconds_[second_of(at)];
  minute.latency_ms += job.latency_ms;
  minute.longest_ms = std::max(minute.longest_ms, job.latency_ms);
}

std::vector<std::pair<std::int64_t, RecentResults::Minute>> RecentResults::last_hour(
    Milliseconds now) const {
  std::vector<std::pair<std::int64_t, Minute>> hour;
  for (auto at = minutes_.upper_bound(minute_of(now) - kMinutes); at != minutes_.end(); ++at) {
    hour.emplace_back(minute_of(now) - at->first, at->second);
  }
  return hour;
}

std::vector<int> RecentResults::last_seconds(Milliseconds now) const {
  std::vector<int> all;
  for (std::int64_t age = kSeconds; age > 0; --age) {
    const int* count = lookup(seconds_, second_of(now) - age);
    all.push_back(count == nullptr ? 0 : *count);
  }
  return all;
}

bool RecentResults::depends_on(const JobSummary& job, Milliseconds at, Milliseconds now) const {
  return job.is_durable && job.ended > recorded_through_ && counts(job, at, now);
}

// The record names each minute and second by the Unix time of its start.
std::string RecentResults::take_record(const Now& now) {
  const std::int64_t offset_ms = now.unix_ms - now.steady.count();
  std::map<std::int64_t, std::array<std::int64_t, 4>> minutes;
  for (const auto& [number, one] : minutes_) {
    minutes[offset_ms + (number * 60'000)] = {one.done, one.failed, one.latency_ms, one.longest_ms};
  }
  std::map<std::int64_t, int> seconds;
  for (const auto& [number, count] : seconds_) seconds[offset_ms + (number * 1000)] = count;
  recorded_through_ = latest_;
  return dump({{"through", latest_}, {"minutes", minutes}, {"seconds", seconds}});
}

Status RecentResults::restore(const std::string& record, const Now& now) try {
  if (record.empty()) return {};
  const nlohmann::json stored = parse_json(record);
  const auto minutes =
      stored.at("minutes").get<std::map<std::int64_t, std::array<std::int64_t, 4>>>();
  const auto seconds = stored.at("seconds").get<std::map<std::int64_t, int>>();
  latest_ = recorded_through_ = restored_through_ = stored.at("through").get<std::uint64_t>();
  // After a reboot, the periods begin elsewhere, so each goes to the one that holds its middle.
  // The clock may have been set back meanwhile.
  const auto middle_of = [&](std::int64_t start_unix_ms, std::int64_t length_ms) {
    const std::int64_t start = std::clamp<std::int64_t>(start_unix_ms, 0, now.unix_ms);
    return std::min(now.steady, now.steady + Milliseconds(start + (length_ms / 2) - now.unix_ms));
  };
  for (const auto& [start, figures] : minutes) {
    const auto [done, failed, latency_ms, longest_ms] = figures;
    Minute& minute = minutes_[minute_of(middle_of(start, 60'000))];
    minute = {.done = minute.done + done,
              .failed = minute.failed + failed,
              .latency_ms = minute.latency_ms + latency_ms,
              .longest_ms = std::max(minute.longest_ms, longest_ms)};
  }
  for (const auto& [start, count] : seconds) seconds_[second_of(middle_of(start, 1000))] += count;
  return {};
} catch (const nlohmann::json::exception& error) {
  return Error{.kind = ErrorKind::corrupt, .message = error.what()};
}

}  // namespace hyps::hub
