// Plans with windows and crops. Every list that a fake worker makes has three regions.
#include <gmock/gmock.h>

#include "common/plan/partition/regions.hpp"
#include "services/hub/storage/keys.hpp"
#include "tests/unit/hub/world.hpp"

namespace hyps::hub {
namespace {

class Windows : public testing::Test {
 protected:
  static Config sharing_config() {
    Config config = counted_config();
    config.share_inputs_above = 0;
    return config;
  }

  // Both workers run the networks, and w1 runs the other steps.
  Windows() : w(sharing_config()) {
    const partition::Partition network = uncut_plan().partitions[1];
    w.plan.partitions =
        partition::region_partitions({{"windows", network, 5}, {"crops", network, 4}}, {}, {});
    for (const char* id : {"w1", "w2"}) {
      w.add_worker(id, true);
      w.workers.at(id).do_everything();
      for (const Event& event : w.workers.at(id).hello()) w.step(event);
    }
    w.deploy();
    protocol::SetRoutes routes{w.plan.id(), {}, ""};
    for (const partition::Partition& part : w.plan.partitions) {
      routes.routes.push_back({part.name, WorkerId("w1"), 100});
      if (part.max_regions > 0) routes.routes.push_back({part.name, WorkerId("w2"), 101});
    }
    w.from_manager(routes);
    w.run_dry();
    w.load_next();
  }

  void run_until_stored(const std::string& tensor) {
    while (w.state().tensors.find(JobId("job"), tensor) == nullptr) ASSERT_TRUE(w.deliver_next());
  }
  // The job must give the result of an undisturbed one.
  void expect_right_result() {
    w.settle();
    w.infer("undisturbed");
    w.settle();
    ASSERT_EQ(w.answers("job").size(), 1U);
    EXPECT_EQ(w.answers("job")[0]["state"], "done");
    EXPECT_EQ(w.answers("job")[0]["top"], w.answers("undisturbed").at(0)["top"]);
  }
  // How often each of the partition's first four tasks was computed.
  [[nodiscard]] std::vector<int> runs_of(const std::string& partition) const {
    std::vector<int> runs(4);
    for (int i = 0; i < 4; ++i) runs[i] = w.computed("job", protocol::numbered(partition, i));
    return runs;
  }

  World w;
};

TEST_F(Windows, EachListedRegionRunsOnce) {
  w.infer("job");
  expect_right_result();
  EXPECT_THAT(runs_of("windows"), testing::ElementsAre(1, 1, 1, 0));
  EXPECT_THAT(runs_of("crops"), testing::ElementsAre(1, 1, 1, 0));
}

TEST_F(Windows, TheImageIsSentToEachWorkerOnce) {
  w.infer("job");
  w.settle();
  std::vector<std::string> receivers;
  for (const SendCheckpoint& sent : w.checkpoints) {
    if (sent.tensor.tensor == partition::kImageTensor) receivers.push_back(sent.to.text);
  }
  EXPECT_THAT(receivers, testing::UnorderedElementsAre("w1", "w2"));
}

TEST_F(Windows, ANestedClusterGetsNoneOfTheirPartitions) {
  w.start_worker("w2");
  w.workers.at("w2").info.capabilities = {};
  w.run_dry();
  for (const Event& event : w.workers.at("w2").hello()) w.step(event);
  w.run_dry();
  EXPECT_EQ(w.workers.at("w1").assign.value().partitions.size(), w.plan.partitions.size());
  EXPECT_THAT(w.workers.at("w2").assign.value().partitions, testing::IsEmpty());
}

TEST_F(Windows, ACorruptListRedoesTheLaterTasksOnly) {
  w.infer("job");
  run_until_stored("@result1[0]");
  // After a restart, the hub must read the list again.
  w.crash_hub(w.disk.unsynced());
  w.network.clear();
  for (const char* id : {"w1", "w2"}) {
    w.kill_worker(id);
    w.start_worker(id);
    w.workers.at(id).do_everything();
  }
  w.network.clear();
  w.disk.rot(feature_map_key(JobId("job"), "@regions1"), Blob::copy_of("corrupt"));
  w.start_hub();
  expect_right_result();
  EXPECT_THAT(runs_of("windows"), testing::ElementsAre(1, 1, 1, 0));
  EXPECT_EQ(w.computed("job", "join01"), 2);
  EXPECT_EQ(w.computed("job", "crops[0]"), 2);
}

}  // namespace
}  // namespace hyps::hub
