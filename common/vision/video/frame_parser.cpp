#include "common/vision/video/frame_parser.hpp"

#include <cstdlib>

namespace hyps::video {
namespace {

constexpr std::size_t kMaxLogBytes = 64U << 10U;
constexpr long long kMaxFrameSide = 16'384;

// Returns the text that follows `key`, or null. ffmpeg's threads can interrupt each other in the
// middle of a line, so a key may be anywhere.
const char* after(const std::string& line, std::string_view key) {
  const std::size_t at = line.find(key);
  return at == std::string::npos ? nullptr : line.c_str() + at + key.size();
}

bool has(const std::string& line, std::string_view text) { return after(line, text) != nullptr; }

}  // namespace

bool FrameParser::add_log(std::string_view text) {
  for (const char c : text) {
    log_line_ += c;
    if (c != '\n' && log_line_.size() < kMaxLogBytes) continue;
    // Until decoding begins, the log quotes the source's metadata, which could be any text.
    if (is_decoding_ && !parse_description(log_line_)) return false;
    parse_message(log_line_);
    log_line_.clear();
  }
  if (log_.size() > 2 * kMaxLogBytes) log_.erase(0, log_.size() - kMaxLogBytes);
  return true;
}

// For each selected frame, the showinfo filter prints lines such as these:
//   n:   7 pts:   1400 pts_time:1.4 fmt:yuv420p sar:1/1 s:640x360 i:P iskey:0 type:P
//   color_range:tv color_space:bt709 color_primaries:bt709 color_trc:bt709
bool FrameParser::parse_description(const std::string& line) {
  image::YuvImage& image = next_.frame.image;
  if (const char* pts = after(line, " pts:"), *size = after(line, " s:"); pts && size) {
    char* end = nullptr;
    const long long width = std::strtoll(size, &end, 10);
    const long long height = *end == 'x' ? std::strtoll(end + 1, nullptr, 10) : 0;
    if (width < 1 || height < 1 || width > kMaxFrameSide || height > kMaxFrameSide) return false;
    image = {static_cast<int>(width), static_cast<int>(height), has(line, "fmt:yuvj"), {}};
    const long long ms = std::strtoll(pts, &end, 10);
    if (end != pts) next_.frame.time_s = static_cast<double>(ms) / 1000;  // It can be "NOPTS".
  }
  if (has(line, "color_range:pc")) image.is_full_range = true;
  if (has(line, "color_space:") && image.width > 0) {
    if (has(line, "color_space:bt709")) image.matrix = image::YuvImage::Matrix::bt709;
    if (has(line, "color_space:bt2020")) image.matrix = image::YuvImage::Matrix::bt2020;
    if (is_live_) next_.frame.is_damaged = damage_.take_frame(false);
    announced_.push_back(next_);
    image = {};
  }
  return true;
}

void FrameParser::parse_message(const std::string& line) {
  if (has(line, "Input #0")) is_connected_ = true;
  if (has(line, " -> rawvideo (native))")) is_decoding_ = true;
  if (has(line, "[error]") || has(line, "corrupt decoded frame") || has(line, "Packet corrupt")) {
    has_seen_damage_ = true;
  }
  // The decoders of H.265 and MPEG-4 replace a missing frame with grey. A decoder can run ahead of
  // the filters, so the later frames of a file stay, to give the same frames every time.
  if ((has(line, "Could not find ref with POC") || has(line, "first frame is no keyframe")) &&
      (is_live_ || next_.frame.key_frames == 0)) {
    next_.is_whole = false;
  }
  if (is_decoding_) damage_.add_line(line);
  // The select filter prints -1 for a key frame, and -2 for any other frame of a recording.
  const bool is_key = line.ends_with("-1.000000\n");
  if (is_decoding_ && (is_key || line.ends_with("-2.000000\n"))) {
    next_.frame.is_damaged = damage_.take_frame(is_key);
    next_.frame.key_frames += is_key ? 1 : 0;
    next_.is_whole = next_.is_whole || is_key;
  } else if (!has(line, "Parsed_showinfo") && !has(line, "pts_time:")) {
    log_ += line;
  }
}

std::span<char> FrameParser::buffer() {
  if (!announced_.empty()) pixels_.resize(announced_.front().frame.image.size());
  return std::span(pixels_).subspan(filled_);
}

void FrameParser::commit(std::size_t count) {
  filled_ += count;
  if (count == 0 || filled_ < pixels_.size()) return;
  Announced& first = announced_.front();
  first.frame.image.bytes = Blob::of(std::exchange(pixels_, {}));
  if (first.is_whole) frame_ = std::move(first.frame);
  announced_.pop_front();
  filled_ = 0;
}

}  // namespace hyps::video
