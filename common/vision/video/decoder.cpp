#include "common/vision/video/decoder.hpp"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <ctime>
#include <filesystem>
#include <sstream>

#include "common/base/priority.hpp"
#include "common/base/proc_file.hpp"

namespace hyps::video {
namespace {

constexpr int kPipeBytes = 1 << 20;

// Returns the number of bytes read, and closes the pipe at its end.
std::size_t read_pipe(Descriptor& pipe, std::span<char> into) {
  const ssize_t count = ::read(pipe.number(), into.data(), into.size());
  if (count > 0) return static_cast<std::size_t>(count);
  if (count == 0 || errno != EINTR) pipe = Descriptor();
  return 0;
}

}  // namespace

Result<std::string> find_ffmpeg() {
  if (auto program = find_program("ffmpeg")) return program;
  return Error{ErrorKind::not_found,
               "ffmpeg is missing; install it with `sudo apt install --no-install-recommends "
               "ffmpeg`, or build the container image with FFMPEG=yes"};
}

Result<std::unique_ptr<Decoder>> Decoder::start(const Source& source) {
  HYPS_CHECK(check_password(source.url));
  HYPS_CHECK(find_ffmpeg());
  const Command command = command_for(source);
  std::unique_ptr<Decoder> decoder(new Decoder(source.is_live));
  if (checks_certificate(source)) {
    HYPS_TRY(decoder->proxy_, TlsProxy::start(source));
  }
  Descriptor input = Descriptor::in_memory(command.input);
  auto [log, log_end] = Descriptor::pipe();
  for (const auto& arguments : command.stages) {
    auto [output, output_end] = Descriptor::pipe();
    Invocation stage{arguments, {input.number(), output_end.number(), log_end.number()}};
    if (decoder->proxy_) stage.environment = decoder->proxy_->environment();
    stage.niceness = kDecodingNiceness;
    HYPS_TRY(decoder->children_.emplace_back(), ChildProcess::start(std::move(stage)));
    input = std::move(output);
  }
  ::fcntl(input.number(), F_SETPIPE_SZ, kPipeBytes);
  decoder->frames_ = std::move(input);
  decoder->log_ = std::move(log);
  return decoder;
}

void Decoder::reap() {
  for (ChildProcess& child : std::exchange(children_, {})) {
    has_failed_ = child.stop().code != 0 || has_failed_;
  }
}

void Decoder::read_log() {
  std::array<char, 4096> text;
  if (!parser_.add_log({text.data(), read_pipe(log_, text)})) reap();
}

std::optional<Frame> Decoder::next(Milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!has_ended()) {
    if (auto frame = parser_.take_frame()) return frame;
    if (frames_.number() < 0 && log_.number() < 0) {
      reap();
      break;
    }
    const auto left = std::chrono::ceil<Milliseconds>(deadline - std::chrono::steady_clock::now());
    std::array<pollfd, 2> pipes{{{frames_.number(), POLLIN, 0}, {log_.number(), POLLIN, 0}}};
    if (left.count() <= 0 || ::poll(pipes.data(), 2, static_cast<int>(left.count())) == 0) break;
    if (pipes[1].revents != 0) {  // A frame is announced before its pixels are written.
      read_log();
    } else if (pipes[0].revents != 0) {
      // Pixels that were not announced meet an empty buffer, which closes the pipe and ends ffmpeg.
      parser_.commit(read_pipe(frames_, parser_.buffer()));
    }
  }
  return std::nullopt;
}

double Decoder::cpu_seconds() const {
  double seconds = 0;
  for (const ChildProcess& child : children_) {
    clockid_t clock = 0;
    timespec time{};
    if (::clock_getcpuclockid(child.pid(), &clock) != 0 || ::clock_gettime(clock, &time) != 0)
      continue;
    seconds += static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
  }
  return seconds;
}

std::int64_t Decoder::memory_bytes() const {
  std::int64_t pages = 0;
  for (const ChildProcess& child : children_) {
    std::istringstream statm(
        read_proc_file("/proc/" + std::to_string(child.pid()) + "/statm").value_or(""));
    std::int64_t mapped = 0;
    std::int64_t resident = 0;
    std::int64_t shared = 0;
    if (statm >> mapped >> resident >> shared) pages += resident - shared;
  }
  return pages * ::sysconf(_SC_PAGESIZE);
}

bool Decoder::is_idle() const {
  for (const ChildProcess& child : children_) {
    std::error_code error;
    std::filesystem::directory_iterator thread("/proc/" + std::to_string(child.pid()) + "/task",
                                               error);
    for (; !error && thread != std::filesystem::directory_iterator(); thread.increment(error)) {
      const auto stat = read_proc_file(thread->path() / "stat");
      if (stat && stat->find(") S ") == std::string::npos) return false;
    }
  }
  return true;
}

}  // namespace hyps::video
