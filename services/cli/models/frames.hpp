// Reads a list of images and videos one frame at a time.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/vision/video/decoder.hpp"

namespace hyps::cli {

bool is_video(const std::filesystem::path& path);

class Frames {
 public:
  struct Frame {
    std::string name;    // The path, or "clip.mp4#12".
    std::size_t file;    // Its index in the list.
    std::size_t number;  // From 1 in a video; 0 for an image.
    Result<Blob> data;
    std::optional<double> time_s = {};  // Within its video.
  };

  // An `fps` of 0 takes every frame of a video. `stated_bits` is as for read_picture().
  Frames(std::vector<std::string> paths, double fps, int stated_bits = 0)
      : paths_(std::move(paths)), fps_(fps), stated_bits_(stated_bits) {}

  std::optional<Frame> next();
  // For a progress bar. A video that has not been opened counts as one.
  [[nodiscard]] std::size_t expected_count() const;
  // The files of which frames remain.
  [[nodiscard]] std::span<const std::string> unread() const {
    return std::span(paths_).subspan(file_);
  }
  // The videos that have been read in spite of damage.
  [[nodiscard]] const std::vector<std::string>& damaged() const { return damaged_; }

 private:
  std::optional<Result<Blob>> next_of_video();

  const std::vector<std::string> paths_;
  const double fps_;
  const int stated_bits_;
  std::size_t file_ = 0;
  std::size_t count_ = 0;
  std::unique_ptr<video::Decoder> decoder_;
  std::size_t number_ = 0;
  std::size_t video_length_ = 0;
  double time_s_ = 0;
  bool is_damaged_ = false;
  std::vector<std::string> damaged_;
};

}  // namespace hyps::cli
