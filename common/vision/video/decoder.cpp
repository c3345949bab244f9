#include "common/vision/video/decoder.hpp"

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
#include <ctime>
#include <filesystem>
#include <sstream>

#include "common/base/priority.hpp"
#include "common/base/proc_file.hpp"
#include "common/base/text.hpp"

namespace hyps::video {
namespace {

constexpr int kPipeBytes = 1 << 20;

// Returns the number of bytes read, and closes the pipe at its end.
std::size_t read_pipe(int& fd, std::span<char> into) {
  const ssize_t count = ::read(fd, into.data(), into.size());
  if (count > 0) return static_cast<std::size_t>(count);
  if (count == 0 || errno != EINTR) ::close(std::exchange(fd, -1));
  return 0;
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
  lower_priority(kDecodingNiceness);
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
  HYPS_CHECK(check_password(source.url));
  HYPS_TRY(const std::string program, find_ffmpeg());
  const Command command = command_for(source);
  std::unique_ptr<Decoder> decoder(new Decoder(source.is_live));
  int input = ::memfd_create("playlist", MFD_CLOEXEC);
  std::array log{-1, -1};
  bool is_ok =
      ::pwrite(input, command.input.data(), command.input.size(), 0) == std::ssize(command.input) &&
      ::pipe2(log.data(), O_CLOEXEC) == 0;
  for (const auto& arguments : command.stages) {
    std::array output{-1, -1};
    is_ok = is_ok && ::pipe2(output.data(), O_CLOEXEC) == 0;
    const pid_t pid = is_ok ? spawn(program, arguments, {input, output[1], log[1]}) : -1;
    is_ok = pid > 0;
    if (is_ok) decoder->children_.push_back(pid);
    ::close(std::exchange(input, output[0]));
    ::close(output[1]);
  }
  ::close(log[1]);
  ::fcntl(input, F_SETPIPE_SZ, kPipeBytes);
  decoder->frames_fd_ = input;
  decoder->log_fd_ = log[0];
  if (is_ok) return decoder;
  return Error{ErrorKind::io,
               "cannot start ffmpeg: the system is out of memory, processes or files"};
}

Decoder::~Decoder() {
  reap();
  ::close(frames_fd_);
  ::close(log_fd_);
}

void Decoder::reap() {
  for (const pid_t child : std::exchange(children_, {})) {
    ::kill(child, SIGKILL);  // This does not change the status of a process that is exiting.
    int status = 0;
    while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    has_failed_ = has_failed_ || status != 0;
  }
}

void Decoder::read_log() {
  std::array<char, 4096> text;
  if (!parser_.add_log({text.data(), read_pipe(log_fd_, text)})) reap();
}

std::optional<Frame> Decoder::next(Milliseconds timeout) {
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!has_ended()) {
    if (auto frame = parser_.take_frame()) return frame;
    if (frames_fd_ < 0 && log_fd_ < 0) {
      reap();
      break;
    }
    const auto left = std::chrono::ceil<Milliseconds>(deadline - std::chrono::steady_clock::now());
    std::array<pollfd, 2> pipes{{{frames_fd_, POLLIN, 0}, {log_fd_, POLLIN, 0}}};
    if (left.count() <= 0 || ::poll(pipes.data(), 2, static_cast<int>(left.count())) == 0) break;
    if (pipes[1].revents != 0) {  // A frame is announced before its pixels are written.
      read_log();
    } else if (pipes[0].revents != 0) {
      // Pixels that were not announced meet an empty buffer, which closes the pipe and ends ffmpeg.
      parser_.commit(read_pipe(frames_fd_, parser_.buffer()));
    }
  }
  return std::nullopt;
}

double Decoder::cpu_seconds() const {
  double seconds = 0;
  for (const pid_t child : children_) {
    clockid_t clock = 0;
    timespec time{};
    if (::clock_getcpuclockid(child, &clock) != 0 || ::clock_gettime(clock, &time) != 0) continue;
    seconds += static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_nsec) / 1e9;
  }
  return seconds;
}

std::int64_t Decoder::memory_bytes() const {
  std::int64_t pages = 0;
  for (const pid_t child : children_) {
    std::istringstream statm(
        read_proc_file("/proc/" + std::to_string(child) + "/statm").value_or(""));
    std::int64_t mapped = 0;
    std::int64_t resident = 0;
    std::int64_t shared = 0;
    if (statm >> mapped >> resident >> shared) pages += resident - shared;
  }
  return pages * ::sysconf(_SC_PAGESIZE);
}

bool Decoder::is_idle() const {
  for (const pid_t child : children_) {
    std::error_code error;
    std::filesystem::directory_iterator thread("/proc/" + std::to_string(child) + "/task", error);
    for (; !error && thread != std::filesystem::directory_iterator(); thread.increment(error)) {
      const auto stat = read_proc_file(thread->path() / "stat");
      if (stat && stat->find(") S ") == std::string::npos) return false;
    }
  }
  return true;
}

}  // namespace hyps::video
