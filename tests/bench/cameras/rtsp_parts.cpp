// Measures the reference installation with RTSP cameras.
#include "tests/bench/cameras/followers.hpp"
#include "tests/bench/cameras/gating.hpp"
#include "tests/bench/cameras/parts.hpp"
#include "tests/bench/cameras/rig.hpp"
#include "tests/bench/cameras/roles.hpp"

namespace hyps::bench {
namespace {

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
  Rig& rig() { return *rig_; }

  // Alternates the baseline with the cameras.
  SeriesOf<Watched> watch(int cameras, const char* motion, const std::function<void()>& fault = {},
                          const std::function<void()>& repair = {}) {
    const double seconds = b_.seconds * (cameras > 6 ? 2 : 1);  // For enough frames of each.
    SeriesOf<Watched> series;
    for (int round = 0; round < b_.options.rounds; ++round) {
      series.baseline.push_back(site_.independent_fps(b_.model, b_.seconds / 2));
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
      b.add("the same without cameras", "ms per second", {"cluster", {reference.rig().idle_ms()}},
            {}, {});
      Side bare{"bare frames", {}};
      for (const Watched& run : series.runs) {
        bare.samples.push_back(reference.rig().bare_frame_ms(b.model, run.fps));
      }
      b.add("the same with only each frame's JPEG and six messages", "ms per frame", bare, {}, {});
    }
    if (cameras == 24) {
      b.add(what + ", memory of the first device", "MB", series.of(&Watched::memory_mb), {},
            median_at_most(500));
    }
  }
}

void fast_option(Bench& b) {
  Reference reference(b, video_file("still-640x360.mp4"));
  Side fast{"--fast", {}};
  Side usual{"default", {}};
  for (int round = 0; round < b.options.rounds; ++round) {
    for (Side* side : {&usual, &fast}) {
      std::vector<std::string> options{"--keep", "newest"};
      if (side == &fast) options.emplace_back("--fast");
      reference.site().deploy(b.model, "net", options);
      side->samples.push_back(reference.rig().watch(6, "off", b.seconds).fps);
    }
  }
  b.add("6 cameras, --fast", "frames/s", fast, usual, ratio_at_least(1.5));
}

void full_hd(Bench& b) {
  Reference reference(b, convert(b, video_file("still-640x360.mp4"),
                                 {"-s", "1920x1080", "-g", "50", "-preset", "fast"}, "1080p.mp4"));
  reference.add_rows("2 cameras at 1080p", reference.watch(2, "off"), ratio_at_least(0.6));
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

}  // namespace

std::vector<Part> rtsp_parts() {
  using enum Part::Models;
  return {{"rtsp", rtsp_cameras, last},
          {"fast", fast_option, last},
          {"1080p", full_hd, last},
          {"still", still_scenes, last},
          {"visitors", visitors, first},
          {"rtsp-kill", killed_worker, last, false},
          {"rtsp-control", three_control_nodes, last, false}};
}

}  // namespace hyps::bench
