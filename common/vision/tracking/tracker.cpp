#include "common/vision/tracking/tracker.hpp"

#include <algorithm>

#include "common/vision/tracking/assignment.hpp"

namespace hyps::tracking {
namespace {

// Matching. Costs are negative log-likelihoods.
constexpr double kMaxCost = 5;
constexpr double kOtherLabelCost = 2;
constexpr double kWeakCost = 2;
constexpr double kUnconfirmedWeight = 0.5;  // It should not take a confirmed track's detection.
constexpr double kMaxPredictionS = 3;
constexpr double kDuplicateIou = 0.7;

// Confirmation.
constexpr double kSparseGapS = 1.1;  // One frame per second, with jitter.
constexpr double kConfidentScore = 0.6;
constexpr std::size_t kMaxLabels = 8;
constexpr double kMaxMovingVotes = 10;

// The end of a track.
constexpr double kSamePlaceIou = 0.3;
constexpr double kStationaryS = 3;
constexpr int kMinMisses = 2;
constexpr double kUnconfirmedPatienceS = 0.5;
constexpr double kMovingPatienceS = 2;
constexpr double kMaxPatienceS = 60;

// A parked car is often hidden or overlooked, and does not vanish without moving.
double patience_of(const Track& track) {
  if (!track.is_confirmed) return kUnconfirmedPatienceS;
  if (!track.is_stationary()) return kMovingPatienceS;
  return std::min(2 * (track.seen_s - track.arrived_s), kMaxPatienceS);
}

MotionModel prediction_of(const Track& track, double time_s) {
  const double elapsed_s = std::max(time_s - track.seen_s, 0.0);
  const double may_have_left_s = track.misses == 0 ? kMaxPredictionS : kSparseGapS;
  if (!track.is_stationary() || elapsed_s <= may_have_left_s) {
    return track.motion.predicted(std::min(elapsed_s, kMaxPredictionS));
  }
  // It is expected where it was. Growing uncertainty would let it capture a passer-by.
  MotionModel resting = track.motion;
  resting.stop();
  return resting.predicted(0);
}

double penalty_of(const Track& track, const Observation& detection, double time_s) {
  const bool has_other_label = detection.label != track.label;
  if (has_other_label && (detection.is_weak || detection.is_class)) return HUGE_VAL;
  // A person in front of a chair is not that chair.
  if (has_other_label && track.is_stationary() &&
      iou(track.latest.box, detection.box) <= kDuplicateIou) {
    return HUGE_VAL;
  }
  if (detection.is_weak && time_s - track.strong_s > kMaxPatienceS) return HUGE_VAL;
  return (has_other_label ? kOtherLabelCost : 0) + (detection.is_weak ? kWeakCost : 0);
}

// For each detection, the better one that shows the same object under another label, or itself.
std::vector<std::size_t> originals_of(std::span<const Observation> detections) {
  std::vector<std::size_t> originals;
  for (const Observation& detection : detections) {
    std::size_t i = 0;
    while (i < originals.size() &&
           (originals[i] != i || iou(detections[i].box, detection.box) <= kDuplicateIou ||
            detections[i].label == detection.label ||
            (detections[i].is_weak && !detection.is_weak))) {
      ++i;
    }
    originals.push_back(i);
  }
  return originals;
}

void move(Track& track, const Observation& detection, double time_s) {
  track.motion = prediction_of(track, time_s);
  track.motion.correct(MotionModel::Measurement(detection.box));
  if (detection.is_class || iou(track.place, detection.box) < kSamePlaceIou) {
    track.place = detection.box;
    track.arrived_s = time_s;
    // A moving track can pass to another object, which must be able to outvote the label.
    const double scale =
        kMaxMovingVotes / std::max(track.votes[track.label].score, kMaxMovingVotes);
    for (auto& [label, votes] : track.votes) votes.score *= scale;
  }
  track.latest = detection;
  track.seen_s = std::max(track.seen_s, time_s);
  if (!detection.is_weak) track.strong_s = time_s;
  track.misses = 0;
}

void stay(Track& track, double time_s) {
  if (track.misses > 0) return;
  track.seen_s = std::max(track.seen_s, time_s);
  if (track.is_stationary()) track.motion.stop();
}

}  // namespace

Track::Track(TrackId number, const Observation& first, double time_s)
    : id(number),
      label(first.label),
      latest(first),
      motion(MotionModel::Measurement(first.box)),
      place(first.box),
      arrived_s(time_s),
      seen_s(time_s),
      strong_s(time_s) {}

bool Track::is_stationary() const { return !latest.is_class && seen_s - arrived_s >= kStationaryS; }

Box Track::expected_box(double time_s) const { return prediction_of(*this, time_s).box(); }

std::vector<TrackId> Tracker::update(std::span<const Observation> detections, double time_s,
                                     double skipped_s, const std::set<TrackId>& held) {
  begin_frame(time_s, skipped_s);
  const std::vector<std::size_t> originals = originals_of(detections);
  std::vector<MotionModel::Measurement> boxes;
  for (const Observation& detection : detections) boxes.emplace_back(detection.box);
  std::vector<double> costs;
  costs.reserve(tracks_.size() * detections.size());
  for (const Track& track : tracks_) {
    if (held.contains(track.id)) {
      costs.resize(costs.size() + detections.size());
      continue;
    }
    const MotionModel prediction = prediction_of(track, time_s);
    const double weight = track.is_confirmed ? 1 : kUnconfirmedWeight;
    for (std::size_t i = 0; i < detections.size(); ++i) {
      const double cost = originals[i] == i ? prediction.cost(boxes[i]) - kMaxCost : 0;
      costs.push_back(cost < 0 ? weight * (cost + penalty_of(track, detections[i], time_s)) : 0);
    }
  }
  auto matches = assign(costs, detections.size());

  std::vector<bool> is_seen(tracks_.size());
  std::vector<TrackId> ids(detections.size());
  for (std::size_t i = 0; i < detections.size(); ++i) {
    const Observation& detection = detections[i];
    std::optional<std::size_t>& match = matches[originals[i]];
    if (originals[i] == i && match) {
      move(tracks_[*match], detection, time_s);
      is_seen[*match] = true;
    } else if (originals[i] == i && !detection.is_weak && tracks_.size() < kMaxTracks) {
      match = tracks_.size();
      tracks_.emplace_back(next_id_++, detection, time_s);
    }
    if (!match) continue;
    ids[i] = tracks_[*match].id;
    if (!detection.is_weak) vote(tracks_[*match], detection);
  }
  for (std::size_t i = 0; i < is_seen.size(); ++i) {
    if (held.contains(tracks_[i].id)) {
      stay(tracks_[i], time_s);
    } else if (!is_seen[i] && tracks_[i].misses++ == 0) {
      tracks_[i].missed_s = time_s;
    }
  }
  expire(time_s);
  return ids;
}

void Tracker::begin_frame(double time_s, double skipped_s) {
  if (!frame_s_) {  // The times of restored tracks are relative to the first frame.
    for (Track& track : tracks_) {
      for (double* time : {&track.arrived_s, &track.seen_s, &track.strong_s}) *time += time_s;
    }
  }
  gap_s_ = time_s - std::max(frame_s_.value_or(time_s), skipped_s);
  frame_s_ = time_s;
  if (gap_s_ <= kSparseGapS) return;
  // These objects may have come and gone before another frame could be computed.
  for (Track& track : tracks_) {
    if (track.misses == 0 && !track.latest.is_weak && track.latest.score >= kConfidentScore) {
      track.is_confirmed = true;
    }
  }
}

void Tracker::vote(Track& track, const Observation& detection) const {
  if (track.votes.size() >= kMaxLabels && !track.votes.contains(detection.label)) {
    track.votes.erase(std::ranges::min_element(track.votes, {}, [&](const auto& entry) {
      return entry.first == track.label ? HUGE_VAL : entry.second.score;
    }));
  }
  Track::Votes& votes = track.votes[detection.label];
  votes.frames = std::min(votes.frames + 1, confirm_);
  votes.score += detection.score;
  // An announced label changes only for a clear winner.
  const double to_beat = track.votes[track.label].score * (track.is_confirmed ? 2 : 1);
  if (votes.score > to_beat && (!track.is_confirmed || votes.frames == confirm_)) {
    track.label = detection.label;
  }
  const bool is_enough =
      votes.frames == confirm_ || (gap_s_ > kSparseGapS && detection.score >= kConfidentScore);
  if (is_enough && track.label == detection.label) track.is_confirmed = true;
}

void Tracker::hold(double time_s) {
  if (!frame_s_) return;
  for (Track& track : tracks_) stay(track, time_s);
  expire(time_s);
}

void Tracker::expire(double time_s) {
  std::erase_if(tracks_, [time_s](const Track& track) {
    return track.misses >= kMinMisses && time_s - track.missed_s >= patience_of(track);
  });
}

void Tracker::restore(TrackId id, const Observation& latest, bool is_stationary) {
  if (tracks_.size() == kMaxTracks || (!tracks_.empty() && id <= tracks_.back().id)) return;
  constexpr double kRestoredVotes = 1000;
  Track& track = tracks_.emplace_back(id, latest, -kMaxPredictionS - 1);
  track.is_confirmed = true;
  track.votes[latest.label] = {confirm_, kRestoredVotes};
  if (is_stationary) track.arrived_s -= kMaxPatienceS;
}

bool Tracker::needs_frames() const {
  return std::ranges::any_of(tracks_, [](const Track& track) {
    if (track.misses >= kMinMisses) return false;
    if (!track.is_confirmed) return !track.latest.is_weak || track.misses > 0;
    return track.misses > 0 && !track.is_stationary();
  });
}

}  // namespace hyps::tracking
