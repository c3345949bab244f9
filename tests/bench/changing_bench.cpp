// A load that comes and goes on the faster of two devices: what a picture takes over time, with the
// plan that follows the devices, and with one that stays.
#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/plan/partition/plan.hpp"
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/job_times.hpp"
#include "tests/bench/support/testbed.hpp"

namespace {

using namespace hyps;
using nlohmann::json;

constexpr double kLoadFrom = 0.15;  // of all the time
constexpr double kLoadTo = 0.55;
constexpr int kPoints = 24;  // of the plot
constexpr const char* kFollows = "follows";
constexpr const char* kStays = "stays";

struct Settings {
  bench::Options common;
  bench::Devices devices;
  std::string network = "resnet18";
  int minutes = 12;
  int load = 5;  // processes, each of which wants a core
};

// Whoever has a partition now is named in the plan.
void deploy_as_it_is(const bench::DeviceCluster& cluster, const std::filesystem::path& model,
                     const std::filesystem::path& folder) {
  partition::Plan plan = bench::plan_of(cluster, kFollows);
  const auto reply =
      parse_json(cluster.hyps({"get", "partitions", "--model", kFollows, "-o", "json"}));
  for (const json& row : reply.is_array() ? reply : reply.at("partitions")) {
    for (auto& part : plan.partitions) {
      if (row.at("partition") == part.name.text) part.worker = WorkerId(row.at("worker"));
    }
  }
  const auto file = folder / "plan.json";
  if (!write_file(file, partition::to_json(plan)).ok()) bench::fail("disk full?");
  cluster.hyps({"deploy", model.string(), "--name", kStays, "--plan", file.string()});
}

double median_of(bench::Samples samples) { return bench::summary_of(std::move(samples)).median; }

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments(
      "What a load that comes and goes does to plans that follow and that stay");
  Settings settings;
  settings.devices.count = 2;
  settings.devices.cpu = "0.4,1";
  settings.common.add_to(arguments);
  settings.devices.add_to(arguments);
  arguments.option("--network", &settings.network, "Of `hyps make-model`").show_default();
  arguments.option("--minutes", &settings.minutes, "How long").between(1, 1000).show_default();
  arguments.option("--load", &settings.load, "Processes on the second device").between(1, 100);
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return bench::run([&] {
    const TemporaryFolder folder("hyps-changing");
    const auto file = bench::save_model(bench::zoo_model(settings.network), folder.path());
    const Blob picture = read_file(bench::photo_file(), 1U << 20U).value();
    const bench::DeviceCluster cluster(settings.devices);
    cluster.hyps({"deploy", file.string(), "--name", kFollows});
    deploy_as_it_is(cluster, file, folder.path());
    bench::Client client(cluster.port());
    const std::vector<std::string> models{kFollows, kStays};
    for (const auto& model : models) (void)client.ask(model, picture);

    const double all_s = settings.minutes * 60.0;
    std::vector<test::Process> load;
    std::map<std::string, std::vector<bench::Samples>> latencies;
    std::map<std::string, bench::Samples> loaded;
    for (const auto& model : models) latencies[model].resize(kPoints);
    const auto begun = std::chrono::steady_clock::now();
    for (;;) {
      const std::chrono::duration<double> passed = std::chrono::steady_clock::now() - begun;
      const double part = passed.count() / all_s;
      if (part >= 1) break;
      const bool is_loaded = part >= kLoadFrom && part < kLoadTo;
      if (!is_loaded) load.clear();
      while (is_loaded && static_cast<int>(load.size()) < settings.load) {
        auto command = cluster.testbed().run_on(2);
        // It gets the same weight as inference, like another service under systemd.
        command.insert(command.end(), {"nice", "-n", "10", "sh", "-c", "while :; do :; done"});
        load.emplace_back(command, folder.path() / "load.log");
      }
      for (const auto& model : models) {
        const double ms = client.ask(model, picture).at("latency_ms").get<double>();
        latencies[model][static_cast<std::size_t>(part * kPoints)].push_back(ms);
        if (is_loaded) loaded[model].push_back(ms);
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(500));
    }

    bench::Report report("changing", settings.common);
    report.add({.name = fmt::format("{}, while the faster device is loaded", settings.network),
                .unit = "ms",
                .a = {kFollows, loaded.at(kFollows)},
                .b = bench::Side{kStays, loaded.at(kStays)}});
    json seconds = json::array();
    json series = json::array();
    for (const auto& model : models) series.push_back({{"name", model}, {"values", json::array()}});
    for (int i = 0; i < kPoints; ++i) {
      const auto at = static_cast<std::size_t>(i);
      if (latencies[kFollows][at].empty() || latencies[kStays][at].empty()) continue;
      seconds.push_back(static_cast<int>((i + 0.5) * all_s / kPoints));
      for (json& one : series) {
        one["values"].push_back(median_of(latencies[one["name"].get<std::string>()][at]));
      }
    }
    report.note(
        "plots",
        json::array({{{"file", "changing"},
                      {"title", "One picture, while a load comes and goes on the faster device"},
                      {"kind", "lines"},
                      {"x", seconds},
                      {"x_label", "s"},
                      {"y_label", "ms"},
                      {"series", series},
                      {"note", fmt::format("{} other processes run there from second {:.0f} "
                                           "to second {:.0f}.",
                                           settings.load, kLoadFrom * all_s, kLoadTo * all_s)}}}));
    return report.finish();
  });
}
