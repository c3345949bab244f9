// The figures of DeepThings (Zhao et al. 2018) again, on emulated devices: YOLOv2's first layers in
// tiles, by the paper's ways and by those that it was compared with. 11, a device's memory; 12,
// what is moved for a picture; 13, one picture on 1 to 6 devices; 14, several sources at once; 15,
// how many layers are fused.
#include <algorithm>
#include <map>
#include <set>

#include "common/base/json.hpp"
#include "common/plan/partition/overlaps.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/refine.hpp"
#include "common/plan/render/explain.hpp"
#include "common/vision/image/placement.hpp"
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/inputs.hpp"
#include "tests/bench/support/job_times.hpp"
#include "tests/bench/support/testbed.hpp"
#include "tests/bench/support/usage.hpp"

namespace {

using namespace hyps;
using nlohmann::json;
using Clock = std::chrono::steady_clock;

constexpr const char* kAlone = "device";  // the whole on one device, which gets no help
constexpr const char* kReuse = "ftp-steal-reuse";
constexpr const char* kShare = "ftp-share";
constexpr const char* kModnn = "modnn";
constexpr const char* kPaper = "ftp-wst-s";
const std::vector<std::string> kWays{kPaper, kReuse, "ftp-steal", kShare, kModnn};
const std::vector<std::pair<int, const char*>> kDepths{
    {4, "pool2"}, {8, "pool3"}, {16, "conv12.leaky"}};

constexpr const char* kYolo11nTiles =
    "/model.0/conv/Conv../model.4/cv2/conv/Conv=2x3,/model.5/conv/Conv../model.6/cv2/conv/Conv=2x3,"
    "/model.16/cv1/conv/Conv../model.16/cv2/conv/Conv=2x3";

const std::vector<int> kGrowth{1, 3, 6, 12, 24};

struct Setup {
  bench::Options options;
  bench::Devices devices;
  std::vector<int> counts{1, 2, 3, 4, 5, 6};
  std::vector<int> sources{1, 2, 3, 4, 5, 6};
  std::vector<std::string> parts{"speedup", "growth",   "memory", "devices",
                                 "sources", "baseline", "depth",  "reuse"};
  double wlan_mbit = 0;
  int warm_s = 40;  // several sources, until idle devices have what they may help with
};

double median(const bench::Samples& samples) { return bench::summary_of(samples).median; }

std::vector<std::string> with_alone() {
  std::vector<std::string> all = kWays;
  all.insert(all.begin(), kAlone);
  return all;
}

struct Measured {
  bench::Samples ms;
  bench::Samples megabytes;
  std::vector<std::string> jobs;
};
using ByWay = std::map<std::string, Measured>;

// Maps and weights of the device that holds most, and what all compute.
struct Cost {
  double device_mb = 0;
  double flops = 0;
};

class Laboratory {
 public:
  explicit Laboratory(const bench::Devices& devices)
      : devices_(devices),
        cluster_(devices,
                 [&](test::Cluster& cluster) {
                   for (int i = 1; i <= devices.count; ++i)
                     cluster.set(fmt::format("w{}", i), fmt::format("sources=s{}", i));
                 }),
        client_(cluster_.port()) {
    const auto photo = read_file(bench::photo_file(), 1U << 24U);
    if (!photo.ok()) bench::fail(photo.error().message);
    picture_ = *photo;
  }

  // The network up to this layer is what is deployed from now on.
  void take_network(const std::string& last) {
    const auto graph = bench::beginning_of(bench::zoo_model("yolov2"), last);
    file_ = bench::save_model(graph, folder_.path());
  }
  void take_file(const std::filesystem::path& file) { file_ = file; }
  // The paper's systems keep no checkpoints, and all strategies are compared at equal durability.
  void deploy(const std::string& name, std::vector<std::string> options,
              const char* durability = "none") {
    options.insert(options.end(), {"--durability", durability});
    options.insert(options.begin(), {"deploy", file_.string(), "--name", name, "--timeout", "580"});
    cluster_.hyps(options);
    for (int i = 0; i < 2; ++i) (void)client_.ask(name, picture_);  // all weights are loaded
  }
  void deploy_way(const std::string& way) {
    deploy(way, {"--strategy", used_ == 1 ? "whole" : way});  // two tiers are two devices
  }
  void remove(const std::string& name) { cluster_.hyps({"remove", name}); }

