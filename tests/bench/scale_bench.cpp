// How a cluster's costs grow with its workers: of one hub with all of them, and of three levels of
// clusters; of planning; and of a broker.
#include <malloc.h>

#include <cmath>
#include <map>

#include "common/base/random.hpp"
#include "common/model/zoo/zoo.hpp"
#include "common/plan/planning/planning.hpp"
#include "tests/bench/scale/broker.hpp"
#include "tests/bench/scale/tree.hpp"
#include "tests/bench/support/measure.hpp"
#include "tests/bench/support/report.hpp"

namespace {

using namespace hyps;
using bench::Samples;
using bench::Shape;
using bench::Tree;

constexpr int kJobs = 20;
constexpr Milliseconds kSecond{1000};

// The network is in twelve pieces, either way.
Shape flat(std::size_t workers) { return {1, workers, {12}}; }
Shape tree(std::size_t width) { return {3, width, {3, 2, 2}}; }

const std::string kPackets = "packets of the hub for a job";
const std::string kAllPackets = "packets of all hubs for a job";
const std::string kJob = "the hub's processor for a job";
const std::string kBeats = "the hub's processor for a second of heartbeats";
const std::string kManager = "the manager's processor for a second with nothing to do";
const std::string kMemory = "the hub's memory";
const std::string kWorker = "from a worker's silence to the answer of others";
const std::string kCluster = "from a cluster's silence to the answer of others";

struct Figure {
  std::string unit;
  Samples samples;
};
using Figures = std::map<std::string, Figure>;

double packets_of_all(const Tree& tree) {
  double packets = 0;
  for (const auto& site : tree.sites()) packets += static_cast<double>(site->counts.packets);
  return packets;
}

// Of a tree the largest cluster's.
Figures figures_of(const Shape& shape, int rounds) {
  Tree tree(shape);
  tree.deploy();
  auto& counts = tree.top().counts;
  Figures figures;
  const auto note = [&](const std::string& what, const std::string& unit, double value) {
    figures[what].unit = unit;
    figures[what].samples.push_back(value);
  };
  for (int i = 0; i < rounds; ++i) {
    counts = {};
    tree.run(kSecond);
    note(kBeats, "ms", counts.beats_ms);
    note(kManager, "ms", counts.manager_ms);
  }
  for (int i = 0; i < kJobs; ++i) {
    counts = {};
    const double before = packets_of_all(tree);
    (void)tree.ask();
    note(kPackets, "packets", static_cast<double>(counts.packets));
    note(kAllPackets, "packets", packets_of_all(tree) - before);
    note(kJob, "ms", counts.jobs_ms);
  }
  const bool has_spare_workers = shape.width >= 8;
  for (int i = 0; i < (has_spare_workers ? rounds : 1); ++i) {
    tree.lose_worker();
    note(kWorker, "ms", static_cast<double>(tree.ask().count()));
  }
  if (shape.levels > 1) {
    tree.lose_cluster();
    note(kCluster, "ms", static_cast<double>(tree.ask().count()));
  }
  note(kMemory, "kB", static_cast<double>(tree.top().measure_memory()) / 1e3);
  return figures;
}

// Growth as a power of the workers, by least squares: 0 is constant, 1 linear. The smallest cluster
// does not count: what does not grow hides the rest there.
struct Growth {
  std::vector<std::pair<double, double>> points;  // logarithms
  void add(std::size_t workers, const Samples& samples) {
    points.emplace_back(std::log(static_cast<double>(workers)),
                        std::log(bench::summary_of(samples).median));
  }
  [[nodiscard]] double power() const {
    double x = 0;
    double y = 0;
    const auto n = static_cast<double>(points.size() - 1);
    for (std::size_t i = 1; i < points.size(); ++i) {
      x += points[i].first / n;
      y += points[i].second / n;
    }
    double above = 0;
    double below = 0;
    for (std::size_t i = 1; i < points.size(); ++i) {
      above += (points[i].first - x) * (points[i].second - y);
      below += (points[i].first - x) * (points[i].first - x);
    }
    return above / below;
  }
};

class Table {
 public:
  explicit Table(bench::Report& report) : report_(report) {}

