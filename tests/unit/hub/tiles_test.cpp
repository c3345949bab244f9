// Tiles that reuse their neighbours' overlaps, and bands that stay on their workers.
#include <gmock/gmock.h>

#include "common/plan/partition/bands.hpp"
#include "tests/unit/hub/world.hpp"

namespace hyps::hub {
namespace {

using partition::Partition;
using Values = std::vector<cnn::Value>;

cnn::Value band(const std::string& map, std::int64_t begin, std::int64_t end) {
  return {partition::name_of({map, {begin, end}}), cnn::DType::f32, {1, 64, end - begin, 128}};
}

// Each of the three tiles of a group computes four rows.
Partition tile(int group, int index, Values inputs, Values outputs) {
  Partition part;
  part.name = PartitionName("t0" + std::to_string(group) + "." + std::to_string(index));
  part.kind = partition::Kind::tile;
  part.safe_zone = true;
  part.nodes = {group, group + 1};
  part.slice_axis = partition::kBandAxis;
  part.slice.begin = std::int64_t{4} * index;
  part.slice.end = part.slice.begin + 4;
  part.slice_index = index;
  part.slice_count = 3;
  part.inputs = std::move(inputs);
  part.outputs = std::move(outputs);
  part.cost.flops = 1'000'000'000;  // 100 ms
  return part;
}

class Tiles : public testing::Test {
 protected:
  // Tile i of each group runs on worker i + 1.
  void deploy(const std::vector<Partition>& tiles) {
    w.plan = uncut_plan();
    auto& parts = w.plan.partitions;
    parts.insert(parts.erase(parts.begin() + 1), tiles.begin(), tiles.end());
    parts.back().inputs = {band("y", 0, 4), band("y", 4, 8), band("y", 8, 12)};
    for (const char* id : {"w1", "w2", "w3"}) {
      w.add_worker(id, true);
      w.workers.at(id).asks_for_shared = true;
      for (const Event& event : w.workers.at(id).hello()) w.step(event);
    }
    w.deploy();
    protocol::SetRoutes routes{w.plan.id(), {}, ""};
    for (const Partition& part : parts) {
      const int worker = part.kind == partition::Kind::tile ? part.slice_index + 1 : 2;
      routes.routes.push_back({part.name, WorkerId("w" + std::to_string(worker)), 2});
    }
    w.from_manager(routes);
    w.run_dry();
  }
  void expect_right_result(int recoveries) {
    w.settle();
    ASSERT_EQ(w.answers("job").size(), 1U);
    EXPECT_EQ(w.answers("job")[0]["top"], w.expected_top("image"));
    EXPECT_EQ(w.answers("job")[0]["recoveries"], recoveries);
  }
  [[nodiscard]] std::vector<std::string> started() const {
    std::vector<std::string> tasks;
    for (const auto& event : w.events("job", "started")) {
      tasks.push_back(event.value("partition", "") +
                      (event.value("detail", "").empty() ? "" : " reusing"));
    }
    return tasks;
  }

  const cnn::Value x = uncut_plan().partitions[0].outputs[0];
  World w;
};

// The middle tile can reuse what the outer ones have computed.
class Reusing : public Tiles {
 protected:
  void begin(std::int64_t flops_with_reuse) {
    std::vector<Partition> tiles;
    tiles.reserve(3);
    for (int i = 0; i < 3; ++i) tiles.push_back(tile(1, i, {x}, {band("y", 4L * i, 4L * i + 4)}));
    tiles[0].overlaps = {0, {above}, {}, tiles[0].cost.flops};
    tiles[1].overlaps = {2, {}, {above, below}, flops_with_reuse};
    tiles[1].cost.flops *= 3;
    tiles[2].overlaps = {1, {below}, {}, tiles[2].cost.flops};
    deploy(tiles);
  }

