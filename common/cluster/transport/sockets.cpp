#include "common/cluster/transport/sockets.hpp"

#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <linux/tcp.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstring>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>
#include <system_error>

namespace hyps::bus {

namespace {

constexpr std::size_t kHead = 2304;          // what the kernel takes for a small message itself
constexpr std::uint32_t kNoRoundTrip = ~0U;  // the kernel's word for none yet

int peer_port(int fd) {
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&address), &size) != 0) return -1;
  if (address.ss_family == AF_INET) {
    return ntohs(reinterpret_cast<const sockaddr_in&>(address).sin_port);
  }
  if (address.ss_family == AF_INET6) {
    return ntohs(reinterpret_cast<const sockaddr_in6&>(address).sin6_port);
  }
  return -1;
}

bool is_connected_to(int fd, const addrinfo* addresses) {
  sockaddr_storage peer{};
  socklen_t size = sizeof(peer);
  if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) return false;
  for (const addrinfo* one = addresses; one != nullptr; one = one->ai_next) {
    if (one->ai_addrlen == size && std::memcmp(one->ai_addr, &peer, size) == 0) return true;
  }
  return false;
}

// What the peer has acknowledged, and what waits for that.
std::uint64_t written_into(int fd) {
  tcp_info info{};
  socklen_t size = sizeof(info);
  int waiting = 0;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return 0;
  if (::ioctl(fd, SIOCOUTQ, &waiting) != 0) return 0;
  return info.tcpi_bytes_acked + static_cast<std::uint64_t>(waiting);
}

}  // namespace

Sockets::Sockets(int port, const std::string& host) {
  std::error_code error;  // without /proc messages are only slower
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end;
       !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    int fd = -1;
    std::from_chars(name.data(), name.data() + name.size(), fd);
    if (fd >= 0 && peer_port(fd) == port) sockets_.push_back({fd, written_into(fd)});
  }
  addrinfo* found = nullptr;
  if (sockets_.size() < 2 || host.empty() ||
      ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), nullptr, &found) != 0) {
    return;
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> addresses(found, ::freeaddrinfo);
  const auto leads_there = [&](const Socket& socket) { return is_connected_to(socket.fd, found); };
  if (std::ranges::any_of(sockets_, leads_there)) std::erase_if(sockets_, std::not_fn(leads_there));
}

void Sockets::send_without_delay() const {
  const int on = 1;
  for (const Socket& socket : sockets_) {
    ::setsockopt(socket.fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  }
}

void Sockets::count_written() {
  for (Socket& socket : sockets_) {
    const std::uint64_t now = written_into(socket.fd);
    if (now <= socket.written) continue;  // also of one that is closed
    unwritten_ -= std::min(unwritten_, now - socket.written);
    socket.written = now;
  }
}

void Sockets::handed(std::size_t bytes) {
  unwritten_ += bytes;
  since_look_ += bytes + kHead;
  is_asked_again_ = false;
}

Through Sockets::through() const {
  Through all;
  for (const Socket& socket : sockets_) {
    tcp_info info{};
    socklen_t size = sizeof(info);
    if (::getsockopt(socket.fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) continue;
    all.sent += info.tcpi_bytes_acked;
    all.received += info.tcpi_bytes_received;
    if (info.tcpi_min_rtt == 0 || info.tcpi_min_rtt == kNoRoundTrip) continue;
    const double round_trip_s = info.tcpi_min_rtt * 1e-6;
    const bool is_first = all.round_trip_s == 0;
    all.round_trip_s = is_first ? round_trip_s : std::min(all.round_trip_s, round_trip_s);
  }
  return all;
}

// While little was handed over since the last look, what is written by now does not matter. Who
// asks again without having handed over anything waits for more room.
Room Sockets::room() {
  const bool is_known = since_look_ > 0 && since_look_ <= free_ / 8 && !is_asked_again_;
  is_asked_again_ = true;
  if (!is_known) look();
  if (capacity_ == 0) return {};
  return {free_ - std::min<std::size_t>(free_, unwritten_), capacity_};
}

// The kernel counts its own structures too: a quarter is left to them.
void Sockets::look() {
  count_written();
  std::size_t limit = 0;
  std::size_t waiting = 0;
  for (const Socket& socket : sockets_) {
    std::array<std::uint32_t, SK_MEMINFO_VARS> memory{};
    socklen_t size = sizeof(memory);
    if (::getsockopt(socket.fd, SOL_SOCKET, SO_MEMINFO, memory.data(), &size) != 0) continue;
    limit = std::max<std::size_t>(limit, memory[SK_MEMINFO_SNDBUF]);
    waiting = std::max<std::size_t>(waiting, memory[SK_MEMINFO_WMEM_QUEUED]);
  }
  free_ = (limit - std::min(waiting, limit)) / 4 * 3;
  capacity_ = limit / 4 * 3;
  since_look_ = 0;
}

}  // namespace hyps::bus
