// Decides which frames a camera's decoder skips (README.md, "Decoding"). A pure core.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "common/base/time.hpp"
#include "common/vision/video/frame_parser.hpp"

namespace hyps::gateway {

enum class Decoding : std::uint8_t {
  all_frames,
  reference_frames,
  decoder_is_slow,  // In this state and the next, only key frames are decoded.
  cluster_is_busy,
};
inline const char* to_string(Decoding decoding) {
  if (decoding == Decoding::reference_frames) return "reference_frames";
  return decoding == Decoding::all_frames ? "all" : "key_frames";
}
inline bool has_only_key_frames(Decoding decoding) { return decoding > Decoding::reference_frames; }

class DecodeBudget {
 public:
  // Cameras with different turns do not all change their decoding at the same time.
  explicit DecodeBudget(std::uint64_t turn = 0) : turn_(turn) {}

  // Call this for each new decoder, which must follow decoding().
  void start();
  // The stream has failed, perhaps because its key frames are too rare.
  void fail() { decoding_ = Decoding::all_frames; }

  void on_frame(const video::Frame& frame, bool is_wanted, double cpu_s, Milliseconds now);
  void on_submit() { ++window_.submitted; }
  void on_permit(double idle_share, double mean_fps) {
    idle_share_ = idle_share;
    window_.least_idle_share = std::min(window_.least_idle_share, idle_share);
    window_.mean_fps = mean_fps;
  }
  // The model cannot run, so refused frames say nothing about the load.
  void on_outage() { window_ = {}; }
  // While this is true, the caller reports ten times per second whether the decoder is idle.
  [[nodiscard]] bool is_lagging() const { return lagging_since_.has_value(); }
  void on_probe(bool is_idle, Milliseconds now);
  // How long the latest frame has waited for the decoder. It is 0 while the lag is small.
  [[nodiscard]] Milliseconds backlog(Milliseconds now) const;

  [[nodiscard]] bool needs_restart() const { return needs_restart_; }
  [[nodiscard]] Decoding decoding() const { return decoding_; }
  // Milliseconds of CPU time for a second of the whole stream, or 0 if that is not known yet.
  [[nodiscard]] int cost() const { return cost_; }

 private:
  struct Window {
    std::optional<Milliseconds> begin;
    double cpu_s = 0;  // These two are the totals at its beginning.
    std::int64_t earlier_key_frames = 0;
    Milliseconds length{0};  // By our clock, because the camera's timestamps may be wrong.
    double key_frames = 0;
    int frames = 0;
    int wanted = 0;
    int submitted = 0;
    double mean_fps = 0;
    double least_idle_share = 1;  // Workers are briefly idle whenever many decoders restart.

    [[nodiscard]] double mean_frames() const;  // What the average camera got meanwhile.
    [[nodiscard]] double taken_frames() const;
    // Whether the key frames alone are usable, and the cluster takes less than this share of them.
    [[nodiscard]] bool takes_less_than(double share) const;
  };
  void measure_lag(double time_s, Milliseconds now);
  void close_window(double cpu_s, Milliseconds now);
  [[nodiscard]] bool may_recover(const Window& window, bool is_left_behind, Milliseconds now) const;
  void change_to(Decoding decoding, Milliseconds now);

  std::uint64_t turn_;
  Decoding decoding_ = Decoding::all_frames;
  bool needs_restart_ = false;
  Milliseconds changed_at_{0};
  std::optional<Milliseconds> recovered_at_;
  int failed_recoveries_ = 0;

  Window window_;
  double idle_share_ = 0;  // As the latest permit has reported it.
  int cost_ = 0;

  std::optional<std::pair<double, Milliseconds>> last_frame_;  // Its time, and its arrival.
  double lag_s_ = 0;
  std::optional<Milliseconds> lagging_since_;
  bool was_idle_ = false;
};

}  // namespace hyps::gateway
