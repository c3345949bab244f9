// Runs ffmpeg in child processes, without a shell, and reads raw frames from it.
#pragma once

#include <memory>
#include <optional>

#include "common/base/child_process.hpp"
#include "common/base/time.hpp"
#include "common/vision/video/ffmpeg.hpp"
#include "common/vision/video/frame_parser.hpp"
#include "common/vision/video/tls_proxy.hpp"

namespace hyps::video {

// The error says how to install it.
Result<std::string> find_ffmpeg();

// The children are killed when this is destroyed, or when the thread that started them dies.
class Decoder {
 public:
  static Result<std::unique_ptr<Decoder>> start(const Source& source);

  // Returns nothing after the timeout, or if ffmpeg has ended.
  std::optional<Frame> next(Milliseconds timeout);
  [[nodiscard]] bool has_ended() const { return children_.empty(); }
  [[nodiscard]] bool has_failed() const { return has_failed_; }
  // The end of ffmpeg's log. It may contain passwords.
  [[nodiscard]] const std::string& log() const { return parser_.log(); }
  // Why ffmpeg's latest connection over TLS was not made, or "".
  [[nodiscard]] std::string tls_problem() const { return proxy_ ? proxy_->problem() : ""; }
  [[nodiscard]] bool is_connected() const { return parser_.is_connected(); }
  [[nodiscard]] bool has_seen_damage() const { return parser_.has_seen_damage(); }

  [[nodiscard]] double cpu_seconds() const;
  // ffmpeg's resident memory, without the libraries that all decoders share.
  [[nodiscard]] std::int64_t memory_bytes() const;
  // Whether all of ffmpeg's threads are asleep, which means that it has no backlog.
  [[nodiscard]] bool is_idle() const;

 private:
  explicit Decoder(bool is_live) : parser_(is_live) {}
  void read_log();
  void reap();

  std::unique_ptr<TlsProxy> proxy_;  // It outlives the children, so that nobody else gets its port.
  std::vector<ChildProcess> children_;
  bool has_failed_ = false;
  Descriptor frames_;
  Descriptor log_;
  FrameParser parser_;
};

}  // namespace hyps::video
