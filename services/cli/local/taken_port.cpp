#include "services/cli/local/taken_port.hpp"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

namespace hyps::cli {

Status check_port(int port, const char* address, const std::string& advice) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) {
    return Error{ErrorKind::io, "no socket: " + std::generic_category().message(errno)};
  }
  const int yes = 1;  // as mosquitto does: connections that are being forgotten are no obstacle
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof(yes));
  sockaddr_in place{};
  place.sin_family = AF_INET;
  ::inet_pton(AF_INET, address, &place.sin_addr);
  place.sin_port = htons(static_cast<std::uint16_t>(port));
  const int bound = ::bind(fd, reinterpret_cast<sockaddr*>(&place), sizeof(place));
  const int reason = errno;
  ::close(fd);
  if (bound == 0) return {};
  return Error{ErrorKind::io,
               fmt::format("port {} of {} {}: {}", port, address,
                           reason == EADDRINUSE
                               ? "is taken by another program"
                               : "cannot be used, " + std::generic_category().message(reason),
                           advice)};
}

}  // namespace hyps::cli
