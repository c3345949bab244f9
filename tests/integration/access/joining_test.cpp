// Machines that join with a token, and what their certificates let them claim.
#include <gmock/gmock.h>

#include <chrono>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>

#include "tests/integration/access/guarded_cluster.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;

class JoinedCluster : public GuardedCluster {
 protected:
  [[nodiscard]] Outcome token(std::vector<std::string> words, const std::string& folder) const {
    words.insert(words.begin(), "token");
    words.insert(words.end(), {"--folder", folder});
    return run_program(hyps_command(folder_.path(), words));
  }
  [[nodiscard]] std::string authority() const {
    return std::filesystem::path(guarded_.certificate("hub")).parent_path().parent_path();
  }
  [[nodiscard]] Outcome fetch(const std::string& text, const std::string& name) const {
    return token({"fetch", "127.0.0.1:" + port_, text, "--name", name}, folder_.path() / name);
  }
  // Returns false if the text has not appeared after a minute.
  template <typename Text>
  static bool appears(const std::string& part, const Text& text) {
    for (int i = 0; i < 600; ++i, std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
      if (text().find(part) != std::string::npos) return true;
    }
    return false;
  }

  const std::string port_ = std::to_string(free_port().value());
};

TEST_F(JoinedCluster, AnOpenTokenKeepsItsWorkerInTheOpenZone) {
  const std::string text =
      nlohmann::json::parse(token({"create", "--zone", "open", "-o", "json"}, authority()).output)
          .at("token");
  services_.emplace_back(
      hyps_command(folder_.path(), {"token", "serve", "--folder", authority(), "--port", port_}),
      log("join"));
  EXPECT_THAT(fetch(std::string(32, '0') + text.substr(32), "x").errors,
              HasSubstr("is not the machine that created this token"));
  EXPECT_THAT(fetch(text.substr(0, 33) + std::string(32, '0'), "x").errors, HasSubstr("expired"));
  EXPECT_THAT(fetch(text, "worker-1").errors, HasSubstr("another machine is called worker-1"));
  for (const std::string name : {"sealed", "unsealed"}) {
    const Outcome fetched = fetch(text, name);
    ASSERT_EQ(fetched.output, "open\n") << fetched.errors;
    start(name, "hyps-worker",
          {"id=" + name, "memory=64M", "zone=safe", "threads=1",
           "broker_certificate=" + (folder_.path() / name / name / (name + ".crt")).string(),
           name == "sealed" ? "broker_sealing=auto" : "broker_sealing=off",
           "cache_dir=" + (folder_.path() / name / "cache").string()});
  }
  const auto hubs_log = [&] { return text_of(log("hub")); };
  ASSERT_TRUE(appears("worker.hello worker=sealed", hubs_log)) << text_of(log("sealed"));
  ASSERT_TRUE(appears("seal.refused from=hyps/w/unsealed/", hubs_log)) << hubs_log();
  const std::string workers = hyps("operator", {"get", "workers"}).output;
  EXPECT_THAT(workers, testing::ContainsRegex("\nsealed +online +open"));
  EXPECT_THAT(workers, testing::Not(HasSubstr("unsealed")));

  EXPECT_EQ(token({"revoke", "all"}, authority()).code, 0);
  EXPECT_NE(token({"fetch", "127.0.0.1:" + port_, text, "--name", "late", "--timeout", "0"},
                  folder_.path() / "late")
                .code,
            0);
}

}  // namespace
}  // namespace hyps::test