  void add(std::size_t workers, const std::string& who, const Figures& figures) {
    for (const auto& [what, figure] : figures) {
      report_.add({.name = fmt::format("{} workers: {}", workers, what),
                   .unit = figure.unit,
                   .a = {who, figure.samples}});
      growth_[{what, who}].add(workers, figure.samples);
    }
  }
  void add_growth() {
    for (const auto& [key, growth] : growth_) {
      if (growth.points.size() < 3) continue;
      report_.add({.name = "growth with the workers: " + key.first,
                   .unit = "power",
                   .a = {key.second, {growth.power()}}});
    }
  }

 private:
  bench::Report& report_;
  std::map<std::pair<std::string, std::string>, Growth> growth_;
};

void measure_clusters(Table& table, std::size_t widest, int rounds) {
  for (std::size_t width = 2; width <= widest; width *= 2) {
    const std::size_t workers = width * width * width;
    if (workers <= 10'000) {  // that a hub remembers at most
      table.add(workers, "one cluster", figures_of(flat(workers), rounds));
    }
    table.add(workers, "three levels", figures_of(tree(width), rounds));
  }
}

void measure_planning(Table& table, int rounds) {
  const auto graph = zoo::make("vgg16", 1);
  if (!graph.ok()) bench::fail(graph.error().message);
  for (const std::size_t count : {8, 64, 512, 4096}) {
    Random random(count);
    std::vector<planning::Device> devices;
    for (std::size_t i = 0; i < count; ++i) {
      devices.push_back({.id = WorkerId(fmt::format("w{}", i)),
                         .memory_bytes = std::int64_t{1} << 30U,
                         .safe_zone = true,
                         .gflops = 10 + 10 * random.real()});
    }
    Figure cutting{"ms", {}};
    Figure placing{"ms", {}};
    for (int i = 0; i < rounds; ++i) {
      const double begin = bench::now_ms(true);
      const auto plan = planning::plan_for(*graph, "vgg16", devices);
      if (!plan.ok()) bench::fail(plan.error().message);
      const double cut = bench::now_ms(true);
      if (!planning::place(*plan, devices, {}, {}).unplaced.empty()) bench::fail("not placed");
      cutting.samples.push_back(cut - begin);
      placing.samples.push_back(bench::now_ms(true) - cut);
    }
    table.add(count, "planner", {{"a plan for VGG16", cutting}, {"placing it", placing}});
  }
}

void measure_broker(bench::Report& report) {
  for (const std::size_t workers : {100, 1000, 4000}) {
    const bench::BrokerCost cost = bench::broker_cost(workers);
    report.add({.name = fmt::format("{} workers: the broker's processor", workers),
                .unit = "us",
                .a = {"a heartbeat", {cost.beat_us}},
                .b = bench::Side{"another message", {cost.message_us}},
                .more = {{"busy with heartbeats, %", std::round(100 * cost.busy)},
                         {"heartbeats that arrived, %", std::round(100 * cost.heard)},
                         {"messages a second", std::round(1e6 / cost.message_us)},
                         {"workers that fill a core", std::round(cost.workers_a_core())}}});
  }
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments("How a cluster's costs grow with its workers");
  bench::Options options;
  options.rounds = 3;
  options.add_to(arguments);
  std::size_t widest = 32;
  arguments.option("--widest", &widest, "Workers of each cluster of the largest three levels")
      .between(8, 32)
      .show_default();
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  // Else the hub that is measured joins free blocks that all others have left.
  ::mallopt(M_MXFAST, 0);
  return bench::run([&] {
    bench::Report report("scale", options);
    Table table(report);
    measure_clusters(table, widest, options.rounds);
    measure_planning(table, options.rounds);
    table.add_growth();
    measure_broker(report);
    return report.finish();
  });
}
