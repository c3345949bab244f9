#include "tests/bench/cameras/mot.hpp"

#include <algorithm>
#include <fstream>
#include <sstream>
#include <utility>

#include "common/vision/tracking/assignment.hpp"

namespace hyps::bench::mot {
namespace {

constexpr double kMatchingIou = 0.5;

// Returns the row of each column.
template <typename Gain>
auto pair_up(const std::vector<Object>& rows, const std::vector<Object>& columns, Gain gain) {
  std::vector<double> costs;
  for (const Object& row : rows) {
    for (const Object& column : columns) costs.push_back(-gain(row, column));
  }
  return tracking::assign(costs, columns.size());
}

double count_of(const Frames& frames) {
  std::size_t count = 0;
  for (const auto& frame : frames) count += frame.size();
  return static_cast<double>(count);
}

}  // namespace

Frames read(const std::string& path) {
  Frames frames;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    std::ranges::replace(line, ',', ' ');
    std::size_t frame = 0;
    int id = 0;
    Object object;
    auto& [x1, y1, x2, y2] = object.box;
    std::istringstream(line) >> frame >> id >> x1 >> y1 >> x2 >> y2 >> object.score;
    x2 += x1;
    y2 += y1;
    object.id = static_cast<TrackId>(std::max(id, 0));
    frames.resize(std::max(frames.size(), frame));
    frames.at(frame - 1).push_back(object);
  }
  return frames;
}

Frames every(std::size_t step, std::size_t first, const Frames& frames) {
  Frames taken;
  for (std::size_t i = first; i < frames.size(); i += step) taken.push_back(frames[i]);
  return taken;
}

Frames track(const Frames& detections, double fps, int confirm, Boxes boxes) {
  tracking::Tracker tracker(confirm);
  Frames tracks;
  for (std::vector<Object> frame : detections) {
    std::vector<tracking::Observation> people;
    people.reserve(frame.size());
    for (const Object& one : frame) people.push_back({one.box, "person", one.score});
    tracker.update(people, static_cast<double>(tracks.size()) / fps);
    frame.clear();
    for (const tracking::Track& one : tracker.tracks()) {
      if (!one.is_confirmed || one.misses > 0) continue;
      frame.push_back({one.id, boxes == Boxes::filtered ? one.motion.box() : one.latest.box});
    }
    tracks.push_back(std::move(frame));
  }
  return tracks;
}

Frames track_by_overlap(const Frames& detections, double fps) {
  constexpr double kMinIou = 0.3;
  Frames tracks;
  std::vector<Object> latest;  // Each score is the number of frames since the box.
  TrackId last_id = 0;
  for (std::vector<Object> frame : detections) {
    std::erase_if(latest, [&](Object& one) { return ++one.score > std::max(fps, 2.0); });
    const auto matches = pair_up(latest, frame, [](const Object& a, const Object& b) {
      return iou(a.box, b.box) >= kMinIou ? iou(a.box, b.box) : 0;
    });
    for (std::size_t i = 0; i < frame.size(); ++i) {
      const auto match = matches[i];
      Object& own = match ? latest[*match] : latest.emplace_back(Object{++last_id, {}});
      own = {frame[i].id = own.id, frame[i].box};
    }
    tracks.push_back(std::move(frame));
  }
  return tracks;
}

double mota(const Frames& truth, const Frames& tracks) {
  std::map<TrackId, TrackId> latest_track;
  double errors = count_of(truth) + count_of(tracks);
  for (std::size_t i = 0; i < truth.size(); ++i) {
    // An object keeps its track for as long as they overlap.
    const auto matches = pair_up(truth[i], tracks.at(i), [&](const Object& a, const Object& b) {
      const double overlap = iou(a.box, b.box);
      return overlap < kMatchingIou ? 0 : overlap + (latest_track[a.id] == b.id ? 1000 : 10);
    });
    for (std::size_t column = 0; column < matches.size(); ++column) {
      const auto row = matches[column];
      if (!row) continue;
      const TrackId now = tracks[i][column].id;
      const TrackId before = std::exchange(latest_track[truth[i][*row].id], now);
      errors -= before == 0 || before == now ? 2 : 1;
    }
  }
  return 100 * (1 - errors / count_of(truth));
}

double idf1(const Frames& truth, const Frames& tracks) {
  const auto id_limit = [](const Frames& frames) {
    TrackId highest = 0;
    for (const auto& frame : frames) {
      for (const Object& one : frame) highest = std::max(highest, one.id);
    }
    return highest + 1;
  };
  const std::size_t columns = id_limit(tracks);
  std::vector<double> costs(id_limit(truth) * columns);
  for (std::size_t i = 0; i < truth.size(); ++i) {
    for (const Object& a : truth[i]) {
      for (const Object& b : tracks.at(i)) {
        if (iou(a.box, b.box) >= kMatchingIou) --costs[a.id * columns + b.id];
      }
    }
  }
  const auto matches = tracking::assign(costs, columns);
  double right = 0;
  for (std::size_t column = 0; column < columns; ++column) {
    if (const auto row = matches[column]) right -= costs[*row * columns + column];
  }
  return 200 * right / (count_of(truth) + count_of(tracks));
}

}  // namespace hyps::bench::mot
