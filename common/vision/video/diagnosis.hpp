// Conclusions from ffmpeg's log. Pure functions.
#pragma once

#include <optional>
#include <string>

#include "common/vision/video/ffmpeg.hpp"

namespace hyps::video {

// How a run of ffmpeg has ended.
struct Ending {
  std::string log;
  std::size_t frames = 0;
  bool has_failed = true;  // By its exit status.
  std::string tls_problem = {};
};

// How to read a camera next, if this ending does not yet mean that it has failed.
std::optional<Source> next_attempt(Source source, const Ending& ending);

// Why ffmpeg ended, and what to do. It never quotes the log, which contains the URL.
std::string diagnose(const Source& source, const Ending& ending);

// The number of frames that the log of a file announces, or 0.
std::size_t expected_frames(const std::string& log, double fps);

}  // namespace hyps::video
