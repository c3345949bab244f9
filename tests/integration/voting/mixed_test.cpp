// Workers on other processors or with other libraries are not accused, and a liar among them is.
#include "lying_worker.hpp"
#include "tests/support/shapes_cluster.hpp"

namespace hyps::test {
namespace {

class Mixed : public ShapesCluster {
 protected:
  Mixed() : ShapesCluster(workers(3, "8M")) {}

  // This command in the place of "env HOME=… hyps-worker".
  void run_other(const std::string& name, const std::string& command) {
    cluster_.run_under(name, {"sh", "-c", "shift 3; exec " + command + " \"$@\"", "sh"});
  }

  void ask_all(const std::vector<std::string>& lying) {
    // A quorum would leave out the very worker that differs from the others.
    deploy({"--replicas", "3", "--replica-mode", "all", "--memory", "6M"});
    for (const Picture& picture : pictures_) client_.ask("shapes", picture.file, picture.bytes);
    ASSERT_TRUE(client_.wait_answered(60'000)) << cluster_.log("hub");
    for (const Picture& picture : pictures_) EXPECT_EQ(label_of(picture.file), picture.label);
    const auto is_judged = [&](const json& votes) {
      return std::all_of(votes.at("workers").begin(), votes.at("workers").end(), [](const json& w) {
        return w.at("agreements").get<int>() + w.at("lies").get<int>() > 0;
      });
    };
    EXPECT_TRUE(client_.wait_query("votes", "", is_judged)) << client_.query("votes");
    for (const json& worker : client_.query("votes").at("workers")) {
      const bool lies =
          std::count(lying.begin(), lying.end(), worker.at("worker").get<std::string>()) > 0;
      EXPECT_EQ(worker.at("lies").get<int>() > 0, lies) << worker;
    }
  }
};

TEST_F(Mixed, NobodyOnAnotherProcessorOrWithAnotherLibraryIsAccused) {
  cluster_.run_under("w2", {"env", "HYPS_ENGINE=xnnpack"});
  cluster_.run_under("w3", {"env", "ONEDNN_MAX_CPU_ISA=SSE41"});
  cluster_.start_all();
  ASSERT_TRUE(client_.wait_workers_online(3));
  ask_all({});
}

TEST_F(Mixed, ALiarOnAnotherProcessorIsNamed) {
  for (const char* honest : {"w1", "w2", "w3"}) {
    cluster_.run_under(honest, {"env", "ONEDNN_MAX_CPU_ISA=SSE41"});
  }
  cluster_.start_all();
  const LyingWorker liar(cluster_, "liar", wrong_values);
  ASSERT_TRUE(client_.wait_workers_online(4));
  ask_all({"liar"});
}

TEST_F(Mixed, ALiarAmongPisAndPcsIsNamed) {
  const char* worker = std::getenv("HYPS_ARM64_WORKER");  // NOLINT(concurrency-mt-unsafe)
  if (worker == nullptr) GTEST_SKIP() << "tests/arm64.sh runs this with a worker for Raspberry Pis";
  run_other("w2", worker);
  run_other("w3", worker);
  cluster_.start_all();
  const LyingWorker liar(cluster_, "liar", wrong_values);
  ASSERT_TRUE(client_.wait_workers_online(4));
  ask_all({"liar"});
}

}  // namespace
}  // namespace hyps::test
