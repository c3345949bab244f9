// The experiments of Wang's "End-Edge Cooperative Inference" (ICT 2020): a slow end device and a
// fast edge device, broker and hub beside the latter, over mobile networks. The plan of every
// strategy that cuts between layers is predicted for every network; ours and those that the paper
// has are deployed and measured, too.
#include <set>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/plan/planning/observed.hpp"
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/end_edge.hpp"
#include "tests/bench/support/job_times.hpp"
#include "tests/bench/support/testbed.hpp"

namespace {

using namespace hyps;
using bench::Air;
using bench::kAirs;
using nlohmann::json;

// Broker and hub, which every map passes, stand beside one of the two: the link is the other one's.
// `guarded` is `end` with an edge device that is planned as if it were outside the safe zone.
enum class Hub { edge, end, guarded };
constexpr std::array<Hub, 3> kHubs{Hub::edge, Hub::end, Hub::guarded};
const char* name_of(Hub hub) {
  return hub == Hub::edge ? "edge" : hub == Hub::end ? "end" : "end-with-untrusted-edge";
}

struct Link {
  int device = 1;
  double from = 0;  // it, Mbit/s
  double to = 0;

  [[nodiscard]] std::string rate() const { return fmt::format("{}mbit/{}mbit", from, to); }
};
Link link_of(const Air& air, Hub hub) {
  return hub == Hub::edge ? Link{1, air.up, air.down} : Link{2, air.down, air.up};
}

constexpr const char* kOurs = "auto";
const std::vector<std::string> kBaselines{"device", "edge", "neurosurgeon", "dads"};
constexpr int kMostTries = 40;
constexpr int kLearning = 7;  // pictures
constexpr int kJobsPerPlan = 5;
constexpr int kMaxJobs = 20;
constexpr const char* kFirst = "first";  // Our plan before any job has corrected the predictions.
const std::vector<std::string> kMeasured{kOurs,  kFirst,         "end-edge", "device",
                                         "edge", "neurosurgeon", "dads"};

// A photograph where the reference files are there (HYPS_ASSETS); else a drawing, which is smaller
// and whose maps come to less on their way.
std::string usual_picture() {
  const auto photo = std::filesystem::path(test::assets_folder()) / "photos/darknet_dog.jpg";
  const bool is_there = std::filesystem::exists(photo);
  return (is_there ? photo : test::source("models/images/star.jpg")).string();
}

struct Settings {
  bench::Options common;
  bench::Devices devices;
  std::vector<std::string> predict = bench::end_edge_networks();
  std::vector<std::string> measure = bench::end_edge_networks();
  std::string picture = usual_picture();
};

constexpr const char* kLearned = "learned";

// As the planner of a cluster sees them, over that air, once both have computed the network and it
// has been sent such pictures.
std::vector<planning::Device> devices_over(const Link& link, const bench::DeviceCluster& cluster,
                                           std::size_t picture_bytes) {
  std::vector<planning::Device> devices;
  std::map<WorkerId, double> shown;
  const auto reply = parse_json(cluster.hyps({"get", "workers", "-o", "json"}));
  for (const json& worker : reply.is_array() ? reply : reply.at("workers")) {
    devices.push_back({.id = WorkerId(worker.at("id").get<std::string>()),
                       .memory_bytes = worker.at("memory_bytes").get<std::int64_t>(),
                       .safe_zone = true,
                       .gflops = worker.at("gflops").get<double>(),
                       .machine = worker.at("machine").get<std::string>(),
                       .part_of_machine = worker.at("part_of_machine").get<double>(),
                       .sending_rate = 125e6,
                       .arriving_rate = 125e6,
                       .picture_bytes = static_cast<double>(picture_bytes)});
    const double gflops = worker.at("model_gflops").value(kLearned, 0.0);
    if (gflops > 0) shown[devices.back().id] = gflops;
  }
  planning::take_model_speeds(shown, devices);
  planning::Device& far = devices.at(static_cast<std::size_t>(link.device) - 1);
  far.sending_rate = link.from / 8 * 1e6;
  far.arriving_rate = link.to / 8 * 1e6;
  return devices;
}

// Equal for plans that do the same, whatever limit they were made for.
std::string key_of(partition::Plan plan) {
  plan.threshold = {};
  return partition::to_json(plan);
}

using ByStrategy = std::map<std::string, bench::Predicted>;

ByStrategy predict_all(const cnn::Graph& graph, std::vector<planning::Device> devices) {
  planning::take_map_parts(graph, devices);
  ByStrategy all;
  for (const std::string& name : planning::strategy_names()) {
    const bool is_in_tiles = name.starts_with("ftp") || name == "modnn";
    if (is_in_tiles) continue;  // bench_tiles has those
    if (auto predicted = bench::predict(graph, name, devices)) all[name] = std::move(*predicted);
  }
  return all;
}

class Experiment {
 public:
  Experiment(const Settings& settings, bench::Report& report)
      : settings_(settings),
        report_(report),
        picture_(read_file(settings.picture, 1U << 25U).value()),
        cluster_(settings.devices),
        client_(cluster_.port()) {}