  // The first devices only.
  void use(int count) {
    for (; used_ > count; --used_) cluster_.hyps({"drain", "w" + std::to_string(used_)});
    for (; used_ < count; ++used_) {
      cluster_.hyps({"drain", "w" + std::to_string(used_ + 1), "--undo"});
    }
  }

  void ask(const std::string& name, Measured& measured) {
    const double before = bench::hub_link_mb();
    const json answer = client_.ask(name, picture_);
    measured.ms.push_back(answer.at("latency_ms").get<double>());
    measured.megabytes.push_back(bench::hub_link_mb() - before);
    measured.jobs.push_back(answer.at("job").get<std::string>());
  }
  ByWay alternate(const std::vector<std::string>& names, int rounds) {
    ByWay measured;
    for (int round = 0; round < rounds; ++round) {
      for (const std::string& name : names) ask(name, measured[name]);
    }
    return measured;
  }

  // The GFLOP that each job's tasks performed, by whether they reused overlaps.
  bench::Samples operations_of(const std::string& name, const Measured& measured) {
    const partition::Plan plan = plan_of(name);
    bench::Samples all;
    for (const std::string& job : measured.jobs) {
      double flops = 0;
      for (const json& event : parse_json(cluster_.hyps({"logs", job, "-o", "json"}))) {
        const auto* part = plan.find(PartitionName(event.value("partition", "")));
        if (part == nullptr || event.value("event", "") != "started") continue;
        const bool reuses = event.value("detail", "").find("reuses overlaps") != std::string::npos;
        flops += static_cast<double>(partition::as_task(*part, reuses).cost.flops);
      }
      all.push_back(flops / 1e9);
    }
    return all;
  }
  // The network as one square grid whose tiles decode the image, whatever the planner would choose.
  void deploy_grid(const std::string& name, int side, bool reuse) {
    const cnn::Graph graph = onnx::load(file_).value();
    partition::Request request;
    request.model_name = name;
    request.tiles = {{"conv1", "conv12", side * side, {}, side, reuse}};
    partition::Plan plan = partition::make_plan(graph, request).value();
    partition::let_tiles_read(graph, plan);
    partition::add_picture(plan, image::placement_value(partition::kPictureTensor));
    deploy_plan(name, plan);
  }
  // The paper's work sharing: one device decodes the image, and sends each tile of a 3x3 grid to a
  // fixed device as a tensor. The manager adds shortcuts only to plans for latency.
  void deploy_shared_tensors(const std::string& name) {
    partition::Request request;
    request.model_name = name;
    request.tiles = {{"conv1", "conv12", 9, {}, 3, false}};
    partition::Plan plan = partition::make_plan(onnx::load(file_).value(), request).value();
    plan.objective = partition::Objective::bytes;
    int turn = 0;
    for (partition::Partition& part : plan.partitions) {
      const bool is_tile = part.kind == partition::Kind::tile;
      part.worker = WorkerId(fmt::format("w{}", is_tile ? turn++ % used_ + 1 : used_));
    }
    deploy_plan(name, plan);
  }
  void deploy_plan(const std::string& name, const partition::Plan& plan) {
    const auto file = folder_.path() / "plan.json";
    if (!write_file(file, partition::to_json(plan))) bench::fail("cannot write " + file.string());
    deploy(name, {"--plan", file.string()});
  }
  partition::Plan plan_of(const std::string& name) { return bench::plan_of(cluster_, name); }

