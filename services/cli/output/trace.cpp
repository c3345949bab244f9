#include "services/cli/output/trace.hpp"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/api/replies/json.hpp"

namespace hyps::cli {

namespace {

constexpr int kProcess = 1;
constexpr int kHub = 1;  // its track

struct Stage {
  const char* name;
  double begin;
  double end;
};

// A partition in the hands of a worker. Times are milliseconds since acceptance.
struct Stay {
  std::string partition;
  double begin = 0;
  double end = 0;
  std::vector<Stage> stages = {};  // one after another
  std::string detail = {};         // what came of it, if it was not stored
};

// Whole ones: readers add up when a slice ends, and nested ones must end with their parent.
std::int64_t microseconds(double ms) { return std::llround(ms * 1000.0); }

Json slice(int track, const std::string& name, double begin, double end) {
  return {{"ph", "X"},
          {"pid", kProcess},
          {"tid", track},
          {"name", name},
          {"ts", microseconds(begin)},
          {"dur", microseconds(end) - microseconds(begin)}};
}

// Some readers end what takes no time before it begins.
void write_stage(Json& events, int track, const Stage& stage) {
  if (stage.end <= stage.begin) return;
  events.push_back(slice(track, stage.name, stage.begin, stage.end));
}

Json track_name(int track, const std::string& name) {
  return {{"ph", "M"},
          {"pid", kProcess},
          {"tid", track},
          {"name", "thread_name"},
          {"args", {{"name", name}}}};
}

// What the hub saw of it, in order; where two clocks disagree by a little, none overlaps.
Stay stored_stay(const reply::JobEvent& event, double begin) {
  const double here = static_cast<double>(event.ms);  // its outputs
  const double computed =
      std::clamp(std::optional<double>(event.computed_at_ms).value_or(here), begin, here);
  const double sent =
      std::clamp(std::optional<double>(event.sent_at_ms).value_or(begin), begin, computed);
  const double computing = std::max(sent, computed - event.compute_ms.value_or(0));
  const double loading = std::max(sent, computing - event.load_ms.value_or(0));
  return {event.partition,
          begin,
          here,
          {{"receiving", begin, sent},
           {"waiting", sent, loading},
           {"loading", loading, computing},
           {"computing", computing, computed},
           {"sending", computed, here}}};
}

class Tracks {
 public:
  explicit Tracks(const reply::JobDetails& job) {
    for (const reply::JobEvent& event : job.timeline) take(event);
    for (const auto& [place, begin] : open_) {
      // Of replicas whose outputs were not asked for, the vote is the last that is known.
      const auto vote = votes_.find(place.second);
      const bool is_replica = vote != votes_.end() && vote->second >= begin;
      stays_[place.first].push_back({place.second,
                                     begin,
                                     is_replica ? vote->second : std::max(begin, last_),
                                     {},
                                     is_replica ? "a replica: it voted" : "not done"});
    }
  }

  // Slices on one track may be nested, but not overlap otherwise: a worker that has several
  // partitions at a time gets further tracks.
  void write(Json& events) {
    int track = kHub;
    for (auto& [worker, stays] : stays_) {
      std::stable_sort(stays.begin(), stays.end(),
                       [](const Stay& a, const Stay& b) { return a.begin < b.begin; });
      std::vector<double> ends;  // by track
      for (const Stay& stay : stays) {
        const auto free =
            std::find_if(ends.begin(), ends.end(), [&](double end) { return end <= stay.begin; });
        const auto index = static_cast<int>(free - ends.begin());
        if (free == ends.end()) {
          ends.push_back(0);
          events.push_back(track_name(track + 1 + index, worker));
        }
        ends[static_cast<std::size_t>(index)] = stay.end;
        write(events, track + 1 + index, stay);
      }
      track += static_cast<int>(ends.size());
    }
  }
  [[nodiscard]] double last() const { return last_; }
  [[nodiscard]] double first_start() const { return first_start_.value_or(last_); }

 private:
  void take(const reply::JobEvent& event) {
    const protocol::EventKind what = event.event;
    const double ms = static_cast<double>(event.ms);
    last_ = std::max(last_, ms);
    const std::pair place(event.worker, event.partition);
    if (what == protocol::EventKind::started) {
      open_.insert_or_assign(place, ms);
      if (!first_start_) first_start_ = ms;
    }
    if (what == protocol::EventKind::vote) votes_[place.second] = ms;
    if (what != protocol::EventKind::stored && what != protocol::EventKind::recovered) return;
    const auto started = open_.find(place);
    if (started == open_.end()) return;  // its beginning made room in a long timeline
    const double begin = started->second;
    open_.erase(started);
    stays_[place.first].push_back(
        what == protocol::EventKind::stored
            ? stored_stay(event, begin)
            : Stay{place.second, begin, ms, {}, "taken back: " + event.detail});
  }

  static void write(Json& events, int track, const Stay& stay) {
    Json whole = slice(track, stay.partition, stay.begin, stay.end);
    if (!stay.detail.empty()) whole["args"] = {{"detail", stay.detail}};
    events.push_back(std::move(whole));
    for (const Stage& stage : stay.stages) write_stage(events, track, stage);
  }

  std::map<std::pair<std::string, std::string>, double> open_;  // worker, partition → given
  std::map<std::string, double> votes_;                         // partition → the latest
  std::map<std::string, std::vector<Stay>> stays_;              // by worker
  double last_ = 0;
  std::optional<double> first_start_;
};

// What is no stay of a partition: a mark on the hub's track.
Json mark(const reply::JobEvent& event) {
  std::string name = enum_name(event.event);
  if (!event.partition.empty()) name += " " + event.partition;
  Json out = {{"ph", "i"},   {"s", "t"},     {"pid", kProcess},
              {"tid", kHub}, {"name", name}, {"ts", microseconds(static_cast<double>(event.ms))}};
  if (!event.detail.empty()) out["args"] = {{"detail", event.detail}};
  return out;
}

}  // namespace

Json trace_of(const reply::JobDetails& job) {
  Tracks tracks(job);
  const std::string id = job.job;
  Json events = Json::array();
  events.push_back({{"ph", "M"},
                    {"pid", kProcess},
                    {"name", "process_name"},
                    {"args", {{"name", job.model + ", job " + id}}}});
  events.push_back(track_name(kHub, "hub"));
  events.push_back(slice(kHub, "job " + id, 0, tracks.last()));
  write_stage(events, kHub, {"waiting", 0, tracks.first_start()});
  for (const reply::JobEvent& event : job.timeline) {
    const protocol::EventKind what = event.event;
    if (what != protocol::EventKind::started && what != protocol::EventKind::stored)
      events.push_back(mark(event));
  }
  tracks.write(events);
  return {{"traceEvents", std::move(events)}, {"displayTimeUnit", "ms"}};
}

}  // namespace hyps::cli