  void run(const std::string& network) {
    const auto graph = bench::zoo_model(network);
    learn(graph);
    std::vector<Case> cases;
    for (const Hub hub : kHubs) {
      for (const Air& air : kAirs) {
        const Link link = link_of(air, hub);
        auto devices = devices_over(link, cluster_, picture_.size());
        devices.at(1).safe_zone = hub != Hub::guarded;
        cases.push_back({air, hub, link, predict_all(graph, devices), devices});
      }
    }
    const bool is_measured =
        std::ranges::find(settings_.measure, network) != settings_.measure.end();
    if (is_measured) file_ = bench::save_model(graph, folder_.path());
    for (Case& one : cases) {
      if (is_measured) follow_jobs(graph, one);
      json row{{"network", network}, {"air", one.air.name}, {"hub", name_of(one.hub)}};
      for (const auto& [name, predicted] : one.plans) row["predicted_ms"][name] = predicted.ms;
      if (is_measured) {
        const std::string name =
            fmt::format("{}, {}, hub at the {}", network, one.air.name, name_of(one.hub));
        row["measured_ms"] = measure(name, one);
      }
      print(row);
      rows_.push_back(std::move(row));
    }
    for (const auto& [key, name] : model_of_) cluster_.hyps({"remove", name});
    model_of_.clear();
    if (is_measured) std::filesystem::remove(file_);
    cluster_.hyps({"remove", kLearned});
  }
  [[nodiscard]] const json& rows() const { return rows_; }

 private:
  struct Case {
    Air air;
    Hub hub;
    Link link;
    ByStrategy plans;
    std::vector<planning::Device> devices;
  };

  // Each device computes the network for some seconds.
  void learn(const cnn::Graph& graph) {
    const auto file = bench::save_model(graph, folder_.path());
    for (const char* strategy : {"device", "edge"}) {
      cluster_.hyps({"deploy", file.string(), "--name", kLearned, "--strategy", strategy,
                     "--timeout", "580"});
      for (int i = 0; i < kLearning; ++i) {
        (void)client_.ask(kLearned, picture_);
        std::this_thread::sleep_for(std::chrono::milliseconds(500));
      }
    }
    std::filesystem::remove(file);
  }

  // Equal plans are deployed once, for all cases. Call it while no link is slow.
  std::string deployed(const partition::Plan& plan) {
    const auto [known, is_new] =
        model_of_.emplace(key_of(plan), "plan" + std::to_string(model_of_.size()));
    const std::string& name = known->second;
    if (!is_new) return name;
    plans_[name] = plan;
    const auto plan_file = folder_.path() / "plan.json";
    const auto written = write_file(plan_file, partition::to_json(plan));
    if (!written.ok()) bench::fail(written.error().message);
    cluster_.hyps({"deploy", file_.string(), "--name", name, "--plan", plan_file.string(),
                   "--timeout", "580"});
    (void)client_.ask(name, picture_);  // has loaded it
    return name;
  }

  protocol::ObservedCosts observed_costs(const std::string& name) {
    const json model = parse_json(cluster_.hyps({"describe", "model", name, "-o", "json"}));
    protocol::ObservedCosts costs{plans_.at(name).model_digest.high, {}, {}};
    for (const json& step : model.at("step_times")) {
      costs.steps.push_back({WorkerId(step.at("worker").get<std::string>()), step.at("decodes"),
                             step.at("first_node"), step.at("end_node"),
                             step.at("ms").get<double>() / 1000});
    }
    for (const json& map : model.at("feature_maps")) {
      if (!map.at("compressed").get<bool>()) continue;
      costs.maps.push_back(
          {map.at("tensor"), map.at("wire_bytes").get<double>() / map.at("bytes").get<double>()});
    }
    return costs;
  }

