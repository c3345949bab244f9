// Which cameras fit the gateways' memory, and where the others go.
#include <gmock/gmock.h>

#include "common/base/random.hpp"
#include "services/gateway/cameras/assignment.hpp"

namespace hyps::gateway {
namespace {

// Gateways that act one after the other, and measure a camera in the round after they start it.
class CameraMemory : public testing::Test {
 protected:
  struct Machine {
    MemoryBudget budget;
    std::map<std::string, Admission> admissions = {};
  };

  void add_gateway(const std::string& id, std::int64_t limit_mb) {
    machines_.emplace(id, Machine{MemoryBudget(limit_mb)});
    heartbeats_[id] = {true, id == "a", std::set<std::string>(), Gateway::Memory{limit_mb}};
  }
  void remove_gateway(const std::string& id) {
    machines_.erase(id);
    heartbeats_.erase(id);
  }
  void add_camera(const std::string& name, std::int64_t mb, const std::string& pin = "") {
    Camera& camera = cameras_[name];
    camera.name = name;
    camera.gateway = pin;
    camera.revision += "+";
    true_mb_[name] = mb;
  }
  void add_cameras(int count, std::int64_t mb) {
    for (int i = 0; i < count; ++i) add_camera(std::to_string(100 + i), mb);
  }

  // Returns whether the gateway has changed anything.
  bool step(const std::string& id, Machine& machine) {
    for (const auto& [name, admission] : machine.admissions) {
      if (admission == Admission::read) machine.budget.measure(cameras_[name], true_mb_[name]);
    }
    std::set<std::string> own;
    for (const auto& [name, owner] : assign(cameras_, heartbeats_, costs_)) {
      if (owner == id) own.insert(name);
    }
    const auto before = std::exchange(machine.admissions, machine.budget.admit(cameras_, own));
    Gateway::Memory memory{machine.budget.limit_mb(), machine.budget.measured_mb()};
    for (const auto& [name, admission] : machine.admissions) {
      if (admission == Admission::refuse) memory.refused.insert(name);
    }
    heartbeats_[id].cameras = own;
    heartbeats_[id].memory = memory;
    EXPECT_LT(used_mb(id), machine.budget.limit_mb() + 80) << "it is over by at most one camera";
    return before != machine.admissions;
  }
  void settle() {
    for (int round = 0, quiet = 0; quiet < 2; ++round) {
      ASSERT_LT(round, 100);
      ++quiet;
      for (auto& [id, machine] : machines_) {
        if (step(id, machine)) quiet = 0;
      }
    }
    for (const auto& [id, machine] : machines_) EXPECT_LE(used_mb(id), machine.budget.limit_mb());
    EXPECT_EQ(with(Admission::read).size() + with(Admission::refuse).size(), cameras_.size());
  }
  std::int64_t used_mb(const std::string& id) {
    std::int64_t mb = 0;
    for (const auto& [name, admission] : machines_.at(id).admissions) {
      if (admission == Admission::read) mb += true_mb_[name];
    }
    return mb;
  }
  [[nodiscard]] std::vector<std::string> with(Admission wanted) const {
    std::vector<std::string> names;
    for (const auto& [id, machine] : machines_) {
      for (const auto& [name, admission] : machine.admissions) {
        if (admission == wanted) names.push_back(name);
      }
    }
    return names;
  }

  std::map<std::string, Camera> cameras_;
  std::map<std::string, std::int64_t> true_mb_;
  Costs costs_;
  std::map<std::string, Machine> machines_;
  Gateways heartbeats_;
};

TEST_F(CameraMemory, AGatewayReadsOnlyWhatFits) {
  add_gateway("a", default_camera_memory(1000, 1000));
  add_cameras(100, 73);
  settle();
  EXPECT_EQ(with(Admission::read).size(), 6U);
}

TEST_F(CameraMemory, TwelveCamerasInFullHdOutlastTheLossOfFourOfSixPis) {
  // cluster.sh gives the gateways of Pis with 1 GB these limits.
  add_gateway("a", default_camera_memory(195, 910));
  for (const char* id : {"b", "c", "d", "e", "f"}) add_gateway(id, default_camera_memory(300, 910));
  add_cameras(12, 32);
  for (const char* id : {"a", "b", "c", "d", "e"}) {
    settle();
    EXPECT_EQ(with(Admission::read).size(), 12U) << "before the loss of " << id;
    remove_gateway(id);
  }
  settle();
  EXPECT_EQ(with(Admission::read).size(), 7U);
}

TEST_F(CameraMemory, OnlyAPinnedCameraDisplacesARunningOne) {
  add_gateway("a", 100);
  add_camera("running", 40);
  settle();
  add_camera("large", 73);
  settle();
  EXPECT_THAT(with(Admission::refuse), testing::ElementsAre("large"));
  add_camera("large", 20);
  settle();
  EXPECT_THAT(with(Admission::refuse), testing::IsEmpty()) << "a new definition is measured again";
  add_camera("pinned", 73, "a");
  settle();
  EXPECT_THAT(with(Admission::refuse), testing::ElementsAre("running"));
}

TEST_F(CameraMemory, SettlesWithNoCameraRefusedForWhichThereIsRoom) {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    cameras_.clear();
    for (const char* id : {"a", "b", "c"}) {
      remove_gateway(id);
      add_gateway(id, 20 + static_cast<std::int64_t>(random.below(200)));
    }
    for (std::uint64_t i = 1 + random.below(16); i > 0; --i) {
      add_camera(std::to_string(i), 16 + static_cast<std::int64_t>(random.below(60)),
                 random.below(8) == 0 ? "b" : "");
      costs_[std::to_string(i)] = static_cast<int>(random.between(20, 200));
    }
    for (const char* lost : {"", "c"}) {
      remove_gateway(lost);
      settle();
      for (const std::string& name : with(Admission::refuse)) {
        for (const auto& [id, machine] : machines_) {
          if (!cameras_[name].gateway.empty() && cameras_[name].gateway != id) continue;
          EXPECT_GT(used_mb(id) + true_mb_[name], machine.budget.limit_mb()) << name << " " << id;
        }
      }
    }
  }
}

}  // namespace
}  // namespace hyps::gateway
