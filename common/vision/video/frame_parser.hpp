// Turns ffmpeg's two outputs into frames: bare pixels, and a log that announces each frame's size,
// colours and time.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <utility>

#include "common/vision/image/yuv_image.hpp"
#include "common/vision/video/damage.hpp"

namespace hyps::video {

struct Frame {
  image::YuvImage image;
  double time_s = 0;            // From the start of the file or stream, by its timestamps.
  std::int64_t key_frames = 0;  // How many there have been so far, selected or not.
  // The reader of a camera sets these. The second is on the steady clock.
  std::int64_t captured_unix_ms = 0;
  double captured_s = 0;
  bool is_damaged = false;  // Or it depends on a frame that is.
};

class FrameParser {
 public:
  explicit FrameParser(bool is_live) : is_live_(is_live), damage_(!is_live) {}

  // Returns false if the log announces an impossible frame.
  [[nodiscard]] bool add_log(std::string_view text);
  // The end of the log, without the lines about single frames.
  [[nodiscard]] const std::string& log() const { return log_; }
  // Whether ffmpeg has opened the source and found a stream in it.
  [[nodiscard]] bool is_connected() const { return is_connected_; }
  [[nodiscard]] bool has_seen_damage() const { return has_seen_damage_; }

  // The caller reads the next pixels into this, so that they are not copied again. It is empty
  // until the log has announced a frame.
  std::span<char> buffer();
  // `count` bytes have been written to buffer().
  void commit(std::size_t count);
  std::optional<Frame> take_frame() { return std::exchange(frame_, std::nullopt); }

 private:
  struct Announced {
    Frame frame;
    bool is_whole = true;  // It depends on no frame that the decoder lacks.
  };
  bool parse_description(const std::string& line);
  void parse_message(const std::string& line);

  const bool is_live_;
  std::string log_;
  std::string log_line_;
  bool is_connected_ = false;
  bool is_decoding_ = false;
  bool has_seen_damage_ = false;

  DamageTracker damage_;
  Announced next_;
  std::deque<Announced> announced_;
  std::string pixels_;  // Of the first announced frame.
  std::size_t filled_ = 0;
  std::optional<Frame> frame_;
};

}  // namespace hyps::video
