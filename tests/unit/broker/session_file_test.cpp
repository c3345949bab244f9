#include "services/broker/session_file.hpp"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

namespace hyps::broker {
namespace {

TEST(SessionFiles, ADamagedOrUnsoundVersionLeavesThePreviousOne) {
  const int fd = ::memfd_create("sessions", MFD_CLOEXEC);
  const std::vector<bus::plugin::Session> first{{"a", "alice", {{"hyps/+/output", 1}}, 5}};
  SessionFile file(fd);
  ASSERT_TRUE(file.write({{"a much longer name"}}) && file.write(first) && file.write({{"b"}}));
  EXPECT_EQ(SessionFile(fd).sessions().at(0).id, "b");
  ASSERT_EQ(::pwrite(fd, "torn", 4, 9), 4);
  EXPECT_EQ(SessionFile(fd).sessions(), first);
  ASSERT_TRUE(SessionFile(fd).write({{"c", "", {{"a/#/b", 1}}}}));
  EXPECT_EQ(SessionFile(fd).sessions(), first);
  ::close(fd);
  EXPECT_FALSE(SessionFile(-1).write(first));
}

}  // namespace
}  // namespace hyps::broker
