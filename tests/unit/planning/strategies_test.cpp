// Plans by each strategy and objective, and what a user may wish.
#include <gmock/gmock.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <stdexcept>

#include "common/plan/partition/banding.hpp"
#include "common/plan/planning/planning.hpp"
#include "networks.hpp"
#include "tests/support/in_pieces.hpp"

namespace hyps::planning {
namespace {

using partition::Objective;
using partition::Plan;
using testing::HasSubstr;

Device pi(const std::string& id, double gflops, std::int64_t megabytes = 256, bool safe = true) {
  Device made;
  made.id = WorkerId(id);
  made.memory_bytes = megabytes * kMega;
  made.gflops = gflops;
  made.safe_zone = safe;
  return made;
}

Forecast forecast(const Plan& plan, const std::vector<Device>& devices) {
  return forecast_of(plan, place(plan, devices, {}, {}), devices, {});
}

std::set<std::string> workers_in(const Plan& plan) {
  std::set<std::string> names;
  for (const auto& part : plan.partitions) names.insert(part.worker.text);
  return names;
}

TEST(PlanFor, a_plan_of_any_objective_has_the_digest_of_its_weights) {
  const Digest digest = partition::digest_of(network("squeezenet1_1"));
  for (const std::string& name : partition::objective_names()) {
    const auto plan = plan_for(network("squeezenet1_1"), "m", {pi("a", 2), pi("b", 4)},
                               *partition::objective_named(name));
    ASSERT_TRUE(plan.ok()) << plan.error().message;
    EXPECT_EQ(plan->model_digest, digest) << name;
  }
}

class Strategies : public testing::TestWithParam<const char*> {};

TEST_P(Strategies, all_give_a_plan_and_none_is_clearly_faster_than_the_plan_made_unasked) {
  std::vector<Device> devices{pi("end", 2), pi("edge", 40), pi("other", 10)};
  take_map_parts(network(GetParam()), devices);
  const auto unasked = plan_for(network(GetParam()), "m", devices);
  ASSERT_TRUE(unasked.ok()) << unasked.error().message;
  const double unasked_s = forecast(*unasked, devices).latency_s;
  for (const std::string& name : strategy_names()) {
    SCOPED_TRACE(name);
    const auto plan =
        plan_for(network(GetParam()), "m", devices, Objective::latency, strategy_named(name));
    ASSERT_TRUE(plan.ok()) << plan.error().message;
    const double latency_s = forecast(*plan, devices).latency_s;
    EXPECT_TRUE(std::isfinite(latency_s));
    EXPECT_GE(latency_s, unasked_s * 0.85 - 1e-9);
  }
}
INSTANTIATE_TEST_SUITE_P(, Strategies, testing::Values("googlenet", "resnet18", "mobilenet_v2"));

TEST(Strategy, runs_are_as_fast_as_any_other_cut_into_whole_layers) {
  std::vector<Device> devices{pi("end", 2), pi("edge", 40, 20), pi("other", 10)};
  take_map_parts(network("googlenet"), devices);
  const auto latency_s = [&](Strategy strategy) {
    const auto plan = plan_for(network("googlenet"), "m", devices, Objective::latency, strategy);
    EXPECT_TRUE(plan.ok()) << plan.error().message;
    return forecast(plan.value(), devices).latency_s;
  };
  const double runs_s = latency_s(Strategy::runs);
  for (const Strategy other : {Strategy::whole, Strategy::stages, Strategy::hyps,
                               Strategy::end_edge, Strategy::neurosurgeon, Strategy::dads}) {
    EXPECT_LE(runs_s, latency_s(other) * 1.03) << strategy_names()[static_cast<std::size_t>(other)];
  }
  const auto distance = distance_of_runs(network("googlenet"), devices);
  ASSERT_TRUE(distance.ok()) << distance.error().message;
  EXPECT_LT(*distance, 0.05);
}

TEST(Strategy, of_two_tiers_uses_those_that_are_named_else_the_slowest_and_the_fastest) {
  const std::vector<Device> devices{pi("slow", 2), pi("fast", 40), pi("other", 10)};
  const auto used = [&](Strategy strategy, const Wishes& wishes = {}) {
    const auto plan =
        plan_for(network("squeezenet1_1"), "m", devices, Objective::latency, strategy, wishes);
    EXPECT_TRUE(plan.ok()) << plan.error().message;
    return workers_in(plan.value());
  };
  EXPECT_EQ(used(Strategy::device), std::set<std::string>{"slow"});
  EXPECT_EQ(used(Strategy::edge), std::set<std::string>{"fast"});
  Wishes named;
  named.end = WorkerId("fast");
  named.edge = WorkerId("other");
  EXPECT_EQ(used(Strategy::device, named), std::set<std::string>{"fast"});
  EXPECT_EQ(used(Strategy::edge, named), std::set<std::string>{"other"});
}

TEST(Strategy, a_layer_that_no_device_can_hold_is_sliced) {
  const std::vector<Device> devices{pi("a", 2, 100), pi("b", 40, 100), pi("c", 10, 100),
                                    pi("d", 10, 100)};  // fc6 takes 144 MB
  for (const Strategy strategy : {Strategy::runs, Strategy::end_edge, Strategy::device,
                                  Strategy::neurosurgeon, Strategy::dads}) {
    const std::string& name = strategy_names()[static_cast<std::size_t>(strategy)];
    const auto plan = plan_for(network("alexnet"), "m", devices, Objective::latency, strategy);
    ASSERT_TRUE(plan.ok()) << name << ": " << plan.error().message;
    EXPECT_TRUE(std::any_of(plan->partitions.begin(), plan->partitions.end(), [](const auto& part) {
      return part.kind == partition::Kind::horizontal;
    })) << name;
    EXPECT_TRUE(std::isfinite(forecast(*plan, devices).latency_s)) << name;
  }
  Wishes wishes;
  wishes.pins["fc6"] = WorkerId("c");
  const auto pinned =
      plan_for(network("alexnet"), "m", devices, Objective::latency, Strategy::runs, wishes);
  ASSERT_TRUE(pinned.ok()) << pinned.error().message;
  for (const auto& part : pinned->partitions) {
    EXPECT_TRUE(part.kind != partition::Kind::horizontal || part.worker.text == "c");
  }
}

TEST(Strategy, hyps_cuts_after_every_pool) {
  const auto plan = plan_for(network("alexnet"), "m", {pi("a", 10, 512), pi("b", 10, 512)},
                             Objective::latency, Strategy::hyps);
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  int after_pools = 0;
  for (const auto& part : plan->partitions) {
    after_pools += !part.layers.empty() && part.layers.back().find("pool") != std::string::npos;
  }
  EXPECT_GE(after_pools, 3);
}

// The groups of tiles, by their first node.
std::map<std::int64_t, std::vector<const partition::Partition*>> groups_of(const Plan& plan) {
  std::map<std::int64_t, std::vector<const partition::Partition*>> groups;
  for (const auto& part : plan.partitions) {
    if (part.kind == partition::Kind::tile) groups[part.nodes.begin].push_back(&part);
  }
  return groups;
}

class InTiles : public testing::Test {
 protected:
  Plan plan_by(Strategy strategy) {
    auto plan = plan_for(network("squeezenet1_1"), "m", devices, Objective::latency, strategy);
    EXPECT_TRUE(plan.ok()) << plan.error().message;
    return std::move(plan).value();
  }

