// Searches the settings of Wang's (2020) experiments for those in which a cut inside a branch, or a
// second cut, wins. All latencies are the planner's predictions, so the machine does not matter.
#include <algorithm>
#include <limits>
#include <set>

#include "common/model/zoo/zoo.hpp"
#include "tests/bench/support/end_edge.hpp"
#include "tests/bench/support/report.hpp"

namespace hyps::bench {
namespace {

using planning::Device;

constexpr double kEdgeGflops = 100;
constexpr double kNever = std::numeric_limits<double>::infinity();

struct Setting {
  const char* name;
  double image_bytes;
  bool trusted;  // The edge device is in the safe zone.
};
constexpr std::array<Setting, 3> kSettings{{{"Image of 164 KB", 164e3, true},
                                            {"Image of 2 MB", 2e6, true},
                                            {"Untrusted edge", 164e3, false}}};

// The hub is on the end device, where the image is.
std::vector<Device> end_and_edge(const cnn::Graph& graph, const Air& air, int slower,
                                 const Setting& setting) {
  const Device end{.id = WorkerId("end"),
                   .memory_bytes = std::int64_t{4} << 30,
                   .safe_zone = true,
                   .gflops = kEdgeGflops / slower,
                   .sending_rate = 125e6,
                   .arriving_rate = 125e6,
                   .picture_bytes = setting.image_bytes};
  Device edge = end;
  edge.id = WorkerId("edge");
  edge.safe_zone = setting.trusted;
  edge.gflops = kEdgeGflops;
  edge.sending_rate = air.down / 8 * 1e6;
  edge.arriving_rate = air.up / 8 * 1e6;
  std::vector<Device> devices{end, edge};
  planning::take_map_parts(graph, devices);
  return devices;
}

// The layers that end a block: only one feature map is in use behind them.
std::vector<partition::Layer> block_ends(const cnn::Graph& graph) {
  const auto layers = partition::layers_of(graph);
  std::vector<partition::Layer> ends;
  for (const auto& point : partition::split_points(graph, layers, {})) {
    if (point.tensors.size() == 1) ends.push_back(layers[point.after_layer]);
  }
  return ends;
}

struct Cuts {
  int count = 0;
  bool in_branch = false;
};

Cuts cuts_of(const cnn::Graph& graph, const partition::Plan& plan) {
  std::set<std::int64_t> between_blocks{0};
  for (const auto& layer : block_ends(graph)) between_blocks.insert(layer.nodes.end);
  Cuts cuts;
  for (std::size_t i = 1; i < plan.partitions.size(); ++i) {
    const auto& part = plan.partitions[i];
    if (part.worker == plan.partitions[i - 1].worker) continue;
    ++cuts.count;
    cuts.in_branch |=
        partition::has_layers(part.kind) && !between_blocks.contains(part.nodes.begin);
  }
  return cuts;
}

// The best plan with one or two cuts between blocks.
// An untrusted edge needs a second cut, because the end device must make the result.
double between_blocks_ms(const cnn::Graph& graph, const std::vector<Device>& devices) {
  const auto ends = block_ends(graph);
  double best = kNever;
  const auto try_cuts = [&](const std::vector<std::string>& cuts) {
    partition::Request request;
    request.model_name = graph.name;
    request.cut_after = cuts;
    partition::Plan plan = partition::make_plan(graph, request).value();
    for (std::size_t i = 0; i < plan.partitions.size(); ++i) {
      const bool is_on_edge = i == 2 || (i > 2 && cuts.size() == 1);
      plan.partitions[i].worker = devices[is_on_edge ? 1 : 0].id;
    }
    if (const auto cut = predict(graph, std::move(plan), devices)) best = std::min(best, cut->ms);
  };
  for (std::size_t first = 0; first < ends.size(); ++first) {
    if (devices[1].safe_zone) try_cuts({ends[first].name});
    for (std::size_t second = first + 1; second < ends.size(); ++second) {
      try_cuts({ends[first].name, ends[second].name});
    }
  }
  return best;
}

Row compare(const cnn::Graph& graph, const Air& air, int slower, const Setting& setting) {
  const auto devices = end_and_edge(graph, air, slower, setting);
  const auto ms_of = [&](const std::string& strategy) {
    const auto predicted = predict(graph, strategy, devices);
    if (!predicted) return kNever;
    return predicted->ms;
  };
  const auto ours = predict(graph, std::string("end-edge"), devices);
  if (!ours) fail("there is no plan for " + graph.name);
  const Cuts cuts = cuts_of(graph, ours->plan);
  const double uncut_ms = std::min(ms_of("device"), ms_of("edge"));
  Row row{.name = fmt::format("{}: {}, {}, {} times slower", setting.name, graph.name, air.name,
                              slower),
          .unit = "ms",
          .a = {"end-edge", {ours->ms}},
          .b = Side{"at most one cut", {std::min(uncut_ms, ms_of("neurosurgeon"))}},
          .more = {{"cuts", cuts.count}, {"dads_ms", ms_of("dads")}}};
  if (cuts.in_branch) {
    row.more["outside_branches_ms"] = std::min(uncut_ms, between_blocks_ms(graph, devices));
  }
  return row;
}

int search(const Options& options) {
  Report report("cuts", options);
  for (const std::string& network : end_edge_networks()) {
    const cnn::Graph graph = zoo::make(network, 1).value();
    for (const Setting& setting : kSettings) {
      for (const Air& air : kAirs) {
        for (const int slower : {5, 20, 80}) report.add(compare(graph, air, slower, setting));
      }
    }
  }
  return report.finish();
}

}  // namespace
}  // namespace hyps::bench

int main(int argc, char** argv) {
  const hyps::Arguments arguments("Predicts where a cut inside a branch, or a second cut, wins");
  hyps::bench::Options options;
  options.add_to(arguments);
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return hyps::bench::run([&] { return hyps::bench::search(options); });
}
