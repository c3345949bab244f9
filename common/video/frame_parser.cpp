#include "common/video/frame_parser.hpp"

#include <cstdlib>

#include "common/base/text.hpp"

namespace hyps::video {
namespace {

constexpr std::size_t kMaxLogBytes = 16U << 10U;
constexpr std::size_t kMaxHeaderBytes = 256;
constexpr long kMaxFrameSide = 16'384;
constexpr std::string_view kFrameMarker = "FRAME\n";

}  // namespace

// The select filter prints the time of each frame that it passes, and a negative number for each
// key frame.
void FrameParser::add_log(std::string_view text) {
  for (const char c : text) {
    log_line_ += c;
    if (c != '\n' && log_line_.size() < kMaxLogBytes) continue;
    char* end = nullptr;
    const double number = std::strtod(log_line_.c_str(), &end);
    if (end == log_line_.c_str() || *end != '\n') {
      log_ += log_line_;
    } else if (number < 0) {
      ++next_.key_frames;
    } else if (number >= 0) {  // A frame without a timestamp prints "nan".
      next_.time_s = number;
    }
    log_line_.clear();
  }
  if (log_.size() > kMaxLogBytes) log_.erase(0, log_.size() - kMaxLogBytes);
}

bool FrameParser::commit(std::size_t count) {
  filled_ += count;
  if (filled_ < pending_.size()) return true;
  if (next_.image.width > 0) {
    if (!pending_.starts_with(kFrameMarker)) return false;
    frame_ = next_;
    frame_->image.bytes =
        Blob::of(std::move(pending_)).slice(kFrameMarker.size(), next_.image.size());
  } else if (!pending_.ends_with('\n')) {  // The header is read one byte at a time.
    pending_ += '\0';
    return pending_.size() < kMaxHeaderBytes;
  } else if (!parse_header()) {
    return false;
  }
  pending_ = std::string(kFrameMarker.size() + next_.image.size(), '\0');
  filled_ = 0;
  return true;
}

bool FrameParser::parse_header() {
  image::YuvImage& image = next_.image;
  for (const std::string& field : split(pending_, ' ')) {
    if (field.starts_with("XCOLORRANGE=FULL")) image.is_full_range = true;
    if (!field.starts_with('W') && !field.starts_with('H')) continue;
    const long side = std::strtol(&field[1], nullptr, 10);
    if (side < 1 || side > kMaxFrameSide) return false;
    (field[0] == 'W' ? image.width : image.height) = static_cast<int>(side);
  }
  return image.width > 0 && image.height > 0;
}

}  // namespace hyps::video
