// One 1080p frame with windows, or with a classifier on 24 objects, on six devices and on one.
#include <map>
#include <set>

#include "common/base/text.hpp"
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/testbed.hpp"

namespace {

using namespace hyps;
using nlohmann::json;

constexpr int kCrops = 24;

struct Case {
  std::string name;
  std::string model;
  std::vector<std::string> options;
};

struct Measured {
  bench::Samples ms;
  bench::Samples jpegs_per_worker;
};

class Installation {
 public:
  Installation(const bench::Devices& devices, Blob frame)
      : count_(devices.count),
        frame_(std::move(frame)),
        cluster_(devices),
        client_(cluster_.port()) {
    for (const char* service : {"hub", "broker", "manager", "voter"}) {
      cluster_.testbed().change("adopt", 1, std::to_string(cluster_.pid(service)));
    }
  }

  void deploy(const std::string& file, const std::string& name, std::vector<std::string> options) {
    options.insert(options.begin(), {"deploy", file, "--name", name, "--timeout", "580"});
    cluster_.hyps(options);
  }
  void remove(const std::string& name) { cluster_.hyps({"remove", name}); }

  // Drains or restores all devices but the first, and waits until the model is loaded on the rest.
  void use_all(bool all) {
    for (int i = 2; i <= count_; ++i) {
      std::vector<std::string> words{"drain", "w" + std::to_string(i)};
      if (all) words.emplace_back("--undo");
      cluster_.hyps(words);
    }
    for (int seconds = 0; seconds < 600; ++seconds) {
      std::this_thread::sleep_for(std::chrono::seconds(2));
      if (cluster_.hyps({"get", "partitions"}).find("assigned") == std::string::npos) return;
    }
    bench::fail("the workers do not load their partitions");
  }

  void measure(const std::string& model, Measured& measured) {
    const double before_mb = bench::hub_link_mb();
    const json result = client_.ask(model, frame_);
    const double bytes = 1e6 * (bench::hub_link_mb() - before_mb);
    if (result.contains("crops") && result.at("crops").front().at("count") != kCrops) {
      bench::fail("the detector finds too few objects: " + result.at("crops").dump());
    }
    std::set<std::string> workers;
    for (const json& event : parse_json(cluster_.hyps({"logs", result.at("job"), "-o", "json"}))) {
      if (event.value("event", "") == "stored") workers.insert(event.value("worker", ""));
    }
    measured.ms.push_back(result.at("latency_ms").get<double>());
    measured.jpegs_per_worker.push_back(bytes /
                                        static_cast<double>(frame_.size() * workers.size()));
  }

 private:
  const int count_;
  const Blob frame_;
  bench::DeviceCluster cluster_;
  bench::Client client_;
};

void compare(Installation& site, const Case& one, int rounds, bench::Report& report) {
  site.deploy(one.model, "net", one.options);
  std::map<bool, Measured> by_all;
  // Changing the number of devices takes a while, so they alternate in blocks.
  for (const bool all : {false, true, false, true}) {
    site.use_all(all);
    Measured warm_up;
    for (int i = 0; i < (all ? 3 : 1); ++i) site.measure("net", warm_up);
    for (int i = 0; i < (rounds + 1) / 2; ++i) site.measure("net", by_all[all]);
  }
  site.remove("net");
  report.add({.name = one.name,
              .unit = "ms",
              .a = {"one device", by_all[false].ms},
              .b = bench::Side{"all devices", by_all[true].ms},
              .aim = bench::ratio_at_least(3.5)});
  report.add({.name = one.name + ", bytes on the hub's link",
              .unit = "JPEGs per worker",
              .a = {"all devices", by_all[true].jpegs_per_worker},
              .aim = bench::median_at_most(1.2)});
}

int measure(const bench::Options& options, const bench::Devices& devices) {
  const std::string assets = test::assets_folder();
  const auto frame = read_file(assets + "/video/mot17-04/000001.jpg", 1U << 24U);
  const char* yolo11n = std::getenv("HYPS_YOLO11N");  // NOLINT(concurrency-mt-unsafe)
  if (!frame || yolo11n == nullptr) {
    throw bench::CannotRunHere("set HYPS_ASSETS and HYPS_YOLO11N (tests/bench/README.md)");
  }
  const TemporaryFolder folder("hyps-regions");
  const std::string settings = folder.path() / "low.yaml";
  const auto yaml = read_text_file(test::source("models/yolox-nano.yaml"), 1U << 16U);
  if (!yaml || !write_file(settings, "score: 0.05\n" + *yaml))
    bench::fail("cannot write " + settings);

  bench::Report report("regions", options);
  Installation site(devices, *frame);
  compare(site, {"YOLO11n with 2x2 windows", yolo11n, {"--windows", "2x2"}}, options.rounds,
          report);
  site.deploy(bench::save_model(bench::zoo_model("resnet18"), folder.path()), "resnet18", {});
  compare(site,
          {"YOLOX-nano, then ResNet-18 on 24 objects",
           assets + "/detectors/yolox_nano.onnx",
           {"--preprocess", settings, "--then", "resnet18", "--max-crops", std::to_string(kCrops)}},
          options.rounds, report);
  report.note("devices", {{"count", devices.count}, {"cpu", devices.cpu}, {"rate", devices.rate}});
  return report.finish();
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments("Windows and crops on emulated devices (root)");
  bench::Options options;
  options.rounds = 10;
  bench::Devices devices{.rate = "1gbit", .cpu = "0.2"};
  options.add_to(arguments);
  devices.add_to(arguments);
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return bench::run([&] { return measure(options, devices); });
}
