#include "services/hub/api/crossing_counts.hpp"

#include <cstdlib>

#include "common/api/replies/replies.hpp"
#include "common/vision/types/groups.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::uint64_t kMsPerDay = 86'400'000;
constexpr std::uint64_t kMsPerQuarter = 900'000;
constexpr std::uint64_t kEventsPerWrite = 500;
constexpr std::size_t kMaxCountedDays = 800;
constexpr std::size_t kMaxRowsPerDay = 500;
constexpr std::size_t kMaxCountsPageBytes = 256U << 10U;
constexpr const char* kSequenceKey = "sequence";

}  // namespace

CrossingCounts::Day CrossingCounts::parse(const std::string& text) {
  Day day;
  const auto rows = reply::read<std::vector<reply::Crossings>>(parse_json_or_discard(text));
  if (!rows) return day;  // A damaged day begins again.
  for (const auto& row : *rows)
    day[{row.camera, row.line, row.label, row.direction}].insert(row.quarters.begin(),
                                                                 row.quarters.end());
  return day;
}

std::string CrossingCounts::text_of(const Day& day) {
  std::vector<reply::Crossings> rows;
  for (const auto& [at, counts] : day)
    rows.push_back({at.camera, at.line, at.label, at.direction, {counts.begin(), counts.end()}});
  return dump(rows);
}

void CrossingCounts::restore(const std::map<std::string, std::string>& records) {
  for (const auto& [key, text] : records) {
    if (key == kSequenceKey) {
      stored_through_ = std::strtoull(text.c_str(), nullptr, 10);
    } else if (text.starts_with('[') && text.ends_with(']')) {
      closed_[std::strtoull(key.c_str(), nullptr, 10)] = text;
    }
  }
}

void CrossingCounts::add(std::uint64_t sequence, const Crossing& crossing, std::int64_t unix_ms) {
  if (sequence <= stored_through_ || unix_ms < 0) return;
  const auto time = static_cast<std::uint64_t>(unix_ms);
  OpenDay& day = open_[time / kMsPerDay];
  if (const auto stored = closed_.extract(time / kMsPerDay)) day.counts = parse(stored.mapped());
  day.changed_by = sequence;
  Crossing row = crossing;
  const auto exceeds = [&](std::size_t limit) {
    return day.counts.size() >= limit && !day.counts.contains(row);
  };
  if (exceeds(kMaxRowsPerDay)) row.label = kOtherCrossings;
  if (exceeds(2 * kMaxRowsPerDay)) row.camera = row.line = row.direction = kOtherCrossings;
  ++day.counts[row][static_cast<int>(time % kMsPerDay / kMsPerQuarter)];
}

bool CrossingCounts::rewrite(std::uint64_t sequence, const Rewrite& rewritten) {
  std::map<std::uint64_t, Day> changed;
  const auto visit = [&](std::uint64_t number, const Day& before) {
    Day after;
    for (const auto& [crossing, counts] : before) {
      const auto row = rewritten(crossing);
      if (!row) continue;
      for (const auto& [quarter, count] : counts) after[*row][quarter] += count;
    }
    if (after != before) changed[number] = std::move(after);
  };
  for (const auto& [number, text] : closed_) visit(number, parse(text));
  for (const auto& [number, day] : open_) visit(number, day.counts);
  for (auto& [number, counts] : changed) {
    closed_.erase(number);
    open_[number] = {std::move(counts), sequence};
  }
  return !changed.empty();
}

std::optional<store::Batch> CrossingCounts::begin_write(std::uint64_t sequence) {
  if (is_writing_ || open_.empty() || sequence < stored_through_ + kEventsPerWrite) return {};
  return begin_early_write(sequence);
}

store::Batch CrossingCounts::begin_early_write(std::uint64_t sequence) {
  is_writing_ = true;
  store::Batch batch;
  batch.puts.emplace_back(std::string(kCounts) + kSequenceKey, Blob::of(std::to_string(sequence)));
  for (const auto& [number, day] : open_) {
    batch.puts.emplace_back(kCounts + std::to_string(number), Blob::of(text_of(day.counts)));
  }
  for (; closed_.size() > kMaxCountedDays; closed_.erase(closed_.begin())) {
    batch.deletes.push_back(kCounts + std::to_string(closed_.begin()->first));
  }
  return batch;
}

void CrossingCounts::end_write(std::uint64_t sequence, bool has_succeeded) {
  is_writing_ = false;
  if (!has_succeeded) return;
  stored_through_ = sequence;
  std::erase_if(open_, [&](const auto& entry) {
    if (entry.second.changed_by > sequence) return false;
    closed_[entry.first] = text_of(entry.second.counts);
    return true;
  });
}

std::string CrossingCounts::page(std::uint64_t since_unix_ms, std::uint64_t until_unix_ms) const {
  std::map<std::uint64_t, std::string> changed;
  std::map<std::uint64_t, std::string_view> days(closed_.begin(), closed_.end());
  for (const auto& [number, day] : open_) days[number] = changed[number] = text_of(day.counts);
  JsonText reply;
  reply.open('{').key("days").open('[');
  std::size_t bytes = 0;
  auto day = days.lower_bound(since_unix_ms / kMsPerDay);
  const auto has_more = [&] { return day != days.end() && day->first * kMsPerDay < until_unix_ms; };
  for (; has_more() && bytes < kMaxCountsPageBytes; ++day) {
    reply.open('{').key("unix_ms").add(day->first * kMsPerDay);
    reply.key("counts").raw(day->second).close('}');
    bytes += day->second.size();
  }
  return reply.close(']').key("more").raw(has_more() ? "true" : "false").close('}').take();
}

}  // namespace hyps::hub
