// A proxy on the loopback, through which ffmpeg reaches only servers with an accepted certificate.
#pragma once

#include <memory>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "common/base/descriptor.hpp"
#include "common/base/result.hpp"
#include "common/vision/video/ffmpeg.hpp"

namespace hyps::video {

class TlsProxy {
 public:
  // REQUIRES: checks_certificate(source). Errors: io.
  static Result<std::unique_ptr<TlsProxy>> start(const Source& source);

  // This process's environment, changed so that ffmpeg uses the proxy for every host.
  [[nodiscard]] std::vector<std::string> environment() const;
  // Why the latest connection was not passed on, or "".
  [[nodiscard]] std::string problem() const;

 private:
  TlsProxy(Source source, Descriptor listener, int port);
  void accept_all(const std::stop_token& stop);
  void serve(int connection, const std::stop_token& stop);
  void set_problem(std::string problem);

  const Source source_;
  const Descriptor listener_;
  const int port_;
  mutable std::mutex mutex_;  // Guards problem_.
  std::string problem_;
  std::jthread thread_;
};

}  // namespace hyps::video
