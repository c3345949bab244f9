// Frame rate, result age and disk writes of an emulated cluster that cameras keep busy.
#include "tests/bench/cameras/followers.hpp"
#include "tests/bench/cameras/gating.hpp"
#include "tests/bench/cameras/rig.hpp"
#include "tests/bench/cameras/roles.hpp"
#include "tests/bench/cameras/site.hpp"
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/usage.hpp"

namespace hyps::bench {
namespace {

const std::vector<std::string> kSixDevices(6, "0.2");

struct Bench {
  Options options;
  std::string photo = test::assets_folder() + "/photos/darknet_dog.jpg";
  double seconds = 20;
  std::vector<int> cameras{2, 6, 12, 24};
  int frames = 100'000;
  std::optional<Report> report;
  std::string model;  // The file that is being measured.
  TemporaryFolder folder{"hyps-cameras"};

  void add(const std::string& what, const std::string& unit, Side a, std::optional<Side> b,
           std::optional<Aim> aim) {
    report->add({std::filesystem::path(model).stem().string() + ", " + what, unit, std::move(a),
                 std::move(b), aim});
  }
  [[nodiscard]] Side jpeg() const {
    return {"the JPEG", {static_cast<double>(std::filesystem::file_size(photo))}};
  }
};

template <typename Run>
struct SeriesOf {
  Samples baseline;
  std::vector<Run> runs;

