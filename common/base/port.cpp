#include "common/base/port.hpp"

#include <netinet/in.h>
#include <sys/socket.h>

#include <mutex>
#include <random>
#include <vector>

#include "common/base/descriptor.hpp"

namespace hyps {

namespace {

constexpr int kLowest = 15'000;
constexpr int kCount = 17'000;
constexpr int kAttempts = 1000;

// The socket is bound but does not listen. Its number is -1 if the port is in use.
Descriptor hold(int port) {
  Descriptor fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  if (::bind(fd.number(), reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0)
    return Descriptor();
  const int on = 1;
  ::setsockopt(fd.number(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  return fd;
}

void keep_until_exit(std::vector<Descriptor> holders) {
  static std::mutex mutex;
  static std::vector<Descriptor> all;
  const std::scoped_lock lock(mutex);
  for (Descriptor& holder : holders) all.push_back(std::move(holder));
}

}  // namespace

Result<int> free_port(int count) {
  std::random_device random;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const int first = kLowest + static_cast<int>(random() % kCount);
    std::vector<Descriptor> holders;
    for (int port = first; port < first + count; ++port) {
      if (Descriptor holder = hold(port); holder.number() >= 0)
        holders.push_back(std::move(holder));
    }
    if (std::ssize(holders) < count) continue;
    keep_until_exit(std::move(holders));
    return first;
  }
  return Error{ErrorKind::io, "no free port on the loopback"};
}

}  // namespace hyps