  const std::vector<Device> devices{pi("a", 4), pi("b", 2), pi("c", 1)};
};

TEST_F(InTiles, one_group_is_taken_by_whoever_is_idle_or_shared_out_evenly_in_advance) {
  const Plan steal = plan_by(Strategy::ftp_steal);
  ASSERT_EQ(groups_of(steal).size(), 1U);
  EXPECT_EQ(workers_in(steal), std::set<std::string>{""});
  const auto by_speed = groups_of(steal).begin()->second;
  EXPECT_GT(by_speed.front()->slice.size(), 2 * by_speed.back()->slice.size());
  const Plan share = plan_by(Strategy::ftp_share);
  ASSERT_EQ(groups_of(share).size(), 1U);
  const auto even = groups_of(share).begin()->second;
  std::set<std::string> workers;  // the slowest would hold up the others
  for (const auto* tile : even) {
    EXPECT_LE(std::abs(tile->slice.size() - even.front()->slice.size()), 1);
    workers.insert(tile->worker.text);
  }
  EXPECT_EQ(workers.size(), even.size());
  EXPECT_FALSE(workers_in(share).contains(""));
}

TEST_F(InTiles, modnn_has_each_layer_by_itself_and_exchanges_borders) {
  Plan plan = plan_by(Strategy::modnn);
  const auto groups = groups_of(plan);
  EXPECT_GT(groups.size(), 10U);
  for (const auto& [begin, tiles] : groups) {
    EXPECT_EQ(tiles.size(), devices.size());
    EXPECT_EQ(tiles.front()->layers.size(), 1U);
    for (std::size_t i = 0; i < tiles.size(); ++i)
      EXPECT_EQ(tiles[i]->worker, groups.begin()->second[i]->worker) << tiles[i]->name.text;
  }
  EXPECT_FALSE(workers_in(plan).contains(""));
  const double before = forecast(plan, devices).moved_bytes;
  partition::add_bands(network("squeezenet1_1"), plan);
  EXPECT_LT(forecast(plan, devices).moved_bytes, before * 0.8);
}

TEST_F(InTiles, ftp_wst_s_is_a_grid_with_overlaps) {
  const Plan plan = plan_by(Strategy::ftp_wst_s);
  ASSERT_EQ(groups_of(plan).size(), 1U);
  const auto tiles = groups_of(plan).begin()->second;
  EXPECT_THAT(tiles.size(), testing::AnyOf(9U, 16U, 25U));
  for (const auto* tile : tiles) EXPECT_TRUE(tile->overlaps.has_value());
}

TEST_F(InTiles, the_answer_is_that_of_the_whole) {
  const cnn::Graph& graph = network("squeezenet1_1");
  const auto engine = engine::make_onednn_engine(1);
  Random random(1);
  const auto inputs = test::random_inputs(graph, random);
  const auto right = test::run_whole(graph, inputs, *engine);
  ASSERT_TRUE(right.ok()) << right.error().message;
  test::Tally tally;
  for (const Strategy strategy : {Strategy::ftp_steal_reuse, Strategy::ftp_steal,
                                  Strategy::ftp_share, Strategy::modnn, Strategy::ftp_wst_s}) {
    Plan plan = plan_by(strategy);
    partition::add_bands(graph, plan, 0);
    const auto got = test::run_in_partitions(graph, plan, inputs, *engine);
    ASSERT_TRUE(got.ok()) << got.error().message;
    test::compare(*got, *right, tally);
  }
}

TEST(Wish, a_pinned_layer_is_where_it_was_pinned) {
  const std::vector<Device> devices{pi("slow", 2), pi("fast", 40)};
  const auto layers = partition::layers_of(network("resnet18"));
  Wishes wishes;
  wishes.pins[layers[5].name] = WorkerId("slow");
  const auto plan =
      plan_for(network("resnet18"), "m", devices, Objective::latency, Strategy::automatic, wishes);
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  for (const auto& part : plan->partitions) {
    const bool has_it = std::count(part.layers.begin(), part.layers.end(), layers[5].name) > 0;
    EXPECT_TRUE(!has_it || part.worker.text == "slow") << part.name.text;
  }
  EXPECT_EQ(workers_in(*plan).size(), 2U) << "only that one is there";
}

TEST(Wish, the_picture_is_read_by_whom_it_is_pinned_to) {
  const std::vector<Device> devices{pi("slow", 2), pi("fast", 40)};
  for (const char* reader : {"slow", "fast"}) {
    Wishes wishes;
    wishes.pins["ingest"] = WorkerId(reader);
    const auto plan = plan_for(network("resnet18"), "m", devices, Objective::latency,
                               Strategy::automatic, wishes);
    ASSERT_TRUE(plan.ok()) << plan.error().message;
    EXPECT_EQ(plan->partitions.front().worker.text, reader);
    EXPECT_EQ(plan->partitions[1].worker.text, "fast");
  }
}

TEST(Wish, no_map_takes_a_forbidden_link) {
  const std::vector<Device> devices{pi("a", 2), pi("b", 40, 256, false), pi("c", 2)};
  const auto layers = partition::layers_of(network("googlenet"));
  Wishes wishes;
  wishes.pins[layers[3].name] = WorkerId("b");
  wishes.forbidden = {{WorkerId("a"), WorkerId("b")}, {WorkerId("b"), WorkerId("a")}};
  const auto plan =
      plan_for(network("googlenet"), "m", devices, Objective::latency, Strategy::automatic, wishes);
  ASSERT_TRUE(plan.ok()) << plan.error().message;
  std::map<std::string, std::string> made_by;
  for (const auto& part : plan->partitions) {
    for (const auto& input : part.inputs) {
      const std::string from = made_by[input.name];
      EXPECT_FALSE((from == "a" && part.worker.text == "b") ||
                   (from == "b" && part.worker.text == "a"))
          << input.name;
    }
    for (const auto& output : part.outputs) made_by[output.name] = part.worker.text;
  }
}

TEST(Wish, that_cannot_be_fulfilled_says_why) {
  const std::vector<Device> devices{pi("a", 2), pi("b", 40, 256, false)};
  const auto layers = partition::layers_of(network("squeezenet1_1"));
  const auto problem = [&](const Wishes& wishes, Strategy strategy = Strategy::automatic) {
    const auto plan =
        plan_for(network("squeezenet1_1"), "m", devices, Objective::latency, strategy, wishes);
    return plan.ok() ? "" : plan.error().message;
  };
  Wishes wishes;
  wishes.pins = {{"nothing", WorkerId("a")}};
  EXPECT_THAT(problem(wishes), HasSubstr("there is no layer 'nothing'"));
  wishes.pins = {{layers[0].name, WorkerId("nobody")}};
  EXPECT_THAT(problem(wishes), HasSubstr("there is no worker 'nobody'"));
  wishes.pins = {{layers[0].name, WorkerId("b")}};
  EXPECT_THAT(problem(wishes), HasSubstr("safe zone")) << "it would see the picture";
  EXPECT_THAT(problem(wishes, Strategy::ftp_steal), HasSubstr("--strategy"));
  EXPECT_THAT(problem({}, Strategy::edge), HasSubstr("safe zone"));
}

TEST(Objectives, each_is_met_best_by_the_plan_for_it) {
  const std::vector<Device> devices{pi("a", 10, 100), pi("b", 20, 80), pi("c", 40, 60),
                                    pi("d", 10, 60)};
  std::map<Objective, Forecast> forecasts;
  for (const std::string& name : partition::objective_names()) {
    const Objective objective = partition::objective_named(name).value();
    const auto plan = plan_for(network("resnet18"), "m", devices, objective);
    ASSERT_TRUE(plan.ok()) << name << ": " << plan.error().message;
    EXPECT_EQ(plan->objective, objective);
    forecasts[objective] = forecast(*plan, devices);
  }
  for (const auto& [objective, best] : forecasts) {
    for (const auto& [other, forecast] : forecasts) {
      EXPECT_LE(best.by(objective), forecast.by(objective) * 1.03)
          << to_string(objective) << " is met better by the plan for " << to_string(other);
    }
  }
  EXPECT_EQ(forecasts[Objective::devices].devices, 1);
  EXPECT_LT(forecasts[Objective::memory].held_bytes, 25.0 * kMega) << "47 MB on four devices";
}

}  // namespace
}  // namespace hyps::planning
