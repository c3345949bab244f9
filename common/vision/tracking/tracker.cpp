#include "common/vision/tracking/tracker.hpp"

#include <utility>

#include "common/vision/tracking/assignment.hpp"

namespace hyps::tracking {
namespace {

// Matching. Costs are negative log-likelihoods.
constexpr double kMaxCost = 5;
constexpr double kOtherLabelCost = 1;
constexpr double kOtherGroupCost = 2;
constexpr double kWeakCost = 2;
constexpr double kMissCost = 0.5;
constexpr double kUnconfirmedWeight = 0.5;  // It should not take a confirmed track's detection.
constexpr double kHiddenWeight = 0.25;      // Nor should a track whose object may have left.
constexpr double kMaxPredictionS = 3;
constexpr double kDuplicateIou = 0.7;
constexpr double kReturnIou = 0.5;  // For a stationary object that was missed.

// Confirmation.
constexpr double kSparseGapS = 1.1;  // One frame per second, with jitter.
constexpr double kConfidentScore = 0.6;
constexpr double kFarShare = 0.3;  // Moving this share of the image's height counts as travel.
constexpr int kMaxDoubts = 25;
constexpr std::size_t kMaxLabels = 8;
constexpr double kMaxMovingVotes = 10;

// The end of a track.
constexpr double kSamePlaceIou = 0.3;
constexpr double kStationaryS = 3;
constexpr int kMinMisses = 2;
constexpr double kUnconfirmedPatienceS = 0.5;
constexpr double kMovingPatienceS = 2;
constexpr double kMaxPatienceS = 60;
constexpr double kMinVisibleShare = 0.2;

// It is probably a part of the scene, and is remembered so that it gets no fresh start.
bool is_doubted(const Track& track) {
  return !track.is_confirmed && !track.has_travelled && track.certain_hits < -1;
}

// A parked car is often hidden or overlooked, and does not vanish without moving.
double patience_of(const Track& track) {
  if (is_doubted(track)) return kMaxPatienceS;
  if (!track.is_confirmed) return track.has_travelled ? kMovingPatienceS : kUnconfirmedPatienceS;
  if (!track.is_stationary()) return kMovingPatienceS;
  return std::min(2 * (track.seen_s - track.arrived_s), kMaxPatienceS);
}

// Such a track is expected where it was. Growing uncertainty would let it capture a passer-by.
bool is_hidden(const Track& track, double time_s) {
  return (track.is_stationary() || is_doubted(track)) &&
         time_s - track.seen_s > (track.misses == 0 ? kMaxPredictionS : kSparseGapS);
}

MotionModel prediction_of(const Track& track, double time_s) {
  if (!is_hidden(track, time_s)) {
    return track.motion.predicted(std::clamp(time_s - track.seen_s, 0.0, kMaxPredictionS));
  }
  MotionModel resting = track.motion;
  resting.stop();
  return resting.predicted(0);
}

// Detectors confuse cars, trucks and buses, and it rarely matters which is right.
bool are_alike(const std::string& a, Group of_a, const std::string& b, Group of_b) {
  return (of_a == Group::vehicle && of_b == Group::vehicle) || a == b;
}

bool is_alive(Group group) { return group == Group::person || group == Group::animal; }

// Whether the box is the visible part of the object in `whole`, or a window's part of it. A person
// or an animal in front of something else is not. Nor is one that follows another. A model with
// numbers or its own names for labels has no groups, so any other label of it may be a person.
bool is_part_of(const Observation& part, const Box& whole, const std::string& label, Group group) {
  constexpr double kMinInside = 0.8;
  constexpr double kMinSpan = 0.6;
  constexpr double kSameEdge = 0.1;
  const Box& box = part.box;
  if (part.is_class || intersection(box, whole).area() <= kMinInside * box.area()) return false;
  const bool is_unknown = part.group == Group::none && group == Group::none && part.label != label;
  if (!is_alive(part.group) && !is_alive(group) && !is_unknown) {
    return box.width() > kMinSpan * whole.width() || box.height() > kMinSpan * whole.height();
  }
  const auto shifts = {box.x1 - whole.x1, box.y1 - whole.y1, box.x2 - whole.x2, box.y2 - whole.y2};
  return part.group == group && std::ranges::count_if(shifts, [&](double shift) {
                                  return std::abs(shift) < kSameEdge * whole.size();
                                }) >= 3;
}

// The one of these detections that contains the part.
std::optional<std::size_t> whole_of(const Observation& part,
                                    std::span<const Observation> detections,
                                    const std::vector<std::size_t>& candidates) {
  for (const std::size_t i : candidates) {
    const Observation& whole = detections[i];
    if (whole.box.area() > part.box.area() && is_part_of(part, whole.box, whole.label, whole.group))
      return i;
  }
  return std::nullopt;
}

double penalty_of(const Track& track, const Observation& detection, double time_s) {
  const Group group = track.winner().group;
  const bool is_other = !are_alike(detection.label, detection.group, track.label, group);
  if (is_other && (detection.is_weak || detection.is_class)) return HUGE_VAL;
  if (detection.is_weak && time_s - track.strong_s > kMaxPatienceS) return HUGE_VAL;
  const double overlap = iou(track.latest.box, detection.box);
  // A person in front of a chair is not that chair.
  if (is_other && track.is_stationary() && overlap <= kDuplicateIou) return HUGE_VAL;
  if (track.misses > 0 && is_hidden(track, time_s) && overlap < kReturnIou) return HUGE_VAL;
  const bool are_known = group != Group::none && detection.group != Group::none;
  return (is_other ? (are_known ? kOtherGroupCost : kOtherLabelCost) : 0) +
         (detection.is_weak ? kWeakCost : 0) + kMissCost * std::min(track.misses, kMinMisses);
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

// From above, people resemble animals, so an animal that is faint or disputed needs more frames.
bool may_be_person(const Track& track, int confirm) {
  if (track.winner().group != Group::animal || confirm == 1 || track.latest.is_class) return false;
  const auto is_person = [](const auto& one) { return one.second.group == Group::person; };
  if (std::ranges::any_of(track.votes, is_person)) return track.age < std::int64_t{4} * confirm;
  return track.age < std::int64_t{2} * confirm &&
         track.winner().score < kConfidentScore * static_cast<double>(track.age);
}

// A faint box of a still object cancels a certain one. A first lapse just before the
// confirmation is forgiven.
void weigh(Track& track, const Observation& detection, double time_s, int confirm) {
  if (!detection.is_doubtful) {
    track.certain_hits = std::min(track.certain_hits + 1, confirm);
  } else if (time_s > track.arrived_s &&
             (std::exchange(track.has_lapsed, true) || track.certain_hits < confirm - 1)) {
    track.certain_hits = std::max(track.certain_hits - 1, -kMaxDoubts);
  }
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
      votes{{label, {0, 0, first.group, first.is_wanted}}},
      motion(MotionModel::Measurement(first.box)),
      origin(first.box.centre()),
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
  Matches matches = match(detections, originals, time_s, held);
  std::set<std::size_t> seen;
  const auto see = [&](std::size_t track, std::size_t i) {
    if (seen.insert(track).second) move(tracks_[track], detections[i], time_s);
  };
  std::vector<std::size_t> others;  // They belong to no confirmed track.
  for (std::size_t i = 0; i < detections.size(); ++i) {
    if (const auto track = matches[i]; track && tracks_[*track].is_confirmed) {
      see(*track, i);
    } else if (originals[i] == i && (track || !detections[i].is_weak)) {
      others.push_back(i);
    }
  }
  std::vector<bool> is_part(detections.size());
  for (const std::size_t i : others) {
    const Observation& detection = detections[i];
    const auto owner = owner_of(detection);
    if (owner && (seen.contains(*owner) || tracks_[*owner].is_stationary())) {
      matches[i] = owner;
      is_part[i] = true;
    } else if (!matches[i] && tracks_.size() < kMaxTracks &&
               !whole_of(detection, detections, others)) {
      matches[i] = tracks_.size();
      seen.insert(tracks_.size());
      tracks_.emplace_back(next_id_++, detection, time_s);
    }
    if (const auto track = matches[i]) see(*track, i);
  }
  // A part without a track says what its whole may be.
  for (const std::size_t i : others) {
    const auto whole = whole_of(detections[i], detections, others);
    if (!matches[i] && whole && matches[*whole]) vote(tracks_[*matches[*whole]], detections[i]);
  }
  std::vector<TrackId> ids(detections.size());
  for (std::size_t i = 0; i < detections.size(); ++i) {
    const auto match = matches[originals[i]];
    if (!match) continue;
    Track& track = tracks_[*match];
    ids[i] = track.id;
    if (detections[i].is_weak || is_part[originals[i]]) continue;
    if (originals[i] == i) {
      track.hits = std::min(track.hits + 1, confirm_);
      weigh(track, detections[i], time_s, confirm_);
    }
    vote(track, detections[i]);
  }
  for (std::size_t i = 0; i < tracks_.size(); ++i) {
    if (held.contains(tracks_[i].id)) {
      stay(tracks_[i], time_s);
    } else if (!seen.contains(i) && tracks_[i].misses++ == 0) {
      tracks_[i].missed_s = time_s;
    }
  }
  follow_camera();
  expire(time_s);
  return ids;
}

std::optional<std::size_t> Tracker::owner_of(const Observation& part) const {
  for (std::size_t i = 0; i < tracks_.size(); ++i) {
    const Track& track = tracks_[i];
    if (part.is_wanted && !track.winner().is_wanted) continue;
    const Observation& whole = track.latest;
    if (track.is_confirmed && is_part_of(part, whole.box, whole.label, whole.group)) return i;
  }
  return std::nullopt;
}

// If several things that stood still have all moved alike, it was the camera that moved.
void Tracker::follow_camera() {
  constexpr double kMinShift = 0.1;  // In sizes of the smallest.
  constexpr double kTolerance = 0.25;
  std::vector<Point> shifts;
  double smallest = HUGE_VAL;
  Point mean;
  for (Track& track : tracks_) {
    if (!track.rest || track.misses > 0 || is_alive(track.winner().group)) continue;
    const Point now = track.latest.box.centre();
    shifts.push_back({now.x - track.rest->centre().x, now.y - track.rest->centre().y});
    mean = {mean.x + shifts.back().x, mean.y + shifts.back().y};
    smallest = std::min(smallest, track.latest.box.size());
  }
  const auto count = static_cast<double>(std::max<std::size_t>(shifts.size(), 1));
  mean = {mean.x / count, mean.y / count};
  const double length = std::hypot(mean.x, mean.y);
  has_turned_ = shifts.size() > 1 && length > kMinShift * smallest &&
                std::ranges::all_of(shifts, [&](Point shift) {
                  return std::hypot(shift.x - mean.x, shift.y - mean.y) < kTolerance * length;
                });
  if (!has_turned_) return;
  for (Track& track : tracks_) {
    track.origin = {track.origin.x + mean.x, track.origin.y + mean.y};
    if (!track.rest || track.misses > 0) continue;
    track.rest = track.place = track.latest.box;
  }
}

void Tracker::begin_frame(double time_s, double skipped_s) {
  if (!frame_s_) {  // The times of restored tracks are relative to the first frame.
    for (Track& track : tracks_) {
      for (double* time : {&track.arrived_s, &track.seen_s, &track.strong_s}) *time += time_s;
    }
  }
  const double usual_s =
      std::exchange(gap_s_, time_s - std::max(frame_s_.value_or(time_s), skipped_s));
  if (gap_s_ > std::max(kMaxGapS, 3 * usual_s)) resumed_s_ = time_s;
  frame_s_ = time_s;
  if (gap_s_ <= kSparseGapS) return;
  // These objects may have come and gone before another frame could be computed.
  for (Track& track : tracks_) {
    if (track.misses == 0 && !is_doubted(track) && !track.latest.is_weak &&
        track.latest.score >= kConfidentScore) {
      track.is_confirmed = true;
    }
  }
}

Tracker::Matches Tracker::match(std::span<const Observation> detections,
                                const std::vector<std::size_t>& originals, double time_s,
                                const std::set<TrackId>& held) const {
  std::vector<MotionModel::Measurement> boxes;
  for (const Observation& detection : detections) boxes.emplace_back(detection.box);
  std::vector<double> costs(tracks_.size() * detections.size());
  for (std::size_t k = 0; k < tracks_.size(); ++k) {
    const Track& track = tracks_[k];
    const MotionModel prediction = prediction_of(track, time_s);
    const Box expected = prediction.box();
    if (held.contains(track.id) || intersection(expected, image_).area() == 0) continue;
    const bool is_lost = track.misses > 0 && is_hidden(track, time_s);
    const double weight = is_lost ? kHiddenWeight : track.is_confirmed ? 1 : kUnconfirmedWeight;
    for (std::size_t i = 0; i < detections.size(); ++i) {
      if (originals[i] != i) continue;
      const Box whole = completed(detections[i].box, expected, track);
      const bool is_whole = whole == detections[i].box;
      const double cost =
          prediction.cost(is_whole ? boxes[i] : MotionModel::Measurement(whole)) - kMaxCost;
      if (cost < 0)
        costs[k * detections.size() + i] =
            weight * (cost + penalty_of(track, detections[i], time_s));
    }
  }
  return assign(costs, detections.size());
}

// Adds what lies beyond the image's edges, and legs that something hides.
Box Tracker::completed(const Box& seen, const Box& expected, const Track& track) const {
  const double margin = 0.02 * seen.size();
  Box box = seen;
  if (seen.x1 < image_.x1 + margin) box.x1 = std::min(seen.x1, seen.x2 - expected.width());
  if (seen.y1 < image_.y1 + margin) box.y1 = std::min(seen.y1, seen.y2 - expected.height());
  if (seen.x2 > image_.x2 - margin) box.x2 = std::max(seen.x2, box.x1 + expected.width());
  const bool lacks_legs = track.age > 1 && seen.height() < 0.75 * expected.height() &&
                          seen.width() > 0.75 * expected.width() &&
                          std::abs(seen.y1 - expected.y1) < 0.1 * expected.height();
  if (seen.y2 > image_.y2 - margin || lacks_legs)
    box.y2 = std::max(seen.y2, box.y1 + expected.height());
  return box;
}

void Tracker::move(Track& track, const Observation& detection, double time_s) const {
  track.motion = prediction_of(track, time_s);
  Box box = completed(detection.box, track.motion.box(), track);
  // Something passes in front of a stationary object.
  if (const auto& rest = track.rest;
      rest && box == detection.box && box.area() < 0.9 * rest->area() &&
      is_part_of(detection, *rest, track.label, track.winner().group)) {
    box = *rest;
  }
  track.motion.correct(MotionModel::Measurement(box));
  if (detection.is_class || iou(track.place, box) < kSamePlaceIou) {
    track.place = box;
    track.arrived_s = time_s;
    track.certain_hits = std::max(track.certain_hits, 0);
    // A moving track can pass to another object, which must be able to outvote the label.
    const double scale = kMaxMovingVotes / std::max(track.winner().score, kMaxMovingVotes);
    for (auto& [label, votes] : track.votes) votes.score *= scale;
  }
  // One jump may only link two false boxes.
  const auto way_to = [&](Point p) {
    return std::hypot(p.x - track.origin.x, p.y - track.origin.y);
  };
  const double way = way_to(box.centre());
  if (track.age > 1 && way > std::min(box.size(), kFarShare * image_.height()) &&
      way - way_to(track.latest.box.centre()) > box.size() / 10) {
    track.has_travelled = true;
  }
  track.latest = detection;
  track.latest.box = box;
  track.seen_s = std::max(track.seen_s, time_s);
  if (!detection.is_weak) track.strong_s = time_s;
  track.misses = 0;
  ++track.age;
  track.rest = track.is_stationary() ? track.rest.value_or(box) : std::optional<Box>();
}

void Tracker::vote(Track& track, const Observation& detection) const {
  if (track.votes.size() >= kMaxLabels && !track.votes.contains(detection.label)) {
    track.votes.erase(std::ranges::min_element(track.votes, {}, [&](const auto& entry) {
      return entry.first == track.label ? HUGE_VAL : entry.second.score;
    }));
  }
  Track::Votes& cast = track.votes[detection.label];
  cast = {std::min(cast.frames + 1, confirm_), cast.score + detection.score, detection.group,
          detection.is_wanted};

  // What travels through the scene is no phone or suitcase if a frame has shown a wanted object.
  const auto is_ruled_out = [&](const Track::Votes& votes) {
    return track.has_travelled && !votes.is_wanted && votes.group == Group::none;
  };
  const auto frames_for = [&](const std::string& label, Group group) {
    int frames = 0;
    for (const auto& [other, votes] : track.votes) {
      if (are_alike(label, group, other, votes.group) || is_ruled_out(votes))
        frames += votes.frames;
    }
    return std::min(frames, track.hits);
  };
  for (const auto& [label, votes] : track.votes) {
    const Track::Votes& winner = track.winner();
    if (is_ruled_out(votes)) continue;
    if (track.is_confirmed && winner.group == Group::person && winner.is_wanted &&
        votes.group == Group::animal)
      continue;
    // An announced label changes only for a clear winner.
    const bool is_clear = votes.score > 2 * winner.score && votes.frames == confirm_ &&
                          (votes.is_wanted != winner.is_wanted ||
                           !are_alike(label, votes.group, track.label, winner.group));
    if ((is_ruled_out(winner) && votes.is_wanted) ||
        (track.is_confirmed ? is_clear : votes.score > winner.score)) {
      track.label = label;
    }
  }
  if (may_be_person(track, confirm_)) return;
  const bool is_sparse =
      gap_s_ > kSparseGapS && !is_doubted(track) && detection.score >= kConfidentScore;
  if (frames_for(track.label, track.winner().group) == confirm_
          ? track.certain_hits == confirm_ || track.has_travelled
          : is_sparse && track.label == detection.label) {
    track.is_confirmed = true;
  }
}

void Tracker::hold(double time_s) {
  if (!frame_s_) return;
  for (Track& track : tracks_) stay(track, time_s);
  expire(time_s);
}

void Tracker::end_all_but_parked() {
  std::erase_if(tracks_, [](const Track& track) {
    return track.winner().group != Group::vehicle || track.misses > 0 ||
           track.arrived_s == track.seen_s;
  });
  for (Track& track : tracks_) track.motion.stop();
}

void Tracker::expire(double time_s) {
  std::erase_if(tracks_, [&](const Track& track) {
    if (track.misses == 0) return false;
    const Box expected = track.expected_box(time_s);
    if (!is_hidden(track, time_s) &&
        intersection(expected, image_).area() < kMinVisibleShare * expected.area())
      return true;
    // What is missing after an outage has probably left during it.
    const double patience_s =
        std::min(patience_of(track), track.seen_s < resumed_s_ ? kMaxGapS : HUGE_VAL);
    return track.misses >= kMinMisses && time_s - track.missed_s >= patience_s;
  });
}

void Tracker::restore(TrackId id, const Observation& latest, bool is_stationary) {
  if (tracks_.size() == kMaxTracks || (!tracks_.empty() && id <= tracks_.back().id)) return;
  constexpr double kRestoredVotes = 1000;
  Track& track = tracks_.emplace_back(id, latest, -kMaxPredictionS - 1);
  track.is_confirmed = true;
  track.hits = confirm_;
  track.votes[latest.label] = {confirm_, kRestoredVotes, latest.group, latest.is_wanted};
  if (is_stationary) track.arrived_s -= kMaxPatienceS;
}

bool Tracker::needs_frames() const {
  return std::ranges::any_of(tracks_, [&](const Track& track) {
    if (track.misses >= kMinMisses) return false;
    // A box that stays doubtful must not keep the gate open.
    const bool is_promising = track.certain_hits > 0 && track.age < std::int64_t{3} * confirm_;
    if ((track.hits < confirm_ || is_promising) && !track.is_confirmed)
      return !track.latest.is_weak || track.misses > 0;
    if (track.is_stationary()) return track.misses > 0 && track.seen_s < resumed_s_;
    return track.misses > 0 || (track.has_travelled && track.winner().is_wanted);
  });
}

}  // namespace hyps::tracking
