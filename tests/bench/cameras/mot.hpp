// MOTChallenge's files and measures: MOTA (Bernardin and Stiefelhagen 2008) and IDF1 (Ristani et
// al. 2016). Boxes match from an IoU of 0.5.
#pragma once

#include <string>
#include <vector>

#include "common/vision/tracking/tracker.hpp"

namespace hyps::bench::mot {

struct Object {
  TrackId id = 0;
  Box box;
  double score = 0;
};
using Frames = std::vector<std::vector<Object>>;

Frames read(const std::string& path);
Frames every(std::size_t step, std::size_t first, const Frames& frames);

enum class Boxes : std::uint8_t { detected, filtered };
// Returns the confirmed tracks that each frame shows.
Frames track(const Frames& detections, double fps, int confirm, Boxes boxes);
// The baseline matches each box with the latest box of a track, from an IoU of 0.3. It keeps a
// track for a second, and for at least two frames.
Frames track_by_overlap(const Frames& detections, double fps);

// In per cent.
double mota(const Frames& truth, const Frames& tracks);
double idf1(const Frames& truth, const Frames& tracks);

}  // namespace hyps::bench::mot
