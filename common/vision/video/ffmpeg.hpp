// How to call ffmpeg for a source. A pure function.
#pragma once

#include <string>
#include <vector>

#include "common/vision/video/address.hpp"

namespace hyps::video {

struct Source {
  std::string url;
  Kind kind = Kind::file;
  bool is_live = false;  // A file then repeats in real time.
  double fps = 0;        // 0 keeps every frame.
  int rotation = 0;      // Clockwise, in degrees.
  int max_side = 0;      // Larger frames are scaled down. 0 keeps their size.
  bool only_key_frames = false;
  bool only_reference_frames = false;  // Skips the frames on which no other frame depends.
  bool asks_for_mjpeg = false;   // A device is asked for MJPEG at `fps`, `max_side` pixels wide.
  bool logs_headers = false;     // Shows the camera's replies. It is too verbose for decoding.
  bool is_sandboxed = false;     // The package's systemd unit hides some folders from ffmpeg.
  std::string certificate = {};  // The pin. A trusted certificate is accepted whatever it is.
  std::string camera = {};       // Its name, for the command that accepts another certificate.
};

// Whether ffmpeg must connect through a TlsProxy.
bool checks_certificate(const Source& source);

struct Command {
  std::vector<std::vector<std::string>> stages;  // Each process reads the output of the one before.
  std::string input;  // URLs go through standard input, to keep passwords out of process lists.
};
Command command_for(const Source& source);

}  // namespace hyps::video
