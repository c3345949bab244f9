// Turns ffmpeg's two outputs into frames: pixels in the YUV4MPEG2 format, and a log with their
// times.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "common/image/yuv_image.hpp"

namespace hyps::video {

struct Frame {
  image::YuvImage image;
  double time_s = 0;            // In a live stream, from its start.
  std::int64_t key_frames = 0;  // How many a live stream has had so far, selected or not.
};

class FrameParser {
 public:
  void add_log(std::string_view text);
  // The end of the log, without the numbers that the filters print.
  [[nodiscard]] const std::string& log() const { return log_; }

  // The caller reads the next bytes into this, so that pixels are not copied again.
  std::span<char> buffer() { return std::span(pending_).subspan(filled_); }
  // `count` bytes have been written to buffer(). Returns false if the stream is malformed.
  bool commit(std::size_t count);
  std::optional<Frame> take_frame() { return std::exchange(frame_, std::nullopt); }

 private:
  bool parse_header();

  std::string log_;
  std::string log_line_;
  Frame next_;  // Its width is 0 until the header has been read.
  std::string pending_ = std::string(1, '\0');
  std::size_t filled_ = 0;
  std::optional<Frame> frame_;
};

}  // namespace hyps::video
