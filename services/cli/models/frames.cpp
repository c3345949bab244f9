#include "services/cli/models/frames.hpp"

#include <filesystem>
#include <set>

#include "common/base/text.hpp"
#include "services/cli/models/pictures.hpp"

namespace hyps::cli {

bool is_video(const std::string& path) {
  static const std::set<std::string> extensions{".avi", ".flv", ".h264", ".h265", ".m4v", ".mkv",
                                                ".mov", ".mp4", ".mpeg", ".mpg",  ".ts",  ".webm"};
  return extensions.contains(lower_case(std::filesystem::path(path).extension().string()));
}

std::optional<Frames::Frame> Frames::next() {
  while (file_ < paths_.size()) {
    const std::string& path = paths_[file_];
    auto data = is_video(path) ? next_of_video() : read_picture(path);
    if (data) ++count_;
    if (decoder_ && data && data->ok()) {
      ++number_;
      return Frame{path + "#" + std::to_string(number_), file_, number_, *data};
    }
    decoder_.reset();
    number_ = video_length_ = 0;
    ++file_;
    if (data) return Frame{path, file_ - 1, 0, *data};
  }
  return std::nullopt;
}

std::optional<Result<Blob>> Frames::next_of_video() {
  if (!decoder_) {
    HYPS_TRY(decoder_, video::Decoder::start({.url = paths_[file_], .fps = fps_}));
  }
  if (auto frame = decoder_->next(std::chrono::minutes(5))) {
    if (number_ == 0) video_length_ = video::expected_frames(decoder_->log(), fps_);
    HYPS_TRY(std::string jpeg, image::to_jpeg(frame->image));
    return Blob::of(std::move(jpeg));
  }
  if (number_ > 0 && decoder_->has_ended() && !decoder_->has_failed()) return std::nullopt;
  return invalid(video::diagnose(decoder_->log(), number_ > 0));
}

std::size_t Frames::expected_count() const {
  return count_ + (paths_.size() - file_) + (std::max(video_length_, number_) - number_);
}

}  // namespace hyps::cli