  // Replans as the manager does, but without its waits, and sends the weights over a fast link.
  void follow_jobs(const cnn::Graph& graph, Case& one) {
    bench::Predicted& ours = one.plans.at(kOurs);
    one.plans[kFirst] = ours;
    protocol::ObservedCosts costs;
    for (int jobs = 0; jobs < kMaxJobs; jobs += kJobsPerPlan) {
      const std::string name = deployed(ours.plan);
      cluster_.testbed().set_rate(one.link.device, one.link.rate());
      for (int i = 0; i < kJobsPerPlan; ++i) (void)ask_as_planned(name);
      cluster_.testbed().set_rate(one.link.device, "none");
      costs = planning::merged(observed_costs(name), costs);
      const auto shared = std::make_shared<const protocol::ObservedCosts>(costs);
      for (planning::Device& device : one.devices) device.observed = shared;
      planning::take_map_parts(graph, one.devices);
      planning::take_corrections(graph, one.devices);
      auto running = bench::predict(graph, ours.plan, one.devices);
      auto next = bench::predict(graph, kOurs, one.devices);
      if (!running || !next) bench::fail("a plan does not fit");
      const bool is_better =
          next->ms < running->ms * planning::replacement_threshold(next->plan, one.devices);
      ours = std::move(is_better ? *next : *running);
      if (!is_better) return;
    }
  }

  // A worker whose line is full may be taken for lost, and the other one has its partitions for a
  // moment: such answers do not count.
  double ask_as_planned(const std::string& name) {
    const partition::Plan& plan = plans_.at(name);
    for (int tries = 0; tries < kMostTries; ++tries) {
      const json answer = client_.ask(name, picture_);
      const json timeline =
          json::parse(cluster_.hyps({"logs", answer.at("job").get<std::string>(), "-o", "json"}));
      const bool is_as_planned = std::ranges::none_of(timeline, [&](const json& event) {
        if (event.value("event", "") != "stored") return false;
        const auto* part = plan.find(PartitionName(event.at("partition").get<std::string>()));
        return part != nullptr && part->worker.text != event.value("worker", "");
      });
      if (is_as_planned) return answer.at("latency_ms").get<double>();
      std::this_thread::sleep_for(std::chrono::milliseconds(500));
    }
    bench::fail(name + " is computed elsewhere than was planned");
  }

  json measure(const std::string& what, const Case& one) {
    std::map<std::string, std::string> name_of_strategy;
    std::set<std::string> names;
    for (const std::string& strategy : kMeasured) {
      if (!one.plans.contains(strategy)) continue;
      const std::string name = deployed(one.plans.at(strategy).plan);
      name_of_strategy[strategy] = name;
      names.insert(name);
    }
    std::vector<bench::Subject> subjects;
    for (const std::string& name : names) {
      subjects.emplace_back([this, name] { return ask_as_planned(name); });
    }
    cluster_.testbed().set_rate(one.link.device, one.link.rate());
    const auto samples = bench::alternate(settings_.common.rounds, std::move(subjects));
    cluster_.testbed().set_rate(one.link.device, "none");
    std::map<std::string, bench::Samples> by_strategy;
    json medians;
    for (const auto& [strategy, name] : name_of_strategy) {
      const auto at = static_cast<std::size_t>(std::distance(names.begin(), names.find(name)));
      by_strategy[strategy] = samples[at];
      medians[strategy] = bench::summary_of(samples[at]).median;
    }
    compare(what, by_strategy, one.plans.at(kOurs).ms);
    return medians;
  }

  void compare(const std::string& what, const std::map<std::string, bench::Samples>& samples,
               double predicted_ms) {
    std::string best;
    for (const std::string& name : kBaselines) {
      if (!samples.contains(name)) continue;
      const auto median = [&](const std::string& of) {
        return bench::summary_of(samples.at(of)).median;
      };
      if (best.empty() || median(name) < median(best)) best = name;
    }
    report_.add({.name = what,
                 .unit = "ms",
                 .a = {"ours", samples.at(kOurs)},
                 .b = bench::Side{best, samples.at(best)},
                 .aim = bench::ratio_at_most(1.03),
                 .more = {{"predicted_ms", predicted_ms},
                          {"first_plan_ms", bench::summary_of(samples.at(kFirst)).median}}});
  }

