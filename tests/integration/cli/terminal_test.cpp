// What `hyps up` and `hyps watch` do on a terminal of 80 x 24.
#include <fcntl.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <termios.h>
#include <unistd.h>

#include <array>

#include "up.hpp"

namespace hyps::test {
namespace {

class Terminal : public Up {
 protected:
  void SetUp() override {
    ASSERT_GE(terminal_, 0);
    ASSERT_EQ(::unlockpt(terminal_), 0);
    const winsize size{24, 80, 0, 0};
    ASSERT_EQ(::ioctl(terminal_, TIOCSWINSZ, &size), 0);
  }
  void TearDown() override { ::close(terminal_); }

  Process run_on_terminal(const std::vector<std::string>& words) {
    std::array<char, 64> device{};
    EXPECT_EQ(::ptsname_r(terminal_, device.data(), device.size()), 0);
    auto command = hyps_command(home_.path(), words);
    command.insert(command.begin(),
                   {"sh", "-c", R"(exec setsid --ctty --wait "$@" <>"$0" >&0)", device.data()});
    return {command, home_.path() / "terminal.log"};
  }
  // Returns what has been printed before `end`.
  [[nodiscard]] std::string read_until(const std::string& end) const {
    std::string text;
    pollfd readable{terminal_, POLLIN, 0};
    for (char letter = 0; !text.ends_with(end); text += letter) {
      if (::poll(&readable, 1, 60'000) != 1 || ::read(terminal_, &letter, 1) != 1) {
        ADD_FAILURE() << "'" << end << "' does not follow: " << text;
        break;
      }
    }
    std::erase(text, '\r');
    return text;
  }
  void press(char key) const { EXPECT_EQ(::write(terminal_, &key, 1), 1); }
  [[nodiscard]] bool echoes() const {
    termios mode{};
    return ::tcgetattr(terminal_, &mode) == 0 && (mode.c_lflag & ECHO) != 0;
  }

  const int terminal_ = ::posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
};

TEST_F(Terminal, WatchShowsEveryWorkerAndQuitsOnQEvenIfTheHubIsSilent) {
  start({"--workers", "4"});
  ASSERT_EQ(hyps({"deploy", source("models/shapes.onnx").string()}).code, 0);
  ASSERT_EQ(hyps({"infer", source("models/images").string()}).code, 0);
  Process watch = run_on_terminal({"watch"});
  const std::string screen = read_until("Press q to quit.");
  EXPECT_LT(std::ranges::count(screen, '\n'), 24) << screen;
  for (const char* text : {"\nw1 ", "\nw2 ", "\nw3 ", "\nw4 ", "h01.1", "triangle"})
    EXPECT_THAT(screen, testing::HasSubstr(text));
  EXPECT_FALSE(echoes());
  ASSERT_GT(pid_of("hub"), 0);
  ::kill(pid_of("hub"), SIGSTOP);
  EXPECT_THAT(read_until("out of date"), testing::HasSubstr("The tables below"));
  press('q');
  EXPECT_EQ(watch.wait_ms(10'000), 0);
  ::kill(pid_of("hub"), SIGCONT);
  EXPECT_TRUE(echoes());
}

TEST_F(Terminal, UpPrintsEachAddressOnce) {
  up_ = run_on_terminal({"up", "--workers", "1", "--dir", (home_.path() / "up").string()});
  const std::string text = read_until("The cluster is up");
  const std::string first = text.substr(0, text.find('\n'));
  EXPECT_THAT(first, testing::StartsWith("Dashboard and HTTP API: http://"));
  EXPECT_EQ(text.find(first.substr(first.rfind(' ') + 1), first.size()), std::string::npos) << text;
  press('\x03');
  EXPECT_EQ(up_.wait_ms(30'000), 0);
}

}  // namespace
}  // namespace hyps::test
