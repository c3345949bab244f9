// Runs ffmpeg as a child process, without a shell, and reads JPEG frames from it.
#pragma once

#include <sys/types.h>

#include <memory>
#include <optional>

#include "common/base/blob.hpp"
#include "common/base/time.hpp"
#include "common/video/ffmpeg.hpp"

namespace hyps::video {

// The error says how to install it.
Result<std::string> find_ffmpeg();

// The child is killed when this is destroyed, or when the thread that started it dies.
class Decoder {
 public:
  static Result<std::unique_ptr<Decoder>> start(const Source& source);
  ~Decoder();
  Decoder(const Decoder&) = delete;
  Decoder& operator=(const Decoder&) = delete;

  // Returns nothing after the timeout, or if ffmpeg has ended.
  std::optional<Blob> next(Milliseconds timeout);
  [[nodiscard]] bool has_ended() const { return pid_ <= 0; }
  [[nodiscard]] bool has_failed() const { return status_ != 0; }
  // The end of ffmpeg's log. It may contain passwords.
  [[nodiscard]] const std::string& log() const { return log_; }

 private:
  Decoder() = default;
  std::optional<Blob> take_frame();
  void reap();

  pid_t pid_ = 0;
  int status_ = 0;
  int frames_fd_ = -1;
  int log_fd_ = -1;
  std::string unparsed_;
  std::string log_;
};

}  // namespace hyps::video
