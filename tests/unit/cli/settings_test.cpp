// What `hyps init` and `hyps join` write into files that people edit too.
#include "services/cli/local/settings.hpp"

#include <gmock/gmock.h>

namespace hyps::cli {
namespace {

TEST(Settings, ReplaceTheirOwnLinesAndKeepAllOthers) {
  const std::string text = "# mine\nmemory: 512M\nid: old\nzone: open\n";
  EXPECT_EQ(with_settings(text, {{"id", "pi-1"}, {"broker_port", 1884}}),
            "# mine\nmemory: 512M\nid: \"pi-1\"\nzone: open\nbroker_port: 1884\n");
}

TEST(Settings, AreTheSameTextWhenWrittenAgain) {
  const Settings settings = {{"id", "pi-1"}, {"broker_password", "a: \"b\" # c\\"}};
  const std::string once = with_settings("threads: 2", settings);
  EXPECT_EQ(with_settings(once, settings), once);
  EXPECT_EQ(with_defaults(once, {{"id", "other"}}), once);
}

TEST(Settings, DefaultsAreForWhatTheFileDoesNotSay) {
  EXPECT_EQ(with_defaults("data_folder: /mnt/ssd\n", {{"data_folder", "/var"}, {"x", 1}}),
            "data_folder: /mnt/ssd\nx: 1\n");
}

TEST(Settings, AreNotMistakenForLongerOrCommentedOnes) {
  EXPECT_EQ(with_settings("id_of: 1\n# id: 2\n", {{"id", "a"}}), "id_of: 1\n# id: 2\nid: \"a\"\n");
}

TEST(WorkerName, DiffersWhereHostNamesAreAlike) {
  // As the board says it: ended by a zero.
  EXPECT_EQ(worker_name("raspberrypi", std::string("10000000abcd3f2a\0", 17)), "raspberrypi-3f2a");
  EXPECT_EQ(worker_name("raspberrypi", "10000000abcd77e1\n"), "raspberrypi-77e1");
}

TEST(WorkerName, IsAHostNameWhereNothingElseIsKnownAndAlwaysFits) {
  EXPECT_EQ(worker_name("pi", ""), "pi");
  EXPECT_EQ(worker_name("pi", "7"), "pi-7");
  EXPECT_EQ(worker_name("küche", "1234"), "k--che-1234");
  EXPECT_EQ(worker_name(std::string(200, 'a'), "12345").size(), 64U);
}

TEST(ListenerPort, IsTheFirstListeners) {
  EXPECT_EQ(page_port("listener 1884\nlistener 8080\nprotocol websockets\n"), 8080);
  EXPECT_EQ(page_port("listener 1884\n# protocol websockets\n"), std::nullopt);
  const auto port = listener_port("# listener 1\n  listener 1884 0.0.0.0\nlistener 9001\n");
  ASSERT_TRUE(port.ok());
  EXPECT_EQ(*port, 1884);
  for (const char* text : {"", "listener\n", "listener no\n", "listener 70000\n", "port 1883\n"}) {
    EXPECT_FALSE(listener_port(text).ok()) << text;
  }
}

}  // namespace
}  // namespace hyps::cli
