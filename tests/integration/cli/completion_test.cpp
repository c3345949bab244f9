// What a bash makes of a Tab, and the manual page.
#include <gmock/gmock.h>

#include "tests/support/program.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;

class Completion : public testing::Test {
 protected:
  // The line after `typed` and a Tab in a bash whose keys come from a pipe; Ctrl-T notes the line.
  std::string after_tab(const std::string& typed) {
    const std::string note = (folder_.path() / "line").string();
    std::ofstream(folder_.path() / "keys")
        << "cd " << folder_.path().string() << "\n"
        << "source <(hyps completion bash)\n"
        << R"(bind -x '"\C-t": printf "%s" "$READLINE_LINE" >)" << note << "'\n"
        << typed << "\t\x14\x15";
    const Outcome bash = run_program(
        {"env", "PATH=" + bin_dir().string() + ":/usr/bin:/bin", "TERM=dumb", "bash", "-c",
         "exec bash --norc --noprofile -i <" + (folder_.path() / "keys").string()});
    EXPECT_EQ(bash.code, 0) << bash.errors;
    return text_of(note);
  }
  const TemporaryFolder folder_;
};

TEST_F(Completion, BashKnowsVerbsOptionsChoicesAndFiles) {
  std::ofstream(folder_.path() / "my photo.jpg") << "x";
  EXPECT_EQ(after_tab("hyps infe"), "hyps infer ");
  EXPECT_EQ(after_tab("hyps help dep"), "hyps help deploy ");
  EXPECT_EQ(after_tab("hyps deploy --obj"), "hyps deploy --objective ");
  EXPECT_EQ(after_tab("hyps deploy --objective th"), "hyps deploy --objective throughput ");
  EXPECT_EQ(after_tab("hyps deploy --objective=th"), "hyps deploy --objective=throughput ");
  EXPECT_EQ(after_tab("hyps --broker pi:1884 get w"), "hyps --broker pi:1884 get workers ");
  EXPECT_EQ(after_tab("hyps make-model vgg"), "hyps make-model vgg16 ");
  EXPECT_EQ(after_tab("hyps infer my"), "hyps infer my\\ photo.jpg ");
  EXPECT_EQ(after_tab("hyps infer --timeout "), "hyps infer --timeout ") << "a number, no file";
}

// The package has it as a file, which no program of another machine can make while it is built.
TEST_F(Completion, TheCommittedManualPageIsWhatTheProgramSays) {
  const Outcome manual = run_program(hyps_command(folder_.path(), {"manual"}));
  EXPECT_TRUE(manual.output == text_of(source("deploy/package/hyps.1")))
      << "build/release/bin/hyps manual >deploy/package/hyps.1";
  const Outcome man = run_program({"env", "LC_ALL=C.UTF-8", "MANWIDTH=100", "man", "--warnings",
                                   "-l", source("deploy/package/hyps.1").string()});
  if (man.code == -1 || man.code == 127) GTEST_SKIP() << "no man: deploy/install.sh test";
  EXPECT_EQ(man.errors, "");
  EXPECT_THAT(man.output, HasSubstr("hyps deploy model"));
}

}  // namespace
}  // namespace hyps::test
