// Two clusters behind one broker, as deploy/front.conf has it.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <optional>

#include "tests/support/client.hpp"
#include "tests/support/cluster.hpp"
#include "tests/support/pictures.hpp"

namespace hyps::test {
namespace {

void replace(std::string& text, const std::string& what, const std::string& by) {
  const std::size_t at = text.find(what);
  ASSERT_NE(at, std::string::npos) << what;
  text.replace(at, what.size(), by);
}

class Front : public testing::Test {
 protected:
  Front() {
    start_with(north_, "shapes");
    start_with(south_, "faces");
    const int port = free_port().value();
    std::string settings = text_of(source("deploy/front.conf"));
    replace(settings, "listener 1883", fmt::format("listener {}", port));
    replace(settings, "192.168.1.20:1884", fmt::format("127.0.0.1:{}", north_.port()));
    replace(settings, "192.168.1.30:1884", fmt::format("127.0.0.1:{}", south_.port()));
    broker_.emplace(settings, port);
    broker_->start();
    user_.emplace(port);
  }

  static void start_with(Cluster& cluster, const std::string& model) {
    cluster.start_all();
    const Outcome deployed =
        cluster.hyps({"deploy", source("models/shapes.onnx").string(), "--name", model});
    ASSERT_EQ(deployed.code, 0) << deployed.errors;
  }
  [[nodiscard]] std::string label_of(const std::string& job) const {
    return user_->answer_of(job).at("top").at(0).value("label", "");
  }

  const Picture star_ = shipped_pictures().front();
  Cluster north_{workers(1)};
  Cluster south_{workers(1)};
  std::optional<Mosquitto> broker_;
  std::optional<Client> user_;
};

TEST_F(Front, LeadsToTheClusterThatHasTheModel) {
  user_->ask("shapes", "to-north", star_.bytes);
  user_->ask("faces", "to-south", star_.bytes, "door");
  ASSERT_TRUE(user_->wait_answered(60'000)) << broker_->log();
  EXPECT_EQ(label_of("to-north"), star_.label);
  EXPECT_EQ(label_of("to-south"), star_.label);
  EXPECT_EQ(user_->answer_of("to-south").value("source", ""), "door");
  Client northern(north_.port(), "northern");
  EXPECT_TRUE(northern.query("job", "to-north").contains("timeline"));
  EXPECT_TRUE(northern.query("job", "to-south").contains("refused"));
}

TEST_F(Front, AnswersForTheOthersWhileOneHubIsAway) {
  south_.kill("hub");
  ASSERT_TRUE(user_->pump(
      [&] { return user_->online().contains("north") && !user_->online().contains("south"); },
      30'000));
  user_->ask("faces", "waits", star_.bytes);
  user_->ask("shapes", "goes-on", star_.bytes);
  ASSERT_TRUE(user_->pump([&] { return user_->answers().contains("goes-on"); }, 30'000));
  EXPECT_FALSE(user_->answers().contains("waits"));
  south_.start("hub");
  ASSERT_TRUE(user_->wait_answered(60'000));
  EXPECT_EQ(label_of("waits"), star_.label);
}

TEST_F(Front, IsFoundAgainByAClusterWhoseBrokerWasAway) {
  south_.kill("broker");
  south_.start("broker");
  user_->ask("faces", "after", star_.bytes);
  ASSERT_TRUE(user_->wait_answered(60'000)) << broker_->log();
  EXPECT_EQ(label_of("after"), star_.label);
}

}  // namespace
}  // namespace hyps::test
