// How long it takes to cut a network and share it out among devices, and how far from the best way
// the answer can be: VGG16, chains and graphs of up to 1000 layers, on 2 to 100 devices.
#include <cmath>

#include "common/base/random.hpp"
#include "common/model/zoo/zoo.hpp"
#include "common/plan/planning/numbers.hpp"
#include "tests/bench/support/measure.hpp"
#include "tests/bench/support/report.hpp"

namespace {

using namespace hyps;
using planning::Crew;
using planning::Device;
using planning::Network;

// Of different speeds. `spare`: how many times the network they can hold together.
std::vector<Device> devices_of(std::size_t count, std::int64_t network_bytes, double spare) {
  Random random(count);
  std::vector<Device> devices;
  for (std::size_t i = 0; i < count; ++i) {
    const double share = spare * (0.5 + random.real()) / static_cast<double>(count);
    devices.push_back(
        {.id = WorkerId(fmt::format("w{}", i)),
         .memory_bytes = static_cast<std::int64_t>(share * static_cast<double>(network_bytes)),
         .safe_zone = true,
         .gflops = 2 + 40 * random.real()});
  }
  return devices;
}

struct Problem {
  std::string name;
  Network network;
  Crew crew;
};

// Layers of 1 MB and less; every fourth also reads an earlier one.
Problem random_problem(std::size_t layers, std::size_t devices, double spare) {
  Random random(layers);
  Problem problem{
      fmt::format("{} layers, {} devices{}", layers, devices, spare < 10 ? ", little memory" : ""),
      {},
      {}};
  std::vector<std::int64_t> weights;
  std::vector<std::int64_t> maps{600'000};
  std::vector<partition::Partition> parts(layers);
  std::int64_t all = 0;
  for (std::size_t i = 0; i < layers; ++i) {
    weights.push_back(random.between(1'000, 1'000'000));
    maps.push_back(random.between(10'000, 1'000'000));
    all += weights.back();
    problem.network.makers.emplace_back();
    if (i > 0) problem.network.makers.back().push_back(i - 1);
    if (i > 4 && i % 4 == 0) problem.network.makers.back().push_back(i - 4);
    parts[i].cost.flops = random.between(1'000'000, 200'000'000);
    parts[i].cost.weight_bytes = weights.back();
  }
  for (std::size_t begin = 0; begin < layers; ++begin) {
    std::vector<partition::Stretch> stretches;
    partition::Stretch stretch{0, maps[begin]};
    for (std::size_t end = begin; end < layers; ++end) {
      stretch.memory_bytes += weights[end];
      const auto& makers = problem.network.makers[end];
      if (makers.size() > 1 && makers[1] + 1 < begin) stretch.taken_bytes += maps[makers[1] + 1];
      stretches.push_back(stretch);
    }
    problem.network.stretches.push_back(std::move(stretches));
  }
  partition::Plan plan;
  plan.partitions = std::move(parts);
  problem.crew = planning::crew_of(plan, devices_of(devices, all, spare), {});
  return problem;
}

Problem vgg16_problem(std::size_t devices, double spare) {
  const auto graph = zoo::make("vgg16", 1);
  if (!graph.ok()) bench::fail(graph.error().message);
  const auto layers = planning::shared_layers_of(*graph);
  auto crew = devices_of(devices, 1, spare);
  for (Device& device : crew) {
    device.memory_bytes = std::int64_t{spare < 10 ? 450 : 1000} << 20U;  // fc6 takes 392 MB
  }
  return {fmt::format("VGG16, {} devices{}", devices, spare < 10 ? ", little memory" : ""),
          planning::network_of(*graph, layers, std::int64_t{spare < 10 ? 450 : 1000} << 20U,
                               planning::map_parts_of(*graph)),
          planning::crew_of(*graph, layers, crew, {})};
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments("Time to share a network out, by its layers and the devices");
  bench::Options options;
  options.add_to(arguments);
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return bench::run([&] {
    std::vector<Problem> problems;
    for (const double spare : {100.0, 1.6}) {
      problems.push_back(vgg16_problem(6, spare));
      for (const std::size_t devices : {2, 10, 30, 100}) {
        problems.push_back(random_problem(1000, devices, spare));
      }
    }
    bench::Report report("choosing", options);
    for (const Problem& problem : problems) {
      std::optional<planning::Runs> runs;
      const auto samples = bench::alternate(
          options.rounds, {[&] { runs = planning::best_runs(problem.network, problem.crew); }});
      if (!runs) bench::fail(problem.name + ": nothing was found");
      const double above_best = runs->cost_s / runs->at_least_s - 1;
      report.add({.name = problem.name,
                  .unit = "ms",
                  .a = {"best_runs", samples[0]},
                  .more = {{"partitions", runs->runs.size()},
                           {"above the best by at most %", std::round(above_best * 1000) / 10}}});
    }
    return report.finish();
  });
}