  const cnn::Value above{"@overlap#0>1", cnn::DType::f32, {8}};
  const cnn::Value below{"@overlap#2>1", cnn::DType::f32, {8}};
};

TEST_F(Reusing, ATileWaitsForOverlapsThatSaveMoreTimeThanThat) {
  begin(0);
  w.infer("job");
  expect_right_result(0);
  EXPECT_THAT(started(),
              testing::ElementsAre("ingest", "t01.0", "t01.2", "t01.1 reusing", "report"));
  EXPECT_EQ(w.times_sent(above.name) + w.times_sent(below.name), 2U);
}

TEST_F(Reusing, AnIdleWorkerComputesOverlapsThatSaveLittle) {
  begin(2'900'000'000);
  w.infer("job");
  expect_right_result(0);
  EXPECT_THAT(started(), testing::ElementsAre("ingest", "t01.0", "t01.2", "t01.1", "report"));
  EXPECT_EQ(w.times_sent(above.name), 0U);
}

TEST_F(Reusing, ATileDoesNotWaitForTheOverlapsOfADeadWorker) {
  begin(0);
  w.workers.at("w1").mute = true;
  w.infer("job");
  w.run_dry();
  ASSERT_EQ(w.computed("job", "t01.1"), 0);
  w.kill_worker("w1");
  w.run_dry();
  EXPECT_EQ(w.computed("job", "t01.1"), 1);
  w.route_all();
  expect_right_result(1);
}

TEST_F(Reusing, StoredOverlapsOutliveTheirWorkerAndTheHub) {
  begin(0);
  w.infer("job");
  while (w.computed("job", "t01.1") == 0 && w.deliver_next()) {
  }
  w.kill_worker("w1");
  w.crash_hub(w.disk.unsynced());
  w.start_hub();
  w.route_all();
  w.settle();
  EXPECT_EQ(w.answers("job").at(0)["top"], w.expected_top("image"));
  EXPECT_EQ(w.computed("job", "t01.0"), 1);
  EXPECT_THAT(started(), testing::Not(testing::Contains("t01.1")));
}

// Two layers in bands. The second needs one more row on each side.
class Bands : public Tiles {
 protected:
  void SetUp() override {
    const Values t{band("t", 0, 3), band("t", 3, 4), band("t", 4, 5), band("t", 5, 7),
                   band("t", 7, 8), band("t", 8, 9), band("t", 9, 12)};
    deploy({tile(1, 0, {x}, {t[0], t[1]}), tile(1, 1, {x}, {t[2], t[3], t[4]}),
            tile(1, 2, {x}, {t[5], t[6]}), tile(2, 0, {t[0], t[1], t[2]}, {band("y", 0, 4)}),
            tile(2, 1, {t[1], t[2], t[3], t[4], t[5]}, {band("y", 4, 8)}),
            tile(2, 2, {t[4], t[5], t[6]}, {band("y", 8, 12)})});
  }
  void send(const std::string& durability) {
    UserInput input{kNet, Blob::copy_of(std::string("image")), "job", {}, {}};
    input.durability = durability;
    w.step(input);
  }
  // The bands of t that reach the hub until the network is idle.
  std::set<std::string> received() {
    std::set<std::string> names;
    for (; !w.network.empty(); w.deliver_next()) {
      const auto* arrived = std::get_if<TensorArrived>(&w.network.front().event);
      if (arrived != nullptr && arrived->arrival.tensor.starts_with("t#"))
        names.insert(arrived->arrival.tensor);
    }
    return names;
  }
};

TEST_F(Bands, WithoutDurabilityOnlyHalosReachTheHub) {
  send("none");
  EXPECT_THAT(received(), testing::ElementsAre("t#3-4", "t#4-5", "t#7-8", "t#8-9"));
  expect_right_result(0);
}

TEST_F(Bands, SurviveAHeartbeatThatStillListsTheirTask) {
  send("none");
  while (w.computed("job", "t01.0") == 0 && w.deliver_next()) {
  }
  const std::vector<Event> stale = w.workers.at("w1").heartbeat(Milliseconds(0));
  while (w.events("job", "stored").size() < 2 && w.deliver_next()) {
  }
  w.step(stale.back());
  expect_right_result(0);
}

TEST_F(Bands, ThatTheHubHasAreResentWithoutARestart) {
  w.config.share_inputs_above = 0;
  w.crash_hub();
  w.start_hub();
  w.run_dry();
  send("none");
  while (w.computed("job", "t02.1") == 0 && w.deliver_next()) {
  }
  const protocol::TaskKey key{JobId("job"), w.plan.id(), PartitionName("t02.1")};
  const auto sent = w.times_sent("t#4-5");
  w.step(FromPeer{w.workers.at("w2").peer(), protocol::Lacking{key, 2}});
  expect_right_result(0);
  EXPECT_EQ(w.times_sent("t#4-5"), sent + 1);
}

TEST_F(Bands, OfADurableJobAreAllCheckpoints) {
  send("full");
  EXPECT_EQ(received().size(), 7U);
  expect_right_result(0);
}

TEST_F(Bands, ThatDieWithTheirWorkerRestartTheImageWithCheckpoints) {
  w.workers.at("w3").mute = true;
  send("none");
  w.run_dry();
  w.workers.at("w3").mute = false;
  w.kill_worker("w2");
  w.route_all();
  expect_right_result(1);
  EXPECT_EQ(w.computed("job", "t01.1"), 2);
  EXPECT_THAT(w.events("job", "recovered").at(0).value("detail", ""),
              testing::HasSubstr("restarts"));
}

}  // namespace
}  // namespace hyps::hub
