// Tells from ffmpeg's log which frames are damaged, or depend on a damaged one (README.md).
#pragma once

#include <deque>
#include <string_view>

namespace hyps::video {

class DamageTracker {
 public:
  // A log that `lists_frames` is written with -debug_ts, and so has a line for each decoded frame.
  explicit DamageTracker(bool lists_frames) : lists_frames_(lists_frames) {}

  void add_line(std::string_view line);
  // Whether the frame that has just reached the filters is damaged. With `lists_frames`, call it
  // once for each frame. Otherwise, call it at least for each key frame.
  bool take_frame(bool is_key);

 private:
  // Frames are counted in the order in which they leave the decoder, from a sign of damage.
  struct Damage {
    int suspects = 0;          // So many frames may be broken, even if they are key frames.
    bool is_reordered = true;  // The sign came at decoding, and B-frames may overtake that frame.
    int frames = 0;
    int last_key = -1;
  };
  bool add_frame(bool is_key);

  const bool lists_frames_;
  bool has_frames_ = false;
  bool has_b_frames_ = false;
  bool is_packet_corrupt_ = false;      // The next one that the log lists.
  std::deque<double> corrupt_times_s_;  // Of packets that the decoder has not reached.
  std::deque<Damage> damages_;          // Those after which no sound key frame is certain.
  std::deque<bool> decoded_;            // Whether each frame on its way to the filters is damaged.
};

}  // namespace hyps::video
