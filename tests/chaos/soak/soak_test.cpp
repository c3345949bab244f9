// Steady load while something random is killed every second. HYPS_SOAK_SECONDS says how long,
// HYPS_SEED repeats what is killed when.
#include <cstdio>
#include <random>

#include "common/base/random.hpp"
#include "tests/support/shapes_cluster.hpp"

namespace hyps::test {
namespace {

constexpr int kJobsPerKill = 10;
constexpr std::chrono::milliseconds kJobPeriod{100};

std::uint64_t number_from(const char* variable, std::uint64_t otherwise) {
  const char* given = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe)
  return given == nullptr ? otherwise : std::strtoull(given, nullptr, 10);
}

class Soak : public ShapesCluster {
 protected:
  Soak() : ShapesCluster(workers(4), {"keep_finished_jobs=100000"}) {
    victims_ = cluster_.worker_names();
    victims_.insert(victims_.end(), {"hub", "manager", "broker"});
  }

  void ask() {
    const Picture& picture = pictures_[random_.below(pictures_.size())];
    const std::string job = "soak" + std::to_string(labels_.size());
    labels_[job] = picture.label;
    client_.ask("shapes", job, picture.bytes);
  }
  // Who was killed a second ago is there again; somebody else is not.
  void kill_somebody() {
    revive();
    dead_ = victims_[random_.below(victims_.size())];
    cluster_.kill(dead_);
    ++kills_;
  }
  void revive() {
    if (!dead_.empty()) cluster_.start(dead_);
    dead_.clear();
  }
  // One answer a job, however often it is announced; and the right one.
  void compare() {
    int lost = 0;
    int doubled = 0;
    int wrong = 0;
    for (const auto& [job, label] : labels_) {
      const auto found = client_.answers().find(job);
      if (found == client_.answers().end()) {
        ++lost;
        continue;
      }
      for (const Answer& answer : found->second) {
        if (answer.text != found->second.front().text) ++doubled;
      }
      if (label_of(job) != label) {
        ++wrong;
        std::printf("%s: %s instead of %s\n", job.c_str(), label_of(job).c_str(), label.c_str());
      }
    }
    std::printf("%d kills, %zu jobs accepted: %d lost, %d doubled, %d wrong\n", kills_,
                labels_.size(), lost, doubled, wrong);
    EXPECT_EQ(lost + doubled + wrong, 0);
  }

  const std::uint64_t seed_ = number_from("HYPS_SEED", std::random_device()());
  Random random_{seed_};
  std::vector<std::string> victims_;
  std::string dead_;
  int kills_ = 0;
  std::map<std::string, std::string> labels_;  // by job
};

TEST_F(Soak, NothingIsLostDoubledOrWrong) {
  std::printf("HYPS_SEED=%llu\n", static_cast<unsigned long long>(seed_));
  start_and_deploy();
  const auto seconds = number_from("HYPS_SOAK_SECONDS", 120);
  // Kills and jobs are counted, so a slow machine takes longer instead of testing less.
  for (std::uint64_t second = 0; second < seconds; ++second) {
    const auto begin = Clock::now();
    kill_somebody();
    for (int job = 1; job <= kJobsPerKill; ++job) {
      ask();
      const auto left_ms = (begin + job * kJobPeriod - Clock::now()) / std::chrono::milliseconds(1);
      client_.listen(std::max(1, static_cast<int>(left_ms)));
    }
  }
  revive();
  EXPECT_TRUE(client_.wait_answered(120'000))
      << client_.unanswered().size() << " jobs have no answer; hub:\n"
      << cluster_.log("hub");
  EXPECT_TRUE(client_.listen_and_catch_up(1500));
  compare();
}

}  // namespace
}  // namespace hyps::test