  [[nodiscard]] Side of(double Run::*field, const char* name = "cluster") const {
    Side side{name, {}};
    for (const Run& run : runs) side.samples.push_back(run.*field);
    return side;
  }
};
using Series = SeriesOf<Measured>;

std::string video_file(const char* name) { return test::assets_folder() + "/video/" + name; }

// Runs ffmpeg, and returns the path of its output.
std::string convert(Bench& b, const std::string& input, std::vector<std::string> options,
                    const char* output) {
  options.insert(options.begin(), {"ffmpeg", "-v", "error", "-y", "-i", input});
  options.push_back(b.folder.path() / output);
  if (const auto run = test::run_program(options, 600'000); run.code != 0) fail(run.errors);
  return options.back();
}

// Six devices that also run the hub, the broker, the gateways and the decoders.
class Reference {
 public:
  Reference(Bench& b, const std::string& clip)
      : b_(b), site_(kSixDevices, convert(b, clip, {"-frames:v", "1", "-q:v", "4"}, "frame.jpg")) {
    site_.deploy(b.model, "net");
    site_.move_hub_to_first_device();
    rig_.emplace(site_, clip);
  }

  Site& site() { return site_; }
  [[nodiscard]] double idle_ms() const { return rig_->idle_ms(); }

  // Alternates the baseline with the cameras.
  SeriesOf<Watched> watch(int cameras, const char* motion, const std::function<void()>& fault = {},
                          const std::function<void()>& repair = {}) {
    const double seconds =
        b_.seconds * std::max(1.0, cameras / 12.0);  // For enough frames of each.
    SeriesOf<Watched> series;
    for (int round = 0; round < b_.options.rounds; ++round) {
      series.baseline.push_back(site_.independent_fps(b_.model, b_.seconds / 4));
      series.runs.push_back(rig_->watch(cameras, motion, seconds, fault));
      if (repair) repair();
    }
    return series;
  }

  void add_rows(const std::string& what, SeriesOf<Watched> series, std::optional<Aim> rate) {
    b_.add(what, "frames/s", series.of(&Watched::fps),
           Side{"six independent processes", series.baseline}, rate);
    b_.add(what + ", slowest camera", "of the mean", series.of(&Watched::slowest_share), {},
           median_at_least(0.8));
    for (double& fps : series.baseline) fps = 6000 / fps;
    b_.add(what + ", latency", "ms", series.of(&Watched::latency_ms),
           Side{"frame time of one process", series.baseline}, ratio_at_most(3));
  }

 private:
  Bench& b_;
  Site site_;
  std::optional<Rig> rig_;
};

void rtsp_cameras(Bench& b) {
  Reference reference(b, video_file("still-640x360.mp4"));
  for (const int cameras : b.cameras) {
    const std::string what = fmt::format("{} cameras", cameras);
    const auto series = reference.watch(cameras, "off");
    reference.add_rows(what, series,
                       ratio_at_least(cameras <= 2   ? 0.85
                                      : cameras <= 6 ? 0.7
                                                     : 0.6));
    if (cameras == 2) {
      b.add(what + ", CPU of hub, broker and gateways", "ms per frame",
            series.of(&Watched::coordination_ms), {}, median_at_most(6));
      b.add("the same without cameras", "ms per second", {"cluster", {reference.idle_ms()}}, {},
            {});
    }
    if (cameras == 24) {
      b.add(what + ", memory of the first device", "MB", series.of(&Watched::memory_mb), {},
            median_at_most(500));
    }
  }
}

void full_hd(Bench& b) {
  Reference reference(b, convert(b, video_file("still-640x360.mp4"),
                                 {"-s", "1920x1080", "-g", "50", "-preset", "fast"}, "1080p.mp4"));
  reference.add_rows("2 cameras at 1080p", reference.watch(2, "off"), ratio_at_least(0.6));
}

void restart_worker(Site& site, const std::string& id) {
  site.cluster().services().start(id);
  while (site.cluster().hyps({"get", "status"}).find("6 online") == std::string::npos) {
    site.wait_until_loaded();
  }
  site.wait_until_loaded();
}

void killed_worker(Bench& b) {
  Reference reference(b, video_file("still-640x360.mp4"));
  Site& site = reference.site();
  for (const int cameras : b.cameras) {
    reference.add_rows(fmt::format("{} cameras, a worker killed", cameras),
                       reference.watch(
                           cameras, "off", [&] { site.cluster().services().kill("w4"); },
                           [&] { restart_worker(site, "w4"); }),
                       {});
  }
}

void three_control_nodes(Bench& b) {
  Reference reference(b, video_file("still-640x360.mp4"));
  const Followers followers(reference.site());
  for (const int cameras : b.cameras) {
    reference.add_rows(fmt::format("{} cameras, three control nodes", cameras),
                       reference.watch(cameras, "off"), {});
  }
}

void still_scenes(Bench& b) {
  constexpr int kCameras = 12;
  const auto series = Reference(b, video_file("still-640x360.mp4")).watch(kCameras, "on");
  b.add("12 still cameras, motion on", "frames/s", series.of(&Watched::fps),
        Side{"asked for", {kCameras * kCameraFps}}, ratio_at_most(0.05));
  b.add("12 still cameras, longest gap", "s", series.of(&Watched::longest_gap_s), {},
        max_at_most(10));
}

void visitors(Bench& b) {
  const auto detect = load_detector(b.model);
  const Gated gated = replay_gated(
      video_file("one-by-one-person-detection.mp4"), kCameraFps, [&](const Blob& jpeg) {
        const auto found = parse_json(detect(jpeg)).at("detections");
        return std::any_of(found.begin(), found.end(), [](auto& one) { return one.at("id") == 0; });
      });
  b.add("visitors, frames computed", "%", {"motion on", {100 * gated.computed_share}}, {},
        median_at_most(50));
  b.add("visitors, same verdict on people", "%", {"motion on", {100 * gated.agreeing_share}}, {},
        median_at_least(97));
}

// Alternates the baseline with the cluster, which has `count` equal devices.
Series compare(Bench& b, Site& site, int count, Load load, const std::string& what, double target,
               const std::function<void()>& after_round = {}) {
  Series series;
  for (int round = 0; round < b.options.rounds; ++round) {
    series.baseline.push_back(site.baseline_fps(b.model, "0.2", b.seconds / 2));
    load.capacity = count * series.baseline.back();
    load.seconds = b.seconds;
    series.runs.push_back(site.measure("net", load));
    if (after_round) after_round();
  }
  b.add(what, "frames/s", series.of(&Measured::fps), Side{"one process", series.baseline},
        ratio_at_least(target));
  return series;
}

// Plain MQTT publishers cannot be slowed down, so the hub has to shed their surplus frames.
void flood(Bench& b) {
  constexpr double kUnlimited = 1e6;  // Site limits the publishers to 80 Mbit/s.
  Site site(kSixDevices, b.photo);
  site.deploy(b.model, "net");
  site.move_hub_to_first_device();
  const Series calm = compare(b, site, 6, {}, "publishers at 1.5 times the capacity", 4);
  const double capacity = 6 * summary_of(calm.baseline).median;
  Series before;
  Series during;
  Series after;
  Samples status_ms;
  for (int round = 0; round < b.options.rounds; ++round) {
    Load load{.capacity = capacity, .seconds = 10, .durability = "none"};
    before.runs.push_back(site.measure("net", load));
    during.baseline.push_back(site.baseline_fps(b.model, "0.2", b.seconds / 2));
    auto flooding = std::async(std::launch::async, [&] {
      return site.measure("net", {.capacity = kUnlimited, .seconds = 57, .durability = "none"});
    });
    // Any backlog delays the end of the flood, and so counts towards the five seconds.
    const double recovered_ms = now_ms(false) + 65'000;
    while (flooding.wait_for(std::chrono::seconds(3)) == std::future_status::timeout) {
      status_ms.push_back(time_ms([&] {
        (void)site.cluster().services().hyps({"get", "status"});
      }));
    }
    during.runs.push_back(flooding.get());
    load.warm_up_s = (recovered_ms - now_ms(false)) / 1000;
    after.runs.push_back(load.warm_up_s > 0 ? site.measure("net", load) : Measured());
  }
  b.add("publishers at 80 Mbit/s, durability none", "frames/s", during.of(&Measured::fps),
        Side{"one process", during.baseline}, ratio_at_least(3));
  b.add("meanwhile, get status", "ms", {"cluster", status_ms}, {}, max_at_most(2000));
  b.add("from 5 s after a minute of that", "frames/s", after.of(&Measured::fps),
        before.of(&Measured::fps, "before"), ratio_at_least(0.95));
}

void one_device(Bench& b) {
  Site site({"0.2"}, b.photo);
  site.deploy(b.model, "net");
  compare(b, site, 1, {}, "one device", 0.9);
}

void six_devices(Bench& b) {
  Site site(kSixDevices, b.photo);
  site.deploy(b.model, "net");
  compare(b, site, 6, {.cameras = 1}, "six devices, 1 camera", 5.2);
  Samples independent;
  Series two = compare(b, site, 6, {}, "six devices, 2 cameras", 5.2, [&] {
    independent.push_back(site.independent_fps(b.model, b.seconds / 2));
  });
  b.add("the same, against no cluster", "frames/s", two.of(&Measured::fps),
        Side{"six independent processes", independent}, {});
  for (double& fps : two.baseline) fps = 1000 / fps;
  b.add("age of a result", "ms", two.of(&Measured::age_ms),
        Side{"frame time of one process", two.baseline}, ratio_at_most(1.6));
  b.add("worker traffic per computed frame", "bytes", two.of(&Measured::link_bytes), b.jpeg(),
        ratio_at_most(1.3));
  compare(b, site, 6, {.cameras = 12}, "six devices, 12 cameras", 5.2);
}

void faults(Bench& b) {
  Site site(kSixDevices, b.photo);
  site.deploy(b.model, "net");
  DeviceCluster& cluster = site.cluster();
  const auto restart = [&] {
    cluster.services().kill("w1");
    cluster.testbed().change("cpu", 1, "0.2");
    restart_worker(site, "w1");
  };
  compare(b, site, 6, {.fault = [&] { cluster.services().kill("w1"); }}, "from 5 s after a kill",
          0.9 * 5, restart);
  compare(b, site, 6, {.fault = [&] { cluster.testbed().change("cpu", 1, "0.02"); }},
          "from 5 s after throttling to a tenth", 0.9 * 5, restart);
}

void unequal_devices(Bench& b) {
  Site site({"0.1", "0.2", "0.4"}, b.photo);
  site.deploy(b.model, "net");
  Series series;
  for (int round = 0; round < b.options.rounds; ++round) {
    double sum = 0;
    for (const char* cores : {"0.1", "0.2", "0.4"})
      sum += site.baseline_fps(b.model, cores, b.seconds / 5);
    series.baseline.push_back(sum);
    series.runs.push_back(
        site.measure("net", {.capacity = sum, .seconds = b.seconds, .warm_up_s = 6}));
  }
  b.add("0.1, 0.2 and 0.4 cores", "frames/s", series.of(&Measured::fps),
        Side{"sum of three processes", series.baseline}, ratio_at_least(0.85));
}

void disk(Bench& b) {
  Site site(kSixDevices, b.photo, "1gbit");  // Only to deploy VGG16 sooner.
  site.deploy(save_model(zoo_model("vgg16"), b.folder.path()), "idle", {"--strategy", "whole"});
  site.deploy(b.model, "net");
  Load load{.capacity = 6 * site.baseline_fps(b.model, "0.2", b.seconds / 5)};
  constexpr double kFramesForCompactions = 1200;
  load.seconds = kFramesForCompactions / (1.5 * load.capacity);
  b.add("disk writes per frame beside VGG16", "bytes",
        {"hub", {site.measure("net", load).disk_bytes}}, b.jpeg(), ratio_at_most(2.5));
}

void slow_disk(Bench& b) {
  Site site(kSixDevices, b.photo);
  site.deploy(b.model, "net");
  Load load{.capacity = 6 * site.baseline_fps(b.model, "0.2", b.seconds / 5),
            .seconds = b.seconds,
            .durability = "none"};
  Series fast;
  Series slow;
  for (int round = 0; round < b.options.rounds; ++round) {
    site.set_fsync_ms(0);
    fast.runs.push_back(site.measure("net", load));
    site.set_fsync_ms(1000);
    slow.runs.push_back(site.measure("net", load));
  }
  b.add("durability none, disk writes per frame", "bytes", fast.of(&Measured::disk_bytes, "hub"),
        {}, median_at_most(1000));
  b.add("durability none, fsyncs", "calls", fast.of(&Measured::syncs, "hub"), {}, max_at_most(0));
  b.add("durability none, slow disk", "frames/s", slow.of(&Measured::fps, "1 s fsyncs"),
        fast.of(&Measured::fps, "fast disk"), ratio_at_least(0.95));
}

// Converts the same cluster back and forth, so that both modes alternate.
void control_nodes(Bench& b) {
  Site site(kSixDevices, b.photo);
  site.deploy(b.model, "net");
  const double capacity = 6 * site.baseline_fps(b.model, "0.2", b.seconds / 5);
  const auto measure = [&](const char* durability) {
    return site.measure("net",
                        {.capacity = capacity, .seconds = b.seconds, .durability = durability});
  };
  std::array<Series, 2> durable;  // With one control node, and with three.
  std::array<Series, 2> volatile_frames;
  Samples writes;
  for (int round = 0; round < b.options.rounds; ++round) {
    volatile_frames[0].runs.push_back(measure("none"));
    durable[0].runs.push_back(measure("full"));
    const Followers followers(site);
    const double before = followers.etcd_writes();
    volatile_frames[1].runs.push_back(measure("none"));
    writes.push_back(followers.etcd_writes() - before);
    durable[1].runs.push_back(measure("full"));
    followers.dissolve();
  }
  b.add("three control nodes", "frames/s", durable[1].of(&Measured::fps),
        durable[0].of(&Measured::fps, "one control node"), ratio_at_least(0.85));
  b.add("three control nodes, durability none", "frames/s", volatile_frames[1].of(&Measured::fps),
        volatile_frames[0].of(&Measured::fps, "one control node"), ratio_at_least(0.97));
  b.add("durability none, etcd writes per round", "writes", {"cluster", writes}, {}, {});
}

void pipelines(Bench& b) {
  b.model = save_model(zoo_model("vgg16"), b.folder.path());
  const auto fps = [&](std::size_t count, const std::vector<std::string>& options) {
    Site site({count, "0.2"}, b.photo, "1gbit", "320M");
    site.deploy(b.model, "net", options);
    Samples samples;
    for (int round = 0; round < b.options.rounds; ++round) {
      samples.push_back(site.measure("net", {.capacity = 2 * static_cast<double>(count),
                                             .seconds = 2 * b.seconds,
                                             .warm_up_s = 10})
                            .fps);
    }
    return samples;
  };
  const Samples automatic = fps(2, {"--keep", "newest"});
  const Samples stages =
      fps(2, {"--keep", "newest", "--strategy", "stages", "--objective", "throughput"});
  b.add("320 MB per device", "frames/s", {"six devices", fps(6, {"--keep", "newest"})},
        Side{"better plan for two",
             summary_of(stages).median > summary_of(automatic).median ? stages : automatic},
        ratio_at_least(2.6));
}

double folder_mb(const std::filesystem::path& folder) {
  double bytes = 0;
  for (const auto& entry : std::filesystem::directory_iterator(folder)) {
    std::error_code deleted;
    const auto size = entry.file_size(deleted);
    if (!deleted) bytes += static_cast<double>(size);
  }
  return bytes / 1e6;
}

void endurance(Bench& b) {
  constexpr int kCameras = 12;
  b.model = test::source("models/shapes.onnx");
  Site site({"none", "none"}, b.photo, "1gbit");
  site.deploy(b.model, "net");
  const Blob frame = Blob::of(test::text_of(test::source("models/images/star.jpg")));
  Client client(site.cluster().port());
  for (int i = 0; i < kCameras; ++i) client.send("net", frame, {{"source", std::to_string(i)}});
  std::array<Samples, 3> memory;
  std::array<Samples, 3> store;
  for (int i = 0; i < b.frames; ++i) {
    const auto seen = client.next(Client::Clock::now() + std::chrono::seconds(30));
    if (!seen) fail("no result within 30 s");
    const auto result = parse_json(seen->message.payload.text());
    if (result.at("state") != "done") fail("a frame failed: " + result.dump());
    client.send("net", frame, {{"source", result.at("source")}});
    if (i % 100 != 0) continue;
    const auto third = static_cast<std::size_t>(3LL * i / b.frames);
    double& mb = memory.at(third).emplace_back();
    for (const char* service : {"hub", "broker", "manager", "w1", "w2"}) {
      mb += resident_mb(site.cluster().pid(service));
    }
    store.at(third).push_back(folder_mb(site.cluster().services().folder() / "hub"));
  }
  for (const auto& [what, mb] :
       {std::pair{"memory of all services", memory}, {"store size", store}}) {
    b.add(fmt::format("{} over {} frames", what, b.frames), "MB", {"last third", mb[2]},
          Side{"middle third", mb[1]}, ratio_at_most(1.1));
  }
}

struct Part {
  const char* name;
  void (*run)(Bench&);
  enum class Models : std::uint8_t { first, last, all } models;
  bool is_default = true;
};

// The first model is the small one.
const std::vector<Part> kParts{{"rtsp", rtsp_cameras, Part::Models::last},
                               {"1080p", full_hd, Part::Models::last},
                               {"still", still_scenes, Part::Models::last},
                               {"visitors", visitors, Part::Models::first},
                               {"flood", flood, Part::Models::first},
                               {"rtsp-kill", killed_worker, Part::Models::last, false},
                               {"rtsp-control", three_control_nodes, Part::Models::last, false},
                               {"one", one_device, Part::Models::all, false},
                               {"six", six_devices, Part::Models::all, false},
                               {"faults", faults, Part::Models::all, false},
                               {"unequal", unequal_devices, Part::Models::all, false},
                               {"slow-disk", slow_disk, Part::Models::all, false},
                               {"control", control_nodes, Part::Models::all, false},
                               {"disk", disk, Part::Models::first, false},
                               {"pipelines", pipelines, Part::Models::first, false},
                               {"endurance", endurance, Part::Models::first, false}};

int run_parts(Bench& b, std::vector<std::string> models, const std::vector<std::string>& parts) {
  if (!std::filesystem::exists(b.photo))
    throw CannotRunHere("set HYPS_ASSETS, or give --photo and --model");
  if (models.empty()) {
    models = {test::assets_folder() + "/detectors/yolox_nano.onnx"};
    // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing sets the environment
    if (const char* yolo = std::getenv("HYPS_YOLO11N")) models.emplace_back(yolo);
  }
  b.report.emplace("cameras", b.options);
  b.report->note("seconds", b.seconds);
  for (const Part& part : kParts) {
    if (parts.empty() ? !part.is_default : std::ranges::count(parts, part.name) == 0) continue;
    for (const std::string& model : models) {
      const std::string& only = part.models == Part::Models::first ? models.front() : models.back();
      if (part.models != Part::Models::all && &model != &only) continue;
      b.model = model;
      part.run(b);
    }
  }
  return b.report->finish();
}

}  // namespace
}  // namespace hyps::bench

int main(int argc, char** argv) {
  using namespace hyps;
  return bench::run([&] {
    const Arguments arguments("Frame rate, result age and disk writes with cameras");
    bench::Bench b;
    std::vector<std::string> models;
    std::vector<std::string> parts;
    std::string role;
    b.options.add_to(arguments);
    arguments.option("--model", &models, "Detectors to measure [YOLOX-nano and $HYPS_YOLO11N]");
    arguments.option("--photo", &b.photo, "The frame that the cameras send");
    arguments.option("--seconds", &b.seconds, "Length of each measurement").show_default();
    arguments.option("--frames", &b.frames, "Length of the endurance run").show_default();
    arguments.option("--cameras", &b.cameras, "Numbers of RTSP cameras [2 6 12 24]");
    std::vector<std::string> names;
    names.reserve(bench::kParts.size());
    for (const bench::Part& part : bench::kParts) names.emplace_back(part.name);
    arguments.option("--parts", &parts, "Run these parts [the first five]").one_of(names);
    arguments.option("--role", &role, "Internal: the order for a process on a device, as JSON");
    if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
    if (role.empty()) return bench::run_parts(b, models, parts);
    const auto order = parse_json(role);
    fmt::print(
        "{}",
        (order.contains("cameras") ? bench::run_cameras(order) : bench::run_loop(order)).dump());
    return 0;
  });
}
