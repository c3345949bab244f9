// Cameras ask for more frames than a hub with a slow processor can even reject.
#include <gtest/gtest.h>

#include <array>
#include <nlohmann/json.hpp>

#include "cluster.hpp"
#include "common/base/json.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "model.hpp"

namespace hyps::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::array kWorkers{"w1", "w2", "w3"};
constexpr int kCameraCount = 6;
constexpr Milliseconds kFramePeriod{200};
constexpr Milliseconds kImageCost{40};  // All frames would take 1.2 times the hub's processor.

class CameraProcess final : public Process {
 public:
  CameraProcess(World& world, Network& network, bool makes_offers)
      : Process(world, network, "cameras", kFramePeriod), makes_offers_(makes_offers) {}

  std::map<std::string, int> results;  // By camera.
  int sent = 0;
  int outcomes = 0;
  bool is_on = true;

 private:
  void on_start() override {
    bus_ = make_bus({bus::inbox(self_), bus::output_topic(model_)}, {},
                    {[this](const bus::Message& message) { receive(message); }, [] {}, [] {}});
    bus_->start();
  }
  void on_crash() override {}

  void on_tick() override {
    for (int i = 0; is_on && i < kCameraCount; ++i) {
      const std::string source = "camera" + std::to_string(i);
      if (!makes_offers_) {
        send_frame(source);
      } else if (offered_.insert(source).second) {
        const protocol::FrameOffer offer{model_, source, kFramePeriod.count()};
        (void)bus_->publish({bus::outbox(self_), protocol::encode(offer)});
      }
    }
  }

  void send_frame(const std::string& source) {
    (void)bus_->publish({.topic = bus::input_topic(model_, source),
                         .payload = Blob::of(std::string("image 1")),
                         .properties = {{"job-id", "live" + std::to_string(++sent)},
                                        {"keep", "newest"},
                                        {"durability", "none"}}});
  }

  void receive(const bus::Message& message) {
    if (message.topic == bus::inbox(self_)) {
      const auto permit =
          std::get<protocol::FramePermit>(protocol::decode(message.payload).value());
      offered_.erase(permit.source);
      return send_frame(permit.source);
    }
    const auto outcome = parse_json(message.payload.text());
    if (!outcome.contains("source")) return;
    ++outcomes;
    if (outcome["state"] == "done") ++results[outcome["source"]];
  }

  const bus::Peer self_{bus::Role::client, "gateway"};
  const ModelName model_{kModel};
  const bool makes_offers_;
  std::set<std::string> offered_;
  std::shared_ptr<ClientBus> bus_;
};

// The tests must pass with any seed. HYPS_OVERLOAD_SEEDS tries more of them.
auto seeds(std::uint64_t count) {
  return testing::Range(std::uint64_t{1}, 1 + number_from("HYPS_OVERLOAD_SEEDS").value_or(count));
}

class Overload : public testing::TestWithParam<std::uint64_t> {
 protected:
  explicit Overload(std::size_t plan = 0) {
    World& world = cluster_.world;
    world.latency_ms = 3;
    world.max_queued_messages = 20'000;
    cluster_.hub =
        std::make_unique<HubProcess>(world, cluster_.network, cluster_.ledger, hub::Config());
    cluster_.manager = std::make_unique<ManagerProcess>(world, cluster_.network, plan);
    cluster_.user = std::make_unique<UserProcess>(world, cluster_.network, 0, 0ms);
    cluster_.voters.clear();
    cluster_.workers.clear();
    for (const char* id : kWorkers) {
      const WorkerSetup setup{id, true, 7000, 100'000};
      cluster_.workers.push_back(std::make_unique<WorkerProcess>(world, cluster_.network, setup));
      cluster_.workers.back()->set_slowness(10);
      cluster_.ledger.scrutineer.add_worker(setup);
    }
    cluster_.start();
    run_for(30s);
    cluster_.hub->set_cost_of_image(kImageCost);
  }

  void run_for(Milliseconds time) {
    cluster_.run_until(cluster_.world.clock.now() + time);
    ASSERT_EQ(cluster_.world.violation, "");
  }
  [[nodiscard]] int count_in_history(const std::string& text) const {
    return static_cast<int>(std::ranges::count_if(
        cluster_.world.history.lines(),
        [&](const std::string& line) { return line.find(text) != std::string::npos; }));
  }
  [[nodiscard]] bool has_measured_all_workers() const {
    return std::ranges::all_of(kWorkers, [&](const std::string& id) {
      return count_in_history("worker " + id + ": TaskDone") > 0;
    });
  }
  static int total_of(const std::map<std::string, int>& results) {
    int total = 0;
    for (const auto& [camera, count] : results) total += count;
    return total;
  }

  Cluster cluster_{GetParam(), true};
};

TEST_P(Overload, ResultsContinueAndNoWorkIsRepeatedWhileTheHubFallsBehind) {
  CameraProcess cameras(cluster_.world, cluster_.network, false);
  cameras.start();
  // Until the hub has measured the workers, it may give too many frames to one that is still
  // loading.
  run_for(10s);
  for (int i = 0; i < 10 && !has_measured_all_workers(); ++i) run_for(1s);
  const int early_copies = count_in_history("task.late");
  for (int i = 0; i < 3; ++i) {
    cameras.results.clear();
    run_for(20s);
    EXPECT_GT(total_of(cameras.results), 0) << "in period " << i;
  }
  EXPECT_GT(cluster_.hub->state().lag, 10s);
  EXPECT_EQ(count_in_history("task.late"), early_copies);
  EXPECT_EQ(count_in_history("task.recovered"), 0);
  cameras.is_on = false;
  run_for(40s);
  EXPECT_EQ(cameras.outcomes, cameras.sent);
  EXPECT_LT(cluster_.hub->state().lag, 1s);
}

TEST_P(Overload, OffersKeepTheSurplusAwayFromTheHub) {
  // The hub supersedes frames that take twice as long as it predicts from the reported times.
  for (const auto& worker : cluster_.workers) worker->report_true_times();
  CameraProcess cameras(cluster_.world, cluster_.network, true);
  cameras.start();
  run_for(60s);
  const int total = total_of(cameras.results);
  EXPECT_GT(total, 300);
  EXPECT_GT(total, cameras.sent * 0.8);
  EXPECT_EQ(cameras.results.size(), kCameraCount);
  for (const auto& [camera, count] : cameras.results) EXPECT_GT(count, 0.8 * total / kCameraCount);
  EXPECT_LT(cluster_.hub->state().lag, 1s);
}

INSTANTIATE_TEST_SUITE_P(Seed, Overload, seeds(3));

class OverloadWithRegions : public Overload {
 protected:
  OverloadWithRegions() : Overload(plan_index(1, {}, /*has_regions=*/true)) {}
};

TEST_P(OverloadWithRegions, OffersGiveTheCamerasEqualShares) {
  CameraProcess cameras(cluster_.world, cluster_.network, true);
  cameras.start();
  run_for(120s);
  const int total = total_of(cameras.results);
  EXPECT_GT(total, 60);
  EXPECT_GT(total, cameras.sent * 0.8);
  EXPECT_EQ(cameras.results.size(), kCameraCount);
  for (const auto& [camera, count] : cameras.results) EXPECT_GT(count, 0.8 * total / kCameraCount);
  EXPECT_LT(cluster_.hub->state().lag, 1s);
}

INSTANTIATE_TEST_SUITE_P(Seed, OverloadWithRegions, seeds(2));

}  // namespace
}  // namespace hyps::sim
