#include "common/cluster/transport/resolver.hpp"

#include <gmock/gmock.h>

#include <atomic>
#include <future>
#include <thread>

namespace hyps::bus {
namespace {

using namespace std::chrono_literals;
using testing::ElementsAre;

TEST(Resolver, NamesASilentServerAndUsesItsLateReply) {
  std::promise<void> reply;
  Resolver resolver([replied = reply.get_future().share()](const std::string&) {
    replied.wait();
    return std::vector<std::string>{"192.0.2.1"};
  });
  EXPECT_THAT(resolver.resolve("hub.local", 10ms).error().message,
              testing::HasSubstr("the DNS server does not reply"));
  EXPECT_THAT(*resolver.resolve("192.0.2.7", 0ms), ElementsAre("192.0.2.7"));
  reply.set_value();
  EXPECT_THAT(*resolver.resolve("hub.local", 60'000ms), ElementsAre("192.0.2.1"));
}

TEST(Resolver, KeepsTheLastGoodAddressAndBacksOff) {
  const auto lookups = std::make_shared<std::atomic<int>>(0);
  Resolver resolver([lookups](const std::string&) -> Resolver::Addresses {
    const int lookup = ++*lookups;
    if (lookup == 2) return invalid("the server has failed");
    return std::vector<std::string>{"192.0.2." + std::to_string(lookup)};
  });
  const auto begin = std::chrono::steady_clock::now();
  for (std::string address = "192.0.2.1"; address == "192.0.2.1";) {
    const auto found = resolver.resolve("hub.local", 60'000ms);
    ASSERT_TRUE(found.ok());
    address = found->at(0);
    std::this_thread::sleep_for(1ms);
  }
  EXPECT_EQ(*lookups, 3);
  EXPECT_GE(std::chrono::steady_clock::now() - begin, 250ms + 500ms);
}

}  // namespace
}  // namespace hyps::bus
