// A real hub finds a job in an impossible state, restarts, and completes it.
#include <gmock/gmock.h>

#include "common/cluster/store/store.hpp"
#include "tests/support/shapes_cluster.hpp"

namespace hyps::test {
namespace {

using Violation = ShapesCluster;

TEST_F(Violation, RestartsTheHubOnceWithinItsProcess) {
  start_and_deploy();
  for (const auto& worker : cluster_.worker_names()) cluster_.pause(worker);
  client_.ask("shapes", "odd", pictures_[0].bytes);
  // The loss of its worker makes the hub write the job's record, which then names its plan.
  ASSERT_TRUE(client_.wait_query("job", "odd",
                                 [](const json& job) { return job.value("recoveries", 0) > 0; }));
  for (const auto& worker : cluster_.worker_names()) cluster_.kill(worker);
  cluster_.terminate("hub");
  {
    // A result is always written together with the job's outcome.
    const auto store = store::open_rocksdb(cluster_.folder() / "hub");
    ASSERT_TRUE(store.ok()) << store.error().message;
    ASSERT_TRUE(
        (*store)->write({{{"d/odd/@answer", Blob::of("2 " + Digest().hex())}}, {}, {}, true}).ok());
  }
  cluster_.start("hub");
  for (const auto& worker : cluster_.worker_names()) cluster_.start(worker);
  ASSERT_TRUE(client_.wait_answered(30'000)) << cluster_.log("hub");
  EXPECT_EQ(label_of("odd"), pictures_[0].label);
  const std::string log = cluster_.log("hub");
  EXPECT_THAT(
      log, testing::ContainsRegex("hub.invariant_violated.*odd.*a stored result, but no outcome"));
  EXPECT_EQ(log.find("hub.invariant_violated"), log.rfind("hub.invariant_violated"));
  EXPECT_THAT(cluster_.hyps({"get", "status"}).output,
              testing::HasSubstr("internal error with job odd"));
  expect_still_answering();
}

}  // namespace
}  // namespace hyps::test
