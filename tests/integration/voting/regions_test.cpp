// Replicas vote on each window separately.
#include <gtest/gtest.h>

#include "common/base/json.hpp"
#include "lying_worker.hpp"
#include "tests/support/client.hpp"
#include "tests/support/pictures.hpp"

namespace hyps::test {
namespace {

TEST(Windows, AReplicaThatIsWrongOnOneWindowIsIdentified) {
  Cluster cluster(workers(2, "64M"));
  Client client(cluster.port());
  cluster.start_all();
  // Every job has the same image, so the same values mean the same window.
  const auto window = std::make_shared<std::vector<float>>();
  const Lie on_one_window = [window](std::span<float> values) {
    if (window->empty()) window->assign(values.begin(), values.end());
    if (std::ranges::equal(values, *window)) wrong_values(values);
  };
  const LyingWorker faulty(cluster, "faulty", on_one_window, /*safe_zone=*/true);
  ASSERT_TRUE(client.wait_workers_online(3));
  const std::string model = source("models/traffic.onnx");
  const std::string frame = cluster.folder() / "frame.jpg";
  ASSERT_EQ(run_program(
                {"ffmpeg", "-ss", "5", "-i", source("models/traffic.mp4"), "-frames:v", "1", frame})
                .code,
            0);
  const Outcome deployed = cluster.hyps({"deploy", model, "--windows", "2x2", "--replicas", "3"});
  ASSERT_EQ(deployed.code, 0) << deployed.errors;
  // A replica that is still loading would miss the vote.
  ASSERT_TRUE(client.wait_query("partitions", "", [](const json& reply) {
    return reply.dump().find("assigned") == std::string::npos;
  }));

  const json alone = parse_json(
      cluster.hyps({"run", model, "--windows", "2x2", "--input", frame, "-o", "json"}).output);
  EXPECT_FALSE(alone.at("detections").empty());
  // One job may not be enough. A replica that is behind with its votes is skipped, and a late vote
  // is waived if its worker is needed for the next task.
  std::set<std::string> disputed;
  for (int number = 0; disputed.empty(); ++number) {
    ASSERT_LT(number, 20) << "the faulty worker was not identified\n" << cluster.log("hub");
    const std::string job = "job" + std::to_string(number);
    client.ask("traffic", job, read_file(frame, 1U << 20U).value());
    ASSERT_TRUE(client.wait_answered(60'000)) << cluster.log("hub");
    EXPECT_EQ(client.answer_of(job).at("detections"), alone.at("detections"));
    EXPECT_GE(client.answer_of(job).at("votes"), 5);
    const json votes = client.query("votes");
    for (const json& verdict : votes.at("verdicts")) {
      if (verdict.at("differ").empty()) continue;
      EXPECT_EQ(verdict.at("differ"), json::array({"faulty"}));
      disputed.insert(verdict.at("partition").get<std::string>());
    }
  }
  EXPECT_EQ(disputed.size(), 1U);
  EXPECT_TRUE(disputed.begin()->starts_with("windows["));
  const json votes = client.query("votes");
  for (const json& worker : votes.at("workers")) {
    EXPECT_EQ(worker.at("quarantined"), worker.at("worker") == "faulty") << worker;
  }
}

}  // namespace
}  // namespace hyps::test