  static void print(const json& row) {
    fmt::print("{}, {}, hub at the {}:", row.at("network").get<std::string>(),
               row.at("air").get<std::string>(), row.at("hub").get<std::string>());
    for (const auto& [name, ms] : row.at("predicted_ms").items()) {
      const json measured = row.value("measured_ms", json::object());
      fmt::print("  {} {:.0f}", name, ms.get<double>());
      if (measured.contains(name)) fmt::print(" ({:.0f})", measured.at(name).get<double>());
    }
    fmt::print(" ms\n");
    (void)std::fflush(stdout);
  }

  const Settings& settings_;
  bench::Report& report_;
  const Blob picture_;
  TemporaryFolder folder_{"hyps-end-edge"};
  std::filesystem::path file_;  // The network that is being measured.
  bench::DeviceCluster cluster_;
  bench::Client client_;
  std::map<std::string, std::string> model_of_;   // plan → name of its deployment
  std::map<std::string, partition::Plan> plans_;  // by that name
  json rows_ = json::array();
};

// For each air a group of bars a network, of the strategies that the paper compares.
json plots_of(const json& rows, Hub hub, const char* what, const std::string& title) {
  json plots = json::array();
  std::vector<std::string> strategies{kOurs};
  strategies.insert(strategies.end(), kBaselines.begin(), kBaselines.end());
  for (const Air& air : kAirs) {
    json networks = json::array();
    std::map<std::string, json> values;
    for (const json& row : rows) {
      const bool is_of_it = row.at("air") == air.name && row.at("hub") == name_of(hub);
      if (!is_of_it || !row.contains(what)) continue;
      networks.push_back(row.at("network"));
      for (const auto& name : strategies) values[name].push_back(row.at(what).value(name, 0.0));
    }
    if (networks.empty()) continue;
    json series = json::array();
    for (const auto& name : strategies) {
      series.push_back({{"name", name == kOurs ? "ours" : name}, {"values", values[name]}});
    }
    plots.push_back(
        {{"file", fmt::format("end-edge-hub-at-{}-{}-{}", name_of(hub), air.name, title)},
         {"title", fmt::format("One picture over {}, {} up and {} down, the hub at "
                               "the {}: {}",
                               air.name, air.up, air.down, name_of(hub), title)},
         {"kind", "bars"},
         {"x", networks},
         {"x_label", "network"},
         {"y_label", "ms"},
         {"series", series}});
  }
  return plots;
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments("An end device and an edge device over mobile networks, by strategy");
  Settings settings;
  settings.common.rounds = 5;
  settings.common.add_to(arguments);
  settings.devices.count = 2;
  settings.devices.rate = "none";
  settings.devices.cpu = "0.2,1";
  settings.devices.memory = "4G";  // VGG16 in several plans at the same time
  settings.devices.worker = "3500M";
  settings.devices.help = false;
  settings.devices.add_to(arguments);
  arguments.option("--predict", &settings.predict, "Networks to predict for").separated_by(',');
  arguments.option("--measure", &settings.measure, "Networks to measure, too").separated_by(',');
  arguments.option("--picture", &settings.picture,
                   "To ask about [a photograph of the reference files, else a drawing]");
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return bench::run([&] {
    bench::Report report("end_edge", settings.common);
    Experiment experiment(settings, report);
    std::set<std::string> networks(settings.predict.begin(), settings.predict.end());
    networks.insert(settings.measure.begin(), settings.measure.end());
    for (const std::string& network : networks) experiment.run(network);
    json plots = json::array();
    for (const Hub hub : kHubs) {
      for (const char* what : {"predicted", "measured"}) {
        const std::string key = std::string(what) + "_ms";
        for (json& plot : plots_of(experiment.rows(), hub, key.c_str(), what)) {
          plots.push_back(std::move(plot));
        }
      }
    }
    report.note("plots", plots);
    report.note("latencies", experiment.rows());
    return report.finish();
  });
}
