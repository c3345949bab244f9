// How to call ffmpeg for a source, and how to read its log. Pure functions.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::video {

enum class Kind { rtsp, http, snapshots, device, file };

// Never returns `snapshots`: only its behaviour tells such a URL from a stream. Errors: invalid.
Result<Kind> kind_of(const std::string& url);

struct Source {
  std::string url;
  Kind kind = Kind::file;
  bool is_live = false;  // A file then repeats in real time.
  double fps = 0;        // 0 keeps every frame.
  int rotation = 0;      // Clockwise, in degrees.
  int max_side = 0;      // Larger frames are scaled down. 0 keeps their size.
  bool only_key_frames = false;
  bool only_reference_frames = false;  // Skips the frames on which no other frame depends.
};

struct Command {
  std::vector<std::vector<std::string>> stages;  // Each process reads the output of the one before.
  std::string input;  // URLs go through standard input, to keep passwords out of process lists.
};
Command command_for(const Source& source);

// Hides everything but the scheme, host and port, because paths and queries hold passwords too.
std::string redacted(const std::string& url);

// Why ffmpeg ended, and what to do. It never quotes the log, which contains the URL.
std::string diagnose(const std::string& log, bool had_frames);

// The number of frames that the log of a file announces, or 0.
std::size_t expected_frames(const std::string& log, double fps);

}  // namespace hyps::video
