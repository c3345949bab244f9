#include "services/broker/session_file.hpp"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/descriptor.hpp"

namespace hyps::broker {
namespace {

TEST(SessionFiles, ADamagedOrUnsoundVersionLeavesThePreviousOne) {
  const int fd = ::memfd_create("sessions", MFD_CLOEXEC);
  const Saved first{{{"a", "alice", {{"hyps/+/output", 1}}, 5}}, {true, "ab", {"live"}}};
  SessionFile file(fd);
  ASSERT_TRUE(file.write({{{"a much longer name"}}}) && file.write(first) && file.write({{{"b"}}}));
  EXPECT_EQ(SessionFile(fd).saved().sessions.at(0).id, "b");
  ASSERT_EQ(::pwrite(fd, "torn", 4, 9), 4);
  EXPECT_EQ(SessionFile(fd).saved(), first);
  ASSERT_TRUE(SessionFile(fd).write({{{"c", "", {{"a/#/b", 1}}}}}));
  EXPECT_EQ(SessionFile(fd).saved(), first);
  ::close(fd);
  EXPECT_FALSE(SessionFile(-1).write(first));
}

TEST(SessionFiles, TheFileOfRelease070Opens) {
  const Descriptor file = Descriptor::in_memory(
      R"({"sessions":[{"filters":{"hyps/a/output":1},"id":"a","seen_day":5}],"version":1})"
      "\n");
  const Saved saved = SessionFile(file.number()).saved();
  EXPECT_TRUE(saved.sessions.at(0).gets_results);
  EXPECT_FALSE(saved.rules.is_known);
}

}  // namespace
}  // namespace hyps::broker
