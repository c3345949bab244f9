// Completes a Site to the reference installation: a gateway on every device, and RTSP cameras.
#pragma once

#include "tests/bench/cameras/rtsp_server.hpp"
#include "tests/bench/cameras/site.hpp"
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/usage.hpp"

namespace hyps::bench {

inline constexpr double kCameraFps = 5;

struct Watched {
  double fps = 0;              // Of computed frames.
  double slowest_share = 0;    // The slowest camera's rate over the mean.
  double latency_ms = 0;       // The median, from the camera to the result.
  double longest_gap_s = 0;    // Between two computed frames of a camera.
  double coordination_ms = 0;  // CPU time of the hub, the broker and the gateways, per frame.
  double memory_mb = 0;        // Of all processes on the first device.
};

class Rig {
 public:
  Rig(Site& site, const std::filesystem::path& clip) : site_(site), clip_(clip) {
    const Testbed& testbed = site.cluster().testbed();
    std::async(std::launch::async, [&] {
      testbed.move_thread_to(site.camera_device());
      server_.emplace(clip);
    }).get();
    for (int device = 1; device <= site.workers(); ++device) start_gateway(device);
    std::this_thread::sleep_for(std::chrono::seconds(3));
  }

  // Adds the cameras, measures once they have settled, and removes them. The fault strikes five
  // seconds before the measurement.
  Watched watch(int cameras, const char* motion, double seconds,
                const std::function<void()>& fault = {}) {
    for (int i = 0; i < cameras; ++i) {
      site_.cluster().hyps(
          {"camera", "add", std::to_string(i),
           fmt::format("rtsp://{}/{}", Testbed::address_of(site_.camera_device()), i), "--model",
           "net", "--fps", std::to_string(kCameraFps), "--motion", motion, "--no-wait"});
    }
    // Under overload, the decoders need some windows of their budget to settle.
    const bool is_overloaded = cameras > 6 && std::string_view(motion) == "off";
    std::this_thread::sleep_for(std::chrono::seconds(is_overloaded ? 25 : 10));
    if (fault) fault();
    std::this_thread::sleep_for(std::chrono::seconds(5));
    const Watched watched = measure(cameras, seconds);
    const std::string status = site_.cluster().hyps({"get", "status"});
    fmt::print(stderr, "{}", status.substr(std::min(status.find("frames "), status.size())));
    for (int i = 0; i < cameras; ++i) site_.cluster().hyps({"camera", "remove", std::to_string(i)});
    std::this_thread::sleep_for(std::chrono::seconds(3));
    return watched;
  }

  // The CPU time per second of the hub, the broker and the gateways, without cameras.
  [[nodiscard]] double idle_ms() const {
    constexpr int kSeconds = 10;
    const double before = coordination_ms();
    std::this_thread::sleep_for(std::chrono::seconds(kSeconds));
    return (coordination_ms() - before) / kSeconds;
  }

  // A lower bound for coordination_ms: the same services without cameras, plus bare frames. Other
  // processes compute meanwhile, because that empties the processor's caches.
  [[nodiscard]] double bare_frame_ms(const std::string& model, double fps) const {
    constexpr double kSeconds = 10;
    const auto busy =
        std::async(std::launch::async, [&] { return site_.independent_fps(model, kSeconds); });
    std::this_thread::sleep_for(std::chrono::seconds(3));  // They load the model.
    const double before = coordination_ms();
    const double own_ms = site_.run_role(
        site_.camera_device(),
        {{"port", site_.cluster().port()}, {"clip", clip_}, {"fps", fps}, {"seconds", kSeconds}});
    return (coordination_ms() - before + own_ms) / (fps * kSeconds);
  }

 private:
  // Gateways recognise the hub's machine by the kernel's boot ID, so the others get their own.
  void start_gateway(int device) {
    const std::string id = fmt::format("w{}", device);
    auto command = site_.cluster().testbed().run_on(device);
    if (device > 1) {
      (void)write_file(folder_.path() / id, id);
      command.insert(
          command.end(),
          {"unshare", "--mount", "sh", "-ec",
           R"(mount --bind "$0" /proc/sys/kernel/random/boot_id; exec "$@")", folder_.path() / id});
    }
    command.insert(command.end(),
                   {test::bin_dir() / "hyps-gateway", "--id", id, "--broker-host", Testbed::kHub,
                    "--broker-port", std::to_string(site_.cluster().port())});
    gateways_.emplace_back(command, folder_.path() / (id + ".log"));
  }

  [[nodiscard]] double coordination_ms() const {
    double ms = cpu_ms(site_.cluster().pid("hub")) + cpu_ms(site_.cluster().pid("broker"));
    for (const test::Process& gateway : gateways_) ms += cpu_ms(gateway.pid());
    return ms;
  }

  Watched measure(int cameras, double seconds) {
    constexpr double kReportedGapMs = 9000;
    Client client(site_.cluster().port(), {"hyps/camera/+/result"});
    const double cpu_before = coordination_ms();
    const double begin_ms = now_ms(false);
    const auto end = Client::Clock::now() + std::chrono::milliseconds(std::llround(seconds * 1000));
    Samples counts(static_cast<std::size_t>(cameras));
    Samples latest_ms(counts.size(), begin_ms);
    Samples latencies;
    double gap_ms = 0;
    while (const auto seen = client.next(end)) {
      const auto result = parse_json(seen->message.payload.text());
      if (result.value("reused", false)) continue;
      const int camera = std::stoi(result.at("source").get<std::string>());
      const double now = now_ms(false);
      ++counts.at(static_cast<std::size_t>(camera));
      const double pause_ms = now - std::exchange(latest_ms[static_cast<std::size_t>(camera)], now);
      gap_ms = std::max(gap_ms, pause_ms);
      latencies.push_back(now - server_->sent_ms(camera, result.at("time_s"), now));
      if (pause_ms > kReportedGapMs) {
        fmt::print(stderr, "camera {}: gap {:.0f} ms, latency {:.0f} ms, {} ms of it in the job\n",
                   camera, pause_ms, latencies.back(), result.value("latency_ms", 0));
      }
    }
    if (latencies.empty()) fail("the cameras got no results");
    const auto frames = static_cast<double>(latencies.size());
    return {frames / seconds,
            std::ranges::min(counts) * cameras / frames,
            summary_of(latencies).median,
            std::max(gap_ms, now_ms(false) - std::ranges::min(latest_ms)) / 1000,
            (coordination_ms() - cpu_before) / frames,
            site_.memory_mb_of(1)};
  }

  Site& site_;
  std::string clip_;
  TemporaryFolder folder_{"hyps-rig"};
  std::optional<RtspServer> server_;
  std::vector<test::Process> gateways_;
};

}  // namespace hyps::bench