  Cost cost_of(const std::string& name) {
    const partition::Plan plan = bench::plan_of(cluster_, name);
    const auto times = bench::times_of(cluster_, client_.ask(name, picture_), plan);
    std::map<std::string, std::pair<std::int64_t, std::int64_t>> held;  // weights, maps
    std::set<std::pair<std::string, std::int64_t>> groups;              // of tiles, by worker
    Cost cost;
    for (const auto& part : plan.partitions) {
      const std::string& worker = times.worker_of.at(part.name.text);
      auto& [weights, maps] = held[worker];
      const bool is_tile = part.kind == partition::Kind::tile;
      const bool has_weights = is_tile && !groups.emplace(worker, part.nodes.begin).second;
      if (!has_weights) weights += part.cost.weight_bytes;
      maps = std::max(maps, part.activation_bytes);
      cost.flops += static_cast<double>(partition::as_task(part, /*reuses=*/true).cost.flops);
    }
    for (const auto& [worker, bytes] : held) {
      const auto both = static_cast<double>(bytes.first + bytes.second);
      cost.device_mb = std::max(cost.device_mb, both / 1e6);
    }
    return cost;
  }

  // What the device does that has it all.
  double gflops_of(const std::string& name) {
    const partition::Plan plan = bench::plan_of(cluster_, name);
    const auto times = bench::times_of(cluster_, client_.ask(name, picture_), plan);
    double flops = 0;
    double ms = 0;
    for (const auto& part : plan.partitions) {
      if (!partition::has_layers(part.kind)) continue;
      flops += static_cast<double>(part.cost.flops);
      ms += times.parts.at(part.name.text).computed;
    }
    return flops / ms / 1e6;
  }

  // Each source has one picture on its way, always. Pictures a second; their times in `ms`.
  // With `own`, each source belongs to one device.
  double stream(const std::string& name, int sources, double seconds, bench::Samples& ms,
                bool own = false) {
    const auto send = [&](const std::string& source) {
      own ? client_.send(name, picture_, {{"source", source}}) : client_.send(name, picture_);
    };
    const auto begin = Clock::now();
    const auto end =
        begin + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
    for (int i = 1; i <= sources; ++i) send(fmt::format("s{}", i));
    for (int on_their_way = sources; on_their_way > 0;) {
      const auto seen = client_.next(Clock::now() + std::chrono::seconds(120));
      if (!seen) bench::fail("no answer within 120 s");
      const auto answer = parse_json(seen->message.payload.text());
      if (answer.value("state", "") != "done") bench::fail("a job failed: " + answer.dump());
      ms.push_back(answer.at("latency_ms").get<double>());
      if (Clock::now() < end) {
        send(answer.value("source", ""));
      } else {
        --on_their_way;
      }
    }
    return static_cast<double>(ms.size()) /
           std::chrono::duration<double>(Clock::now() - begin).count();
  }

  double workers_cpu_ms() const {
    double sum = 0;
    for (int i = 1; i <= devices_.count; ++i)
      sum += bench::cpu_ms(cluster_.pid(fmt::format("w{}", i)));
    return sum;
  }
  // Of all workers' processes the largest, since they were last asked to forget it.
  double peak_mb() const {
    double most = 0;
    for (int i = 1; i <= devices_.count; ++i) {
      most = std::max(most, bench::peak_resident_mb(cluster_.pid("w" + std::to_string(i))));
    }
    return most;
  }
  void forget_peak() const {
    for (int i = 1; i <= devices_.count; ++i) {
      bench::forget_peak(cluster_.pid("w" + std::to_string(i)));
    }
  }

