#include "common/cluster/transport/probe.hpp"

#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>

#include "common/cluster/transport/resolver.hpp"

namespace hyps::bus {

namespace {

// 0, or the errno of the attempt.
int try_address(const addrinfo& address, int timeout_ms) {
  const int fd = ::socket(address.ai_family, address.ai_socktype | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  int error = ::connect(fd, address.ai_addr, address.ai_addrlen) == 0 ? 0 : errno;
  if (error == EINPROGRESS) {
    pollfd wait{fd, POLLOUT, 0};
    error = ETIMEDOUT;
    if (::poll(&wait, 1, timeout_ms) > 0) {
      socklen_t size = sizeof(error);
      if (::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
    }
  }
  ::close(fd);
  return error;
}

}  // namespace

Result<std::string> probe(const std::string& host, int port, int timeout_ms) {
  HYPS_TRY(const auto addresses, Resolver::shared().resolve(host, Milliseconds(timeout_ms)));
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  hints.ai_socktype = SOCK_STREAM;
  int error = EHOSTUNREACH;
  for (const std::string& address : addresses) {
    addrinfo* parsed = nullptr;
    if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &parsed) != 0)
      continue;
    error = try_address(*parsed, timeout_ms);
    ::freeaddrinfo(parsed);
    if (error == 0) return address;
  }
  return Error{ErrorKind::disconnected,
               host + ":" + std::to_string(port) + ": " + std::generic_category().message(error)};
}

}  // namespace hyps::bus
