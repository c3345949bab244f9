#include "common/vision/video/damage.hpp"

#include <algorithm>
#include <cstdlib>
#include <initializer_list>
#include <optional>
#include <string>

namespace hyps::video {
namespace {

constexpr int kUsualReordering = 2;  // With B-frames, a frame leaves the decoder so much later.
// MPEG-TS flags a packet when it finds a gap in, or just after, the next one.
constexpr int kSuspectPackets = 2;
constexpr std::size_t kMaxQueued = 1024;

bool mentions(std::string_view line, std::initializer_list<std::string_view> texts) {
  return std::ranges::any_of(texts, [&](auto text) { return line.find(text) != line.npos; });
}

// The number after `key` in the message that begins with `message`. "NOPTS" gives 0.
std::optional<double> number_in(std::string_view line, std::string_view message,
                                std::string_view key) {
  const std::size_t at = line.find(key, line.find(message));
  if (at == line.npos) return std::nullopt;
  return std::strtod(std::string(line.substr(at + key.size(), 32)).c_str(), nullptr);
}

template <typename T>
void push_bounded(std::deque<T>& queue, T value) {
  if (queue.size() == kMaxQueued) queue.pop_front();
  queue.push_back(value);
}

}  // namespace

// Not every error counts, because sound streams cause some, such as about SEI or APP fields.
void DamageTracker::add_line(std::string_view line) {
  if (const auto time_s = number_in(line, "decoder -> ", "pts_time:")) {
    for (; !corrupt_times_s_.empty() && corrupt_times_s_.front() <= *time_s;
         corrupt_times_s_.pop_front()) {
      push_bounded(damages_, {.suspects = kSuspectPackets});
    }
    has_b_frames_ = has_b_frames_ || mentions(line, {"frame_type:3"});
    push_bounded(decoded_, add_frame(mentions(line, {"keyframe:1"})));
  } else if (const auto packet_s = number_in(line, "demuxer+ffmpeg -> ", "pkt_dts_time:")) {
    if (is_packet_corrupt_) push_bounded(corrupt_times_s_, *packet_s);
    is_packet_corrupt_ = false;
  } else if (mentions(line, {"corrupt input packet"})) {
    is_packet_corrupt_ = true;
    if (!lists_frames_) push_bounded(damages_, {});
  } else if (mentions(line, {"corrupt decoded frame", "overread ", "error y="})) {
    push_bounded(damages_, {.suspects = 1, .is_reordered = false});
  } else if (mentions(line,
                      {"concealing ", "Could not find ref with POC", "Missing reference picture",
                       "Error parsing NAL unit", "Error while decoding stream",
                       "Error submitting packet to decoder", "Decoding error: "})) {
    // A stream that begins between two key frames causes these before its first frame.
    if (has_frames_) push_bounded(damages_, {});
  }
}

bool DamageTracker::add_frame(bool is_key) {
  has_frames_ = true;
  for (Damage& damage : damages_) {
    if (is_key) damage.last_key = damage.frames;
    ++damage.frames;
  }
  const auto has_ended = [](const Damage& damage, bool with_b_frames) {
    const int delay = with_b_frames && damage.is_reordered ? kUsualReordering : 0;
    return damage.last_key >= damage.suspects + delay;
  };
  // The first B-frame may be yet to come.
  std::erase_if(damages_, [&](const Damage& damage) {
    return has_ended(damage, has_b_frames_ || damage.frames <= damage.last_key + kUsualReordering);
  });
  return !std::ranges::all_of(damages_, [&](auto& one) { return has_ended(one, has_b_frames_); });
}

bool DamageTracker::take_frame(bool is_key) {
  if (!lists_frames_) return add_frame(is_key);
  if (decoded_.empty()) return false;
  const bool is_damaged = decoded_.front();
  decoded_.pop_front();
  return is_damaged;
}

}  // namespace hyps::video