 private:
  const bench::Devices devices_;
  TemporaryFolder folder_{"hyps-tiles"};
  std::filesystem::path file_;
  Blob picture_;
  bench::DeviceCluster cluster_;
  bench::Client client_;
  int used_ = devices_.count;
};

json line(const std::string& name, const std::vector<double>& values) {
  return {{"name", name}, {"values", values}};
}

json plot(int figure, const char* title, const char* x, const char* y, json points, json series,
          const char* paper) {
  return {{"file", fmt::format("deepthings-{}", figure)},
          {"title", fmt::format("DeepThings figure {}: {}", figure, title)},
          {"kind", "lines"},
          {"x_label", x},
          {"y_label", y},
          {"x", std::move(points)},
          {"series", std::move(series)},
          {"paper", paper}};
}

// Figure 11, and the operations that the tiles compute twice.
void memory(Laboratory& lab, const Setup& setup, bench::Report& report, json& plots) {
  std::vector<double> held;
  std::vector<double> resident;
  std::map<std::string, Cost> costs;
  std::map<std::string, bench::Samples> peaks;
  lab.use(setup.devices.count);
  for (int round = 0; round < setup.options.rounds; ++round) {
    for (const std::string& way : with_alone()) {
      lab.deploy_way(way);
      lab.forget_peak();
      costs[way] = lab.cost_of(way);
      peaks[way].push_back(lab.peak_mb());
      lab.remove(way);
    }
  }
  for (const std::string& way : with_alone()) {
    const Cost& cost = costs[way];
    held.push_back(cost.device_mb);
    resident.push_back(median(peaks[way]));
    report.add({.name = fmt::format("figure 11: {}, memory of the largest worker", way),
                .unit = "MB",
                .a = {"its process", peaks[way]},
                .aim = way == kReuse ? std::optional(bench::median_at_most(40)) : std::nullopt,
                .more = {{"maps_and_weights_MB", held.back()}}});
    report.add({.name = fmt::format("{}: operations over the whole's", way),
                .unit = "times",
                .a = {way, {cost.flops / costs[kAlone].flops}},
                .aim = way == kReuse ? std::optional(bench::median_at_most(1.25)) : std::nullopt});
  }
  plots.push_back(
      plot(11, "memory a device", "way", "MB", with_alone(),
           {line("maps and weights", held), line("the worker's process", resident)},
           "Largest layer of the whole 70 MB, with tiles below 23 MB: 61 % less by MoDNN "
           "in 4 parts, 58 % in 3x3 tiles, 68 % in 5x5."));
  plots.back()["kind"] = "bars";
}

// Figures 12 and 13.
void devices(Laboratory& lab, const Setup& setup, bench::Report& report, json& plots) {
  std::map<std::string, std::vector<double>> ms;
  std::map<std::string, std::vector<double>> megabytes;
  ByWay last;
  for (const int count : setup.counts) {
    lab.use(count);
    const auto ways = count == 1 ? std::vector<std::string>{kAlone} : with_alone();
    for (const std::string& way : ways) lab.deploy_way(way);
    ByWay measured = lab.alternate(ways, setup.options.rounds);
    for (const std::string& way : with_alone()) {
      const Measured& its = measured[count == 1 ? kAlone : way];
      ms[way].push_back(median(its.ms));
      megabytes[way].push_back(median(its.megabytes));
    }
    for (const std::string& way : ways) {
      lab.remove(way);
      if (way == kAlone && count > 1) continue;
      const bool is_aimed_at = way == kModnn && count == setup.devices.count;
      report.add(
          {.name = fmt::format("figure 12: {} on {} devices, moved for a picture", way, count),
           .unit = "MB",
           .a = {way, measured[way].megabytes},
           .aim = is_aimed_at ? std::optional(bench::median_at_most(25)) : std::nullopt});
      report.add({.name = fmt::format("figure 13: {} on {} devices, one picture", way, count),
                  .unit = "ms",
                  .a = {way, measured[way].ms}});
    }
    last = std::move(measured);
  }
  if (last.contains(kReuse)) {
    report.add({.name = "figure 13: one device alone over all devices",
                .unit = "ms",
                .a = {"alone", last[kAlone].ms},
                .b = bench::Side{kReuse, last[kReuse].ms}});
    report.add({.name = "figure 13: modnn over tiles",
                .unit = "ms",
                .a = {kModnn, last[kModnn].ms},
                .b = bench::Side{kReuse, last[kReuse].ms},
                .aim = bench::ratio_at_least(1.3)});
  }
  json moved = json::array();
  json took = json::array();
  for (const std::string& way : kWays) {
    moved.push_back(line(way, megabytes[way]));
    took.push_back(line(way, ms[way]));
  }
  plots.push_back(plot(12, "moved for a picture, all links both ways", "devices", "MB",
                       setup.counts, moved,
                       "MoDNN 14.0 MB on average, 19.6 on 6 devices; tiles shared out 13.8 (3x3); "
                       "stealing 52 % less on average, with reuse 1.4 more."));
  plots.push_back(plot(13, "one picture", "devices", "ms", setup.counts, took,
                       "On 6 devices 6.8 s, 3.5 times as fast as one; MoDNN 8.1 s, least on 4 "
                       "devices. Stealing is 10.3 % faster than sharing, reuse 16 % more (3x3)."));
}

// Figure 14.
void sources(Laboratory& lab, const Setup& setup, bench::Report& report, json& plots) {
  lab.use(setup.devices.count);
  lab.deploy_way(kAlone);
  Measured alone;
  for (int round = 0; round < setup.options.rounds; ++round) lab.ask(kAlone, alone);
  lab.remove(kAlone);
  std::map<std::string, std::vector<double>> longest;
  std::map<std::string, std::vector<double>> rates;
  std::map<std::string, bench::Samples> most_at_once;
  for (const std::string& way : kWays) {
    lab.deploy_way(way);
    bench::Samples warm;
    const int most = *std::max_element(setup.sources.begin(), setup.sources.end());
    lab.stream(way, most, setup.warm_s, warm);
    for (const int count : setup.sources) {
      bench::Samples ms;
      rates[way].push_back(lab.stream(way, count, 5.0 * setup.options.rounds, ms));
      longest[way].push_back(bench::summary_of(ms).p99);
      report.add({.name = fmt::format("figure 14: {}, {} sources at once", way, count),
                  .unit = "ms",
                  .a = {way, ms},
                  .more = {{"pictures_per_s", rates[way].back()}}});
      if (count == most) most_at_once[way] = std::move(ms);
    }
    lab.remove(way);
  }
  report.add({.name = "figure 14: pictures a second of all sources, stealing over sharing",
              .unit = "/s",
              .a = {kReuse, {rates[kReuse].back()}},
              .b = bench::Side{kShare, {rates[kShare].back()}},
              .aim = bench::ratio_at_least(2.2)});
  report.add({.name = "figure 14: a picture with all sources at once, over one device alone",
              .unit = "ms",
              .a = {kReuse, most_at_once[kReuse]},
              .b = bench::Side{"alone", alone.ms},
              .aim = bench::ratio_at_most(1.1)});
  json rate = json::array();
  for (const std::string& way : kWays) rate.push_back(line(way, rates[way]));
  plots.push_back(
      plot(14, "pictures a second", "sources", "pictures a second", setup.sources, rate,
           "0.11 (tiles shared out), 0.12 (MoDNN), 0.14 to 0.20 with stealing; with reuse "
           "22 % more (3x3). The largest latency grows 6.1, 6.0, 4.2 and 3.1 times from "
           "one source to six."));
  json grown = json::array();
  for (const std::string& way : kWays) {
    grown.push_back(fmt::format("{} {:.1f}", way, longest[way].back() / longest[way].front()));
  }
  plots.back()["here"] = fmt::format("The largest latency grows so many times from {} to {}: {}.",
                                     setup.sources.front(), setup.sources.back(), grown.dump());
}

// Figure 14 as the paper sets it up: every device has a source, and the baseline sends tensors.
// The CPU time per image and the devices' busy time explain each throughput.
void baseline(Laboratory& lab, const Setup& setup, bench::Report& report) {
  constexpr const char* kTensors = "share-tensors";
  constexpr double kSeconds = 10;
  const int count = setup.devices.count;
  lab.use(count);
  lab.deploy_shared_tensors(kTensors);
  for (const char* way : {kShare, kPaper, kReuse}) lab.deploy_way(way);
  lab.deploy("uncut", {"--objective", "throughput"});
  const std::vector<std::string> ways{kTensors, kShare, kPaper, kReuse, "uncut"};
  struct Rounds {
    bench::Samples rate, cpu_ms, megabytes;
  };
  std::map<std::string, Rounds> measured;
  for (int round = -1; round < setup.options.rounds; ++round) {  // The first one warms up.
    for (const std::string& way : ways) {
      const double cpu_ms = lab.workers_cpu_ms();
      const double megabytes = bench::hub_link_mb();
      bench::Samples ms;
      const double rate = lab.stream(way, count, kSeconds, ms, /*own=*/true);
      if (round < 0) continue;
      const auto images = static_cast<double>(ms.size());
      measured[way].rate.push_back(rate);
      measured[way].cpu_ms.push_back((lab.workers_cpu_ms() - cpu_ms) / images);
      measured[way].megabytes.push_back((bench::hub_link_mb() - megabytes) / images);
    }
  }
  for (const std::string& way : ways) {
    const auto& [rate, cpu_ms, megabytes] = measured[way];
    const double cores = median(rate) * median(cpu_ms) / 1000;
    report.add({.name = "baseline: " + way,
                .unit = "/s",
                .a = {way, rate},
                .b = bench::Side{kTensors, measured[kTensors].rate},
                .aim = way == kPaper ? std::optional(bench::ratio_at_least(1.7)) : std::nullopt,
                .more = {{"cpu_ms", median(cpu_ms)},
                         {"busy", cores / count / std::stod(setup.devices.cpu)},
                         {"moved_MB", median(megabytes)}}});
    lab.remove(way);
  }
}

// Figure 15.
void depth(Laboratory& lab, const Setup& setup, bench::Report& report, json& plots) {
  std::vector<double> faster;
  std::vector<double> held;
  std::vector<int> layers;
  for (const auto& [count, last] : kDepths) {
    lab.take_network(last);
    lab.deploy_way(kAlone);
    lab.deploy("fused",
               {"--tiles", fmt::format("conv1..{}={}",
                                       std::string(last).substr(0, std::string(last).find('.')),
                                       setup.devices.count)});
    Measured alone;
    Measured fused;
    for (int round = 0; round < setup.options.rounds; ++round) {
      lab.ask(kAlone, alone);
      lab.ask("fused", fused);
    }
    held.push_back(lab.cost_of("fused").device_mb);
    report.add(
        {.name = fmt::format("figure 15: {} layers, alone over fused", count),
         .unit = "ms",
         .a = {"alone", alone.ms},
         .b = bench::Side{"fused", fused.ms},
         .more = {{"maps_and_weights_MB", held.back()}, {"moved_MB", median(fused.megabytes)}}});
    faster.push_back(median(alone.ms) / median(fused.ms));
    layers.push_back(count);
    lab.remove(kAlone);
    lab.remove("fused");
  }
  plots.push_back(plot(15, "layers that are fused", "layers", "times as fast as one device", layers,
                       json::array({line("tiles", faster)}),
                       "Deeper fusion gives more speed-up; at 16 layers 5x5 tiles take 23 % less "
                       "memory than 3x3, and 25 % more data."));
}

// More devices than the machine can emulate: what the planner predicts for such as these, and what
// a picture waits for.
void growth(Laboratory& lab, bench::Report& report, json& plots) {
  lab.deploy_way(kAlone);
  const double gflops = lab.gflops_of(kAlone);
  lab.remove(kAlone);
  const cnn::Graph graph = bench::beginning_of(bench::zoo_model("yolov2"), kDepths.back().second);
  std::vector<double> faster;
  double alone_ms = 0;
  for (const int count : kGrowth) {
    std::vector<planning::Device> devices;
    for (int i = 1; i <= count; ++i) {
      devices.push_back({.id = WorkerId(fmt::format("w{}", i)),
                         .memory_bytes = 768 << 20,
                         .safe_zone = true,
                         .gflops = gflops});
    }
    auto plan = planning::plan_for(
        graph, "m", devices, partition::Objective::latency,
        count == 1 ? planning::Strategy::whole : planning::Strategy::ftp_steal_reuse);
    if (!plan.ok()) bench::fail(plan.error().message);
    planning::refine(graph, *plan, devices);
    const auto placement = planning::place(*plan, devices, {}, {});
    const auto limits =
        planning::limits_of(*plan, planning::schedule_of(*plan, placement, devices, {}));
    const double ms = (limits.computing_s + limits.moving_s) * 1000;
    if (count == 1) alone_ms = ms;
    faster.push_back(alone_ms / ms);
    double flops = 0;
    for (const auto& part : plan->partitions) flops += static_cast<double>(part.cost.flops);
    report.add({.name = fmt::format("growth: {} devices, one picture, predicted", count),
                .unit = "ms",
                .a = {kReuse, {ms}},
                .more = {{"times_as_fast_as_one", faster.back()},
                         {"computing_ms", limits.computing_s * 1000},
                         {"moving_ms", limits.moving_s * 1000},
                         {"operations_over_the_wholes",
                          flops / static_cast<double>(cnn::cost_of(graph).flops)}}});
  }
  plots.push_back({{"file", "tiles-growth"},
                   {"title", "More devices: one picture, as the planner predicts it"},
                   {"kind", "lines"},
                   {"x_label", "devices"},
                   {"y_label", "times as fast as one device"},
                   {"x", kGrowth},
                   {"series", json::array({line("ftp-steal-reuse", faster)})}});
}

// The speedup over one device, if only the longest tile of each group and the other partitions took
// time, and if the outputs of the last tiles then had to cross the hub's link as well.
json bounds_of(const partition::Plan& plan, double whole_gflop, double alone_ms, double mbit) {
  std::map<std::int64_t, double> longest;  // GFLOP, by first node.
  std::map<std::int64_t, double> megabytes;
  for (const auto& part : plan.partitions) {
    double& gflop = longest[part.nodes.begin];
    gflop = std::max(gflop, static_cast<double>(part.cost.flops) / 1e9);
    if (part.kind != partition::Kind::tile) continue;
    for (const auto& output : part.outputs)
      megabytes[part.nodes.begin] += static_cast<double>(output.bytes()) / 1e6;
  }
  double serial_ms = 0;
  for (const auto& [node, gflop] : longest) serial_ms += alone_ms * gflop / whole_gflop;
  const double link_ms = megabytes.empty() ? 0 : megabytes.rbegin()->second * 8000 / mbit;
  return {{"bound_by_serial_part", alone_ms / serial_ms},
          {"bound_with_link", alone_ms / (serial_ms + link_ms)}};
}

// One image, against the whole network as a single task on one device. `tiles` is a further plan.
void speedup(Laboratory& lab, const Setup& setup, const std::string& network,
             std::optional<bench::Aim> aim, const std::string& tiles, bench::Report& report) {
  lab.deploy(kAlone, {"--strategy", kAlone}, "full");
  lab.alternate({kAlone}, 5);  // The planner learns the devices' speed.
  std::map<std::string, std::string> cases{{"default", "default options"},
                                           {"volatile", "durability none"}};
  lab.deploy("default", {}, "full");
  lab.deploy("volatile", {});
  if (!tiles.empty()) {
    cases["by-hand"] = "tiles behind skip connections";
    lab.deploy("by-hand", {"--tiles", tiles});
  }
  std::vector<std::string> names{kAlone};
  for (const auto& [name, label] : cases) names.push_back(name);
  ByWay measured = lab.alternate(names, 3 * setup.options.rounds);
  const double whole_gflop = median(lab.operations_of(kAlone, measured[kAlone]));
  const std::string& rate = setup.devices.rate;
  const double mbit = rate == "none" ? 1e9 : std::stod(rate) * (rate.ends_with("gbit") ? 1000 : 1);
  for (const auto& [name, label] : cases) {
    json more = bounds_of(lab.plan_of(name), whole_gflop, median(measured[kAlone].ms), mbit);
    more["moved_MB"] = median(measured[name].megabytes);
    report.add({.name = fmt::format("speedup: {}, {}", network, label),
                .unit = "ms",
                .a = {"one device", measured[kAlone].ms},
                .b = bench::Side{"all devices", measured[name].ms},
                .aim = name == "default" ? aim : std::nullopt,
                .more = std::move(more)});
  }
  for (const std::string& name : names) lab.remove(name);
}

void reuse(Laboratory& lab, const Setup& setup, bench::Report& report) {
  for (const int side : {3, 5}) {
    const std::string grid = fmt::format("{0}x{0}", side);
    lab.deploy_grid("plain", side, false);
    lab.deploy_grid("reusing", side, true);
    ByWay measured = lab.alternate({"reusing", "plain"}, 2 * setup.options.rounds);
    report.add({.name = "reuse: " + grid + ", operations",
                .unit = "GFLOP",
                .a = {"with reuse", lab.operations_of("reusing", measured["reusing"])},
                .b = bench::Side{"without", lab.operations_of("plain", measured["plain"])},
                .aim = grid == "5x5" ? std::optional(bench::ratio_at_most(0.75)) : std::nullopt});
    for (const auto& [what, unit, field] :
         {std::tuple("latency", "ms", &Measured::ms), {"traffic", "MB", &Measured::megabytes}}) {
      report.add({.name = "reuse: " + grid + ", " + what,
                  .unit = unit,
                  .a = {"with reuse", measured["reusing"].*field},
                  .b = bench::Side{"without", measured["plain"].*field}});
    }
    lab.remove("plain");
    lab.remove("reusing");
  }
}

// Our devices are faster than the paper's, so their links must be faster by the same factor.
std::string rate_like_the_papers(const Setup& setup) {
  constexpr double kPapersDeviceMs = 6800 * 3.5;
  bench::Devices one = setup.devices;
  one.count = 1;
  one.rate = "none";
  Laboratory lab(one);
  lab.take_network(kDepths.back().second);
  lab.deploy_way(kAlone);
  const double ms = median(lab.alternate({kAlone}, setup.options.rounds)[kAlone].ms);
  return fmt::format("{:.0f}mbit", setup.wlan_mbit * kPapersDeviceMs / ms);
}

int measure(Setup setup) {
  if (setup.wlan_mbit > 0) setup.devices.rate = rate_like_the_papers(setup);
  const auto has = [&](const char* part) { return std::ranges::count(setup.parts, part) > 0; };
  bench::Report report("tiles", setup.options);
  json plots = json::array();
  Laboratory lab(setup.devices);
  const char* yolo11n = std::getenv("HYPS_YOLO11N");  // NOLINT(concurrency-mt-unsafe)
  const std::string& rate = setup.devices.rate;
  lab.take_network(kDepths.back().second);
  if (has("speedup"))
    speedup(lab, setup, "yolov2", bench::ratio_at_least(rate == "1gbit" ? 4.0 : 3.5), "", report);
  if (has("reuse")) reuse(lab, setup, report);
  if (has("growth")) growth(lab, report, plots);
  if (has("memory")) memory(lab, setup, report, plots);
  if (has("devices")) devices(lab, setup, report, plots);
  if (has("sources")) sources(lab, setup, report, plots);
  if (has("baseline")) baseline(lab, setup, report);
  lab.use(setup.devices.count);
  if (has("depth")) depth(lab, setup, report, plots);
  if (has("speedup") && yolo11n != nullptr && rate == "1gbit") {
    lab.take_file(yolo11n);
    speedup(lab, setup, "yolo11n", bench::ratio_at_least(2), kYolo11nTiles, report);
  }
  for (json& plot : plots) {
    if (setup.wlan_mbit > 0) plot["file"] = plot["file"].get<std::string>() + "-paper";
  }
  report.note("plots", plots);
  report.note("devices", {{"count", setup.devices.count},
                          {"cpu", setup.devices.cpu},
                          {"compression", setup.devices.compression},
                          {"rate", rate}});
  return report.finish();
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments("DeepThings' figures 11 to 15 on emulated devices (root)");
  Setup setup;
  setup.options.rounds = 5;
  setup.devices.cpu = "0.2";
  setup.options.add_to(arguments);
  setup.devices.add_to(arguments);
  arguments.option("--counts", &setup.counts, "Figures 12 and 13: numbers of devices")
      .separated_by(',');
  arguments.option("--sources", &setup.sources, "Figure 14: how many at once").separated_by(',');
  arguments.option("--warm", &setup.warm_s, "Figure 14: seconds before it is measured")
      .show_default();
  arguments
      .option("--parts", &setup.parts,
              "Any of speedup, reuse, growth, memory, devices, sources, baseline and depth")
      .separated_by(',');
  arguments.option("--wlan", &setup.wlan_mbit,
                   "Instead of --rate: scale the links to the paper's ratio of compute to link "
                   "speed, if its WLAN had this many Mbit/s");
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return bench::run([&] { return measure(setup); });
}
