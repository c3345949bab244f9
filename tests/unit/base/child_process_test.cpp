#include "common/base/child_process.hpp"

#include <gmock/gmock.h>
#include <unistd.h>

#include <csignal>
#include <thread>

namespace hyps {
namespace {

ChildProcess::Exit exit_of(ChildProcess& child) {
  return child.wait().value_or(ChildProcess::Exit());
}

TEST(ChildProcess, GetsItsStreamsFolderAndEnvironmentAndNothingElse) {
  const Descriptor input = Descriptor::in_memory("in\n");
  const Descriptor output = Descriptor::in_memory();
  const Descriptor leaked(::dup(output.number()));
  const std::string script = "read a; echo $a $B $HOME $PWD; test -e /dev/fd/" +
                             std::to_string(leaked.number()) + " || exit 3";
  auto child = ChildProcess::start({{"sh", "-c", script},
                                    {input.number(), output.number(), 2},
                                    std::vector<std::string>{"B=b"},
                                    "/"})
                   .value();
  EXPECT_EQ(exit_of(child).code, 3);
  EXPECT_EQ(child.pid(), 0);
  EXPECT_EQ(output.tail(99), "in b /\n");
  EXPECT_EQ(output.tail(2), "/\n");
}

TEST(ChildProcess, SaysWhyItCannotStart) {
  EXPECT_EQ(ChildProcess::start({{"no-such-program"}}).error().kind, ErrorKind::not_found);
  EXPECT_FALSE(ChildProcess::start({{"true"}, {0, -1, 2}}));
  const Descriptor errors = Descriptor::in_memory();
  auto child = ChildProcess::start({{"/dev/null"}, {0, 1, errors.number()}}).value();
  EXPECT_EQ(exit_of(child).code, 127);
  EXPECT_EQ(errors.tail(99), "cannot execute /dev/null\n");
}

TEST(ChildProcess, IsKilledOnlyIfItIgnoresTheRequestToStop) {
  auto obedient = ChildProcess::start({{"sleep", "600"}}).value();
  EXPECT_FALSE(obedient.wait(Milliseconds(10)));
  EXPECT_EQ(obedient.stop(std::chrono::minutes(1)).signal, SIGTERM);
  const auto pipe = Descriptor::pipe();
  auto deaf = ChildProcess::start(
                  {{"sh", "-c", "trap '' TERM; echo; exec sleep 600"}, {0, pipe[1].number(), 2}})
                  .value();
  char ready = 0;
  ASSERT_EQ(::read(pipe[0].number(), &ready, 1), 1);
  EXPECT_EQ(deaf.stop(Milliseconds(10)).signal, SIGKILL);
}

TEST(ChildProcess, EndsWithItsOwnerAndWithItsThread) {
  const pid_t gone = ChildProcess::start({{"sleep", "600"}})->pid();
  EXPECT_NE(::kill(gone, 0), 0);
  ChildProcess orphan;
  std::thread([&] {
    const auto pipe = Descriptor::pipe();
    orphan = ChildProcess::start({{"sh", "-c", "echo; exec sleep 600"}, {0, pipe[1].number(), 2}})
                 .value();
    char ready = 0;
    EXPECT_EQ(::read(pipe[0].number(), &ready, 1), 1);
  }).join();
  EXPECT_EQ(exit_of(orphan).signal, SIGKILL);
}

}  // namespace
}  // namespace hyps
