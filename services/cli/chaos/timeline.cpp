#include "services/cli/chaos/timeline.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace hyps::cli {

namespace {

constexpr std::size_t kMaxLines = 1000;

}  // namespace

void ChaosTimeline::note(double ms, std::string text) { add({ms, std::move(text)}); }

void ChaosTimeline::add(Line line) {
  if (lines_.size() >= kMaxLines) {
    ++left_out_;
  } else {
    lines_.push_back(std::move(line));
  }
}

void ChaosTimeline::take_event(double ms, const reply::JobEvent& event) {
  const protocol::EventKind what = event.event;
  if (what == protocol::EventKind::recovered) return take_recovered(ms, event);
  if (what == protocol::EventKind::stored) return take_stored(ms, event);
  if (what == protocol::EventKind::resumed) {
    ++resumed_;
    add({ms, fmt::format("resumed    job {}: {}", event.job, event.detail), true});
  }
  const std::string& detail = event.detail;
  if (what == protocol::EventKind::vote && !event.differ.empty() &&
      outvoted_at_.insert(event.partition).second) {
    note(ms, fmt::format("vote       {} of job {}: {}", event.partition, event.job, detail));
  }
  if (what == protocol::EventKind::failed) {
    note(ms, fmt::format("failed     job {}: {}", event.job, event.detail));
  }
}

void ChaosTimeline::take_recovered(double ms, const reply::JobEvent& event) {
  ++recovered_;
  taken_back_.emplace(Place(event.job, event.partition), ms);
  add({ms,
       fmt::format("recovered  {} of job {} from {}: {}", event.partition, event.job,
                   event.worker.empty() ? "its replicas" : event.worker, event.detail),
       true});
}

void ChaosTimeline::take_stored(double ms, const reply::JobEvent& event) {
  const auto place = taken_back_.find(Place(event.job, event.partition));
  if (place == taken_back_.end()) return;
  const double took_ms = ms - place->second;
  taken_back_.erase(place);
  longest_recovery_ms_ = std::max(longest_recovery_ms_, took_ms);
  add({ms,
       fmt::format("stored     {} of job {}, computed by {}, {:.1f} ms after it was taken back",
                   event.partition, event.job, event.worker, took_ms),
       true});
}

// The first word about a node tells nothing but how it was.
void ChaosTimeline::take_status(double ms, const std::string& node, bool online) {
  const auto [known, first] = online_.emplace(node, online);
  if (first || known->second == online) return;
  known->second = online;
  note(ms, node + (online ? " is online" : " is offline"));
}

void ChaosTimeline::take_leader(double ms, const std::string& node) {
  if (!leader_.empty() && node != leader_) note(ms, node + " was elected as the new leader");
  leader_ = node;
}

}  // namespace hyps::cli
