#include "tests/bench/cameras/rtsp_server.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cmath>

#include "common/base/random.hpp"
#include "common/base/text.hpp"
#include "tests/bench/support/report.hpp"
#include "tests/support/program.hpp"

namespace hyps::bench {
namespace {

constexpr std::size_t kPayloadBytes = 1400;
constexpr double kRtpClock = 90'000;

std::string big_endian(std::uint64_t value, unsigned bytes) {
  std::string text;
  while (bytes-- > 0) text += static_cast<char>(value >> (8 * bytes));
  return text;
}

// Splits Annex B at its start codes.
std::vector<std::string> units_of(std::string_view stream) {
  constexpr std::string_view kStart("\0\0\1", 3);
  std::vector<std::string> units;
  for (std::size_t at = stream.find(kStart); at != std::string_view::npos;) {
    const std::size_t begin = at + kStart.size();
    at = stream.find(kStart, begin);
    const std::string_view unit = stream.substr(begin, at - begin);
    units.emplace_back(unit.substr(0, unit.find_last_not_of('\0') + 1));
  }
  return units;
}

// RFC 6184: a unit travels whole or in fragments of type FU-A.
std::vector<std::string> payloads_of(const std::vector<std::string>& units) {
  std::vector<std::string> payloads;
  for (const std::string& unit : units) {
    if (unit.size() <= kPayloadBytes) payloads.push_back(unit);
    for (std::size_t at = 1; unit.size() > kPayloadBytes && at < unit.size(); at += kPayloadBytes) {
      const int ends = (at == 1 ? 0x80 : 0) | (at + kPayloadBytes >= unit.size() ? 0x40 : 0);
      const std::string head{static_cast<char>((unit[0] & 0xe0) | 28),
                             static_cast<char>(ends | (unit[0] & 0x1f))};
      payloads.push_back(head + unit.substr(at, kPayloadBytes));
    }
  }
  return payloads;
}

bool send_all(int socket, const std::string& bytes) {
  return ::send(socket, bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes);
}

void sleep_until_ms(double ms) {
  std::this_thread::sleep_for(std::chrono::duration<double, std::milli>(ms - now_ms(false)));
}

}  // namespace

RtspServer::RtspServer(const std::filesystem::path& clip) {
  load(clip);
  listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int yes = 1;
  ::setsockopt(listener_, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  ::setsockopt(listener_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
  const sockaddr_in address{AF_INET, htons(kPort), {INADDR_ANY}, {}};
  if (::bind(listener_, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
      ::listen(listener_, SOMAXCONN) != 0) {
    fail("the RTSP server cannot listen");
  }
  acceptor_ = std::jthread([this] {
    std::vector<std::jthread> connections;
    for (int socket = 0; (socket = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC)) >= 0;) {
      connections.emplace_back([this, socket](const std::stop_token& stop) {
        const std::stop_callback wake(stop, [socket] { ::shutdown(socket, SHUT_RDWR); });
        serve(socket, stop);
        ::close(socket);
      });
    }
  });
}

RtspServer::~RtspServer() {
  ::shutdown(listener_, SHUT_RDWR);
  acceptor_.join();
  ::close(listener_);
}

void RtspServer::load(const std::filesystem::path& clip) {
  const auto convert = [&](const char* format) {
    const auto run = test::run_program({"ffmpeg", "-v", "error", "-i", clip, "-map", "0:v", "-c",
                                        "copy", "-bsf:v", "h264_mp4toannexb", "-f", format, "-"});
    if (run.code != 0) fail("ffmpeg cannot read " + clip.string() + ": " + run.errors);
    return run.output;
  };
  const std::string stream = convert("h264");
  std::size_t offset = 0;
  double tick_s = 0;
  for (const std::string& line : split(convert("framecrc"), '\n')) {
    if (line.starts_with("#tb 0: 1/")) tick_s = 1 / std::stod(line.substr(line.find('/') + 1));
    if (!line.starts_with("0,")) continue;
    const auto fields = split(line, ',');  // Stream, DTS, PTS, duration and size.
    const std::size_t size = std::stoul(fields.at(4));
    Packet packet{units_of(stream.substr(offset, size)), std::stod(fields.at(2)) * tick_s};
    packet.is_key = std::ranges::any_of(packet.units, [](auto& u) { return (u[0] & 0x1f) == 5; });
    packets_.push_back(std::move(packet));
    period_s_ = std::stod(fields.at(3)) * tick_s;
    offset += size;
  }
  if (offset != stream.size() || packets_.empty()) fail(clip.string() + " is not plain H.264");
}

void RtspServer::serve(int socket, const std::stop_token& stop) {
  std::array<char, 4096> bytes{};
  for (ssize_t count = 0; (count = ::recv(socket, bytes.data(), bytes.size(), 0)) > 0;) {
    const std::string request(bytes.data(), static_cast<std::size_t>(count));
    const std::size_t sequence = request.find("CSeq:");
    if (sequence == std::string::npos) return;
    const std::string sdp = request.starts_with("DESCRIBE")
                                ? "v=0\r\nm=video 0 RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\n"
                                  "a=fmtp:96 packetization-mode=1\r\n"
                                : "";
    send_all(socket, fmt::format("RTSP/1.0 200 OK\r\nCSeq: {}\r\nSession: 1\r\nTransport: "
                                 "RTP/AVP/TCP;interleaved=0-1\r\nContent-Length: {}\r\n\r\n{}",
                                 std::stoi(request.substr(sequence + 5)), sdp.size(), sdp));
    if (!request.starts_with("PLAY")) continue;
    const std::size_t path = request.find('/', request.find("//") + 2);
    return play(socket, std::stoi(request.substr(path + 1)), stop);
  }
}

// A session begins with the camera's next key frame. Each camera has its own phase.
void RtspServer::play(int socket, int camera, const std::stop_token& stop) {
  const auto second_key = std::find_if(packets_.begin() + 1, packets_.end(),
                                       [](const Packet& packet) { return packet.is_key; });
  const double gop_ms = static_cast<double>(second_key - packets_.begin()) * period_s_ * 1000;
  const auto phase = static_cast<double>(Random(static_cast<std::uint64_t>(camera)).below(100'000));
  const double begin_ms = std::ceil((now_ms(false) - phase) / gop_ms) * gop_ms + phase;
  {
    const std::lock_guard lock(mutex_);
    sessions_[camera].push_back(begin_ms);
  }
  std::uint64_t sequence = 0;
  for (std::size_t i = 0; !stop.stop_requested(); ++i) {
    const std::size_t index = i % packets_.size();
    const double pts_s = static_cast<double>(i - index) * period_s_ + packets_[index].pts_s;
    const auto payloads = payloads_of(packets_[index].units);
    std::string bytes;
    for (const std::string& payload : payloads) {
      const bool is_last = &payload == &payloads.back();
      bytes += std::string("$\0", 2) + big_endian(12 + payload.size(), 2) +
               big_endian(is_last ? 0x80e0 : 0x8060, 2) + big_endian(++sequence, 2) +
               big_endian(static_cast<std::uint64_t>(std::llround((1 + pts_s) * kRtpClock)), 4) +
               big_endian(1, 4) + payload;
    }
    sleep_until_ms(begin_ms + static_cast<double>(i) * period_s_ * 1000);
    if (!send_all(socket, bytes)) return;
  }
}

std::vector<double> RtspServer::sessions_ms(int camera) {
  const std::lock_guard lock(mutex_);
  return sessions_[camera];
}

double RtspServer::sent_ms(int camera, double time_s, double before_ms) {
  // ffmpeg gives a session's first frame no timestamp, and counts from the second.
  time_s += packets_.at(1).pts_s;
  const double loop_s = static_cast<double>(packets_.size()) * period_s_;
  const double in_loop_s = std::fmod(time_s + period_s_ / 2, loop_s) - period_s_ / 2;
  // When only key frames are decoded, their times are up to two periods late.
  const auto packet = std::ranges::min_element(packets_, {}, [&](const Packet& one) {
    const double late_s = in_loop_s - one.pts_s;
    return one.is_key && late_s > 0 && late_s < 2.5 * period_s_ ? -1 : std::abs(late_s);
  });
  const double offset_s =
      time_s - in_loop_s + static_cast<double>(packet - packets_.begin()) * period_s_;
  double sent_ms = 0;
  for (const double begin_ms : sessions_ms(camera)) {
    if (begin_ms + offset_s * 1000 <= before_ms) sent_ms = begin_ms + offset_s * 1000;
  }
  return sent_ms;
}

}  // namespace hyps::bench
