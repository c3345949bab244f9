#include "common/base/port.hpp"

#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include "common/base/descriptor.hpp"

namespace hyps {
namespace {

bool can_listen(int port, int reuses_address) {
  const Descriptor fd(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  ::setsockopt(fd.number(), SOL_SOCKET, SO_REUSEADDR, &reuses_address, sizeof(reuses_address));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<std::uint16_t>(port));
  return ::bind(fd.number(), reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0 &&
         ::listen(fd.number(), 1) == 0;
}

TEST(FreePort, StaysReservedForAServerThatStartsLater) {
  const int first = free_port(3).value();
  for (int port = first; port < first + 3; ++port) {
    EXPECT_FALSE(can_listen(port, 0)) << "Another search for a free port would take it.";
    EXPECT_TRUE(can_listen(port, 1));
  }
}

}  // namespace
}  // namespace hyps
