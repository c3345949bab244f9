#include "common/video/decoder.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>

#include "common/base/text.hpp"

namespace hyps::video {
namespace {

constexpr std::size_t kMaxFrameBytes = 15U << 20U;
constexpr std::size_t kMaxLogBytes = 16U << 10U;

// Appends what the pipe holds, and closes it at its end.
void drain(int& fd, std::string& into) {
  std::array<char, 64U << 10U> bytes;
  const ssize_t count = ::read(fd, bytes.data(), bytes.size());
  if (count > 0) {
    into.append(bytes.data(), static_cast<std::size_t>(count));
  } else if (count == 0 || errno != EINTR) {
    ::close(std::exchange(fd, -1));
  }
}

pid_t spawn(const std::string& program, std::vector<std::string> arguments,
            const std::array<int, 3>& streams) {
  std::vector<char*> argv(arguments.size() + 1);
  for (std::size_t i = 0; i < arguments.size(); ++i) argv[i] = arguments[i].data();
  const pid_t parent = ::getpid();
  const pid_t pid = ::fork();
  if (pid != 0) return pid;
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != parent) ::_exit(1);
  for (std::size_t i = 0; i < streams.size(); ++i) ::dup2(streams[i], static_cast<int>(i));
  ::closefrom(3);  // Paho's sockets would be inherited.
  ::execv(program.c_str(), argv.data());
  ::_exit(1);
}

}  // namespace

Result<std::string> find_ffmpeg() {
  const char* path = std::getenv("PATH");  // NOLINT(concurrency-mt-unsafe): no thread changes it.
  for (std::string program : split(path == nullptr ? "/usr/bin" : path, ':')) {
    program += "/ffmpeg";
    if (::access(program.c_str(), X_OK) == 0) return program;
  }
  return Error{ErrorKind::not_found,
               "ffmpeg is missing; install it with `sudo apt install --no-install-recommends "
               "ffmpeg`, or build the container image with FFMPEG=yes"};
}

Result<std::unique_ptr<Decoder>> Decoder::start(const Source& source) {
  HYPS_TRY(const std::string program, find_ffmpeg());
  const Command command = command_for(source);
  std::unique_ptr<Decoder> decoder(new Decoder());
  const int input = ::memfd_create("playlist", MFD_CLOEXEC);
  std::array frames{-1, -1};
  std::array log{-1, -1};
  if (::pwrite(input, command.input.data(), command.input.size(), 0) == std::ssize(command.input) &&
      ::pipe2(frames.data(), O_CLOEXEC) == 0 && ::pipe2(log.data(), O_CLOEXEC) == 0) {
    decoder->pid_ = spawn(program, command.arguments, {input, frames[1], log[1]});
  }
  for (const int fd : {input, frames[1], log[1]}) ::close(fd);
  decoder->frames_fd_ = frames[0];
  decoder->log_fd_ = log[0];
  if (decoder->pid_ > 0) return decoder;
  return Error{ErrorKind::io,
               "cannot start ffmpeg: the system is out of memory, processes or files"};
}

Decoder::~Decoder() {
  if (!has_ended()) reap();
  ::close(frames_fd_);
  ::close(log_fd_);
}

void Decoder::reap() {
  ::kill(pid_, SIGKILL);  // This does not change the status of a process that is exiting.
  while (::waitpid(pid_, &status_, 0) < 0 && errno == EINTR) {
  }
  pid_ = 0;
}

std::optional<Blob> Decoder::take_frame() {
  constexpr std::string_view kLength = "Content-length: ";
  const std::size_t field = unparsed_.find(kLength);
  const std::size_t blank = unparsed_.find("\r\n\r\n", field);
  if (blank == std::string::npos) return std::nullopt;
  const std::size_t begin = blank + 4;
  const std::size_t size = std::strtoul(&unparsed_[field + kLength.size()], nullptr, 10);
  if (unparsed_.size() - begin < size) return std::nullopt;
  Blob frame = Blob::of(unparsed_.substr(begin, size));
  unparsed_.erase(0, begin + size);
  return frame;
}

std::optional<Blob> Decoder::next(Milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!has_ended()) {
    if (auto frame = take_frame()) return frame;
    if ((frames_fd_ < 0 && log_fd_ < 0) || unparsed_.size() > kMaxFrameBytes) {
      reap();
      break;
    }
    const auto left = std::chrono::ceil<Milliseconds>(deadline - std::chrono::steady_clock::now());
    std::array<pollfd, 2> pipes{{{frames_fd_, POLLIN, 0}, {log_fd_, POLLIN, 0}}};
    if (left.count() <= 0 || ::poll(pipes.data(), 2, static_cast<int>(left.count())) == 0) break;
    if (pipes[0].revents != 0) drain(frames_fd_, unparsed_);
    if (pipes[1].revents != 0) drain(log_fd_, log_);
    if (log_.size() > kMaxLogBytes) log_.erase(0, log_.size() - kMaxLogBytes);
  }
  return std::nullopt;
}

}  // namespace hyps::video
