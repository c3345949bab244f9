// Workers on other processors, with other libraries or of another version are not accused, and a
// liar among them is.
#include "lying_worker.hpp"
#include "tests/support/shapes_cluster.hpp"

namespace hyps::test {
namespace {

constexpr const char* kNoReleases =
    "no earlier release starts here; run tests/material/build_release.py";

// The workers of earlier releases that start on this Debian: those beside the checkout, or else
// those that tests/material/build_release.py made.
std::vector<std::string> released_workers() {
  std::vector<std::string> found;
  const auto search = [&](const std::filesystem::path& folder) {
    std::error_code error;
    for (const auto& release : std::filesystem::directory_iterator(folder / "released", error)) {
      const auto worker = release.path() / "bin" / "hyps-worker";
      const bool starts = std::filesystem::exists(worker) &&
                          run_program({worker.string(), "--print-config"}).code == 0;
      if (starts) found.push_back(worker.string());
    }
  };
  for (const auto& beside : std::filesystem::directory_iterator(source_dir().parent_path())) {
    search(beside.path());
  }
  if (found.empty()) search(source_dir() / "build/material");
  std::sort(found.begin(), found.end());
  if (found.empty()) found.emplace_back();  // The test then reports that it is skipped.
  return found;
}

bool is_before_durability_option(const std::filesystem::path& programs) {
  const std::string version = run_program({(programs / "hyps").string(), "--version"}).output;
  return version.starts_with("0.1.") || version.starts_with("0.2.");
}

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

class MixedReleases : public Mixed, public testing::WithParamInterface<std::string> {};
INSTANTIATE_TEST_SUITE_P(Each, MixedReleases, testing::ValuesIn(released_workers()));

TEST_P(MixedReleases, NobodyOfAnEarlierReleaseIsAccused) {
  const std::string worker = GetParam();
  if (worker.empty()) GTEST_SKIP() << kNoReleases;
  run_other("w3", "'" + worker + "'");
  cluster_.start_all();
  ASSERT_TRUE(client_.wait_workers_online(3));
  ask_all({});
}

TEST_P(MixedReleases, AStreamIsServedBesideEachServiceOfAnEarlierRelease) {
  const std::filesystem::path released = std::filesystem::path(GetParam()).parent_path();
  if (released.empty()) GTEST_SKIP() << kNoReleases;
  for (const std::string old : {"worker", "manager", "hub"}) {
    SCOPED_TRACE(old);
    Cluster cluster(workers(3, "64M"));
    const std::string command =
        fmt::format("shift {}; HYPS_METRICS_PORT=0 exec '{}/hyps-{}' \"$@\"", old == "hub" ? 4 : 3,
                    released.string(), old);
    cluster.run_under(old == "worker" ? "w3" : old,
                      {"env", "HOME=" + cluster.home().string(), "sh", "-c", command, "sh"});
    cluster.start_all();
    Client client(cluster.port());
    ASSERT_TRUE(client.wait_workers_online(3));
    const std::string model = source("models/shapes.onnx");
    ASSERT_EQ(cluster.hyps({"deploy", model, "--keep", "newest"}).code, 0);
    for (const Picture& picture : pictures_) {
      client.ask("shapes", picture.file, picture.bytes);
      ASSERT_TRUE(client.wait_answered(60'000)) << cluster.log("hub");
      EXPECT_EQ(client.answer_of(picture.file).at("top").at(0).at("label"), picture.label);
    }
    const bool is_refused = old == "hub" && is_before_durability_option(released);
    EXPECT_EQ(cluster.hyps({"deploy", model, "--durability", "none"}).code, is_refused ? 4 : 0);
  }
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
