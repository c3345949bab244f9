// Measures a cluster whose frames come from plain MQTT publishers.
#include "tests/bench/cameras/followers.hpp"
#include "tests/bench/cameras/parts.hpp"
#include "tests/bench/support/usage.hpp"

namespace hyps::bench {
namespace {

using Series = SeriesOf<Measured>;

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
  Series series;
  for (int round = 0; round < b.options.rounds; ++round) {
    series.runs.push_back(site.measure("net", load));
  }
  b.add("disk writes per frame beside VGG16", "bytes", series.of(&Measured::disk_bytes, "hub"),
        b.jpeg(), ratio_at_most(2.5));
}

void slow_disk(Bench& b) {
  Site site(kSixDevices, b.photo, "100mbit", "512M", /*emulates_disk=*/true);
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

}  // namespace

std::vector<Part> publisher_parts() {
  using enum Part::Models;
  return {{"flood", flood, first},
          {"one", one_device, all, false},
          {"six", six_devices, all, false},
          {"faults", faults, all, false},
          {"unequal", unequal_devices, all, false},
          {"slow-disk", slow_disk, all, false},
          {"control", control_nodes, all, false},
          {"disk", disk, first, false},
          {"pipelines", pipelines, first, false},
          {"endurance", endurance, first, false}};
}

}  // namespace hyps::bench
