// A camera that takes three pictures for each that the cluster computes. HYPS_CAMERA_ROUNDS
// sets how often it does so.
#include <cstdlib>

#include "tests/support/shapes_cluster.hpp"

namespace hyps::test {
namespace {

class Camera : public ShapesCluster {
 protected:
  Camera() : ShapesCluster(workers(1, "32M")) {}

  static std::size_t rounds() {
    const char* given = std::getenv("HYPS_CAMERA_ROUNDS");  // NOLINT(concurrency-mt-unsafe)
    return given == nullptr ? 100 : std::stoul(given);
  }
  // A network that takes longer for a picture than the picture for its way.
  void deploy_slow_model() {
    const std::string file = (cluster_.folder() / "slow.onnx").string();
    ASSERT_EQ(cluster_.hyps({"make-model", "squeezenet1_1", "-o", file}).code, 0);
    const Outcome deployed = cluster_.hyps({"deploy", file, "--keep", "newest"});
    ASSERT_EQ(deployed.code, 0) << deployed.errors;
  }
  std::string take_picture() {
    std::string job = "p" + std::to_string(taken_);
    client_.ask("slow", job, pictures_[taken_++ % pictures_.size()].bytes, "door");
    return job;
  }
  [[nodiscard]] std::size_t count(const std::string& state) const {
    std::size_t count = 0;
    for (const auto& [job, answers] : client_.answers()) {
      count += answers.front().body.value("state", "") == state ? 1 : 0;
    }
    return count;
  }

  std::size_t taken_ = 0;
};

TEST_F(Camera, IsAnsweredEveryPictureAndTheLastOneIsComputed) {
  cluster_.start_all();
  ASSERT_TRUE(client_.wait_workers_online(1));
  deploy_slow_model();
  std::string last;
  for (std::size_t computed = 1; computed <= rounds(); ++computed) {
    for (int i = 0; i < 3; ++i) last = take_picture();
    ASSERT_TRUE(client_.pump([&] { return count("done") >= computed; }, 60'000))
        << cluster_.log("hub");
  }
  ASSERT_TRUE(client_.wait_answered(60'000)) << cluster_.log("hub");

  const std::size_t superseded = count("superseded");
  std::printf("%zu pictures, %zu superseded\n", taken_, superseded);
  EXPECT_EQ(client_.answers().size(), taken_);
  EXPECT_EQ(count("done") + superseded, taken_);
  EXPECT_EQ(client_.answer_of(last).at("state"), "done");
  EXPECT_EQ(client_.answer_of(last).at("source"), "door");
  // Two of three, but for those that found the cluster idle.
  EXPECT_LE(superseded, taken_ * 2 / 3);
  EXPECT_GE(superseded, taken_ / 2);
  EXPECT_EQ(client_.query("status").at("jobs_superseded"), superseded);
}

}  // namespace
}  // namespace hyps::test
