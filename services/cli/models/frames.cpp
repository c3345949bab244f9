#include "services/cli/models/frames.hpp"

#include <filesystem>
#include <fstream>
#include <set>

#include "common/base/text.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/video/diagnosis.hpp"
#include "services/cli/models/pictures.hpp"

namespace hyps::cli {

// The content decides. If it is unknown, the extension chooses who reports that.
bool is_video(const std::filesystem::path& path) {
  static const std::set<std::string> extensions{".avi", ".flv", ".h264", ".h265", ".m4v", ".mkv",
                                                ".mov", ".mp4", ".mpeg", ".mpg",  ".ts",  ".webm"};
  std::string head(2048, '\0');
  std::ifstream file;
  std::error_code ignored;
  if (std::filesystem::is_regular_file(path, ignored)) file.open(path);  // A pipe is read once.
  head.resize(static_cast<std::size_t>(file.read(head.data(), std::ssize(head)).gcount()));
  if (image::looks_like_image(Blob::copy_of(head))) return false;
  const std::string extension = lower_case(path.extension().string());
  // A tensor's values can resemble anything.
  if (extension == ".npy" || extension == ".npz" || extension == ".pb") return false;
  return video::looks_like_video(head) || extensions.contains(extension);
}

std::optional<Frames::Frame> Frames::next() {
  while (file_ < paths_.size()) {
    const std::string& path = paths_[file_];
    auto data = decoder_ || is_video(path) ? next_of_video() : read_picture(path, stated_bits_);
    if (data) ++count_;
    if (decoder_ && data && data->ok()) {
      ++number_;
      if (is_damaged_) data = invalid("the frame is damaged, or depends on a damaged one");
      return Frame{path + "#" + std::to_string(number_), file_, number_, *data, time_s_};
    }
    decoder_.reset();
    number_ = video_length_ = 0;
    ++file_;
    if (data) return Frame{path, file_ - 1, 0, *data};
  }
  return std::nullopt;
}

std::optional<Result<Blob>> Frames::next_of_video() {
  const video::Source source{.url = paths_[file_], .fps = fps_};
  if (!decoder_) {
    HYPS_TRY(decoder_, video::Decoder::start(source));
  }
  if (auto frame = decoder_->next(std::chrono::minutes(5))) {
    if (number_ == 0) video_length_ = video::expected_frames(decoder_->log(), fps_);
    time_s_ = frame->time_s;
    is_damaged_ = frame->is_damaged;
    HYPS_TRY(std::string jpeg, image::to_jpeg(frame->image));
    return Blob::of(std::move(jpeg));
  }
  if (number_ == 0 || !decoder_->has_ended() || decoder_->has_failed()) {
    return invalid(video::diagnose(source, {decoder_->log(), number_}));
  }
  if (decoder_->has_seen_damage()) damaged_.push_back(source.url);
  return std::nullopt;
}

std::size_t Frames::expected_count() const {
  return count_ + (paths_.size() - file_) + (std::max(video_length_, number_) - number_);
}

}  // namespace hyps::cli
