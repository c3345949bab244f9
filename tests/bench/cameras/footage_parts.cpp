// Measures whether events are true on real footage.
#include "common/base/child_process.hpp"
#include "common/base/random.hpp"
#include "tests/bench/cameras/clips.hpp"
#include "tests/bench/cameras/replay.hpp"
#include "tests/bench/cameras/rig.hpp"

namespace hyps::bench {
namespace {

// The best F1 of each peer, over the settings that trackers.py tries.
std::map<std::string, double> peer_scores(Bench& b, const std::vector<Clip>& clips, double fps,
                                          const Json& results) {
  const std::string python = environment("HYPS_PEERS_PYTHON");
  if (python.empty()) return {};
  const auto file = b.folder.path() / "detections.json";
  (void)write_file(file, Json{{"fps", fps}, {"clips", results}}.dump());
  const auto run = test::run_program(
      {python, "-B", test::source_dir() / "tests/bench/trackers.py", file}, 900'000);
  if (run.code != 0) fail(run.errors);
  std::map<std::string, double> best;
  for (const Json& trial : parse_json(run.output)) {
    Score score;
    for (std::size_t i = 0; i < clips.size(); ++i) score.add(clips[i], trial.at("events").at(i));
    double& f1 = best[trial.at("tracker")];
    f1 = std::max(f1, score.f1());
  }
  return best;
}

struct Replayed {
  Score plain;
  Score gated;
  Json results = Json::array();  // For each clip, its line and the result of each frame.

  void add(const Detector& detect, const Clip& clip, const std::string& video, double fps) {
    ReplayedCamera plain_camera(clip.rules(), false);
    ReplayedCamera gated_camera(clip.rules(), true);
    Json frames;
    for_each_frame(video, fps, [&](const video::Frame& frame) {
      frames.push_back(detect(frame.image));
      plain_camera.show(frame, frames.back());
      gated_camera.show(frame, frames.back());
      frames.back()["time_s"] = frame.time_s;
    });
    plain_camera.finish();
    gated_camera.finish();
    plain.add(clip, plain_camera.events());
    gated.add(clip, gated_camera.events());
    const auto [from, to] = clip.line;
    results.push_back({{"line", {from.x, from.y, to.x, to.y}}, {"frames", frames}});
  }
};

void footage(Bench& b) {
  const auto clips = read_clips(video_file(""));
  const Detector detect(b.model);
  for (const auto& [fps, target] : {std::pair{5.0, 0.9}, {2.0, 0.85}}) {
    Replayed run;
    for (const Clip& clip : clips) run.add(detect, clip, video_file(clip.name.c_str()), fps);
    const auto name = fmt::format("clips at {} frames/s, ", fps);
    const Side ours{"hyps", {run.plain.f1()}};
    b.add(name + "F1", "", ours, {}, median_at_least(target));
    b.add(name + "F1 with gating", "", {"hyps", {run.gated.f1()}}, {}, {});
    for (const auto& [peer, f1] : peer_scores(b, clips, fps, run.results))
      b.add(fmt::format("{}F1 against {}", name, peer), "", ours, Side{peer, {f1}},
            ratio_at_least(1));
    b.add(name + "error of enter events", "", {"hyps", {run.plain.enter_error()}}, {},
          fps == 5 ? std::optional(median_at_most(0.2)) : std::nullopt);
  }
}

// The clips are mirrored, have 30 % of their brightness and half of their colour, and are noisy.
void dark(Bench& b) {
  const Detector detect(b.model);
  std::map<double, Replayed> runs{{5, {}}, {2, {}}};
  for (const Clip& clip : read_clips(video_file(""))) {
    const std::string video = convert(
        b, video_file(clip.name.c_str()),
        {"-vf", "fps=10,hflip,lutyuv=y=16+(val-16)*0.3:u=64+val/2:v=64+val/2,noise=c0s=4:c0f=t",
         "-preset", "ultrafast", "-crf", "20"},
        "dark.mp4");
    for (auto& [fps, run] : runs) run.add(detect, mirrored(clip), video, fps);
  }
  for (const auto& [fps, run] : runs) {
    b.add(fmt::format("dark clips at {} frames/s, F1", fps), "", {"with gating", {run.gated.f1()}},
          Side{"without", {run.plain.f1()}}, median_at_least(run.plain.f1() - 0.05));
  }
}

// The median of a road's frames, which has no vehicles.
image::YuvImage empty_road() {
  std::vector<image::YuvImage> frames;
  for_each_frame(video_file("two_way_road.mp4"), 2,
                 [&](const video::Frame& frame) { frames.push_back(frame.image); });
  image::YuvImage road = frames.at(0);
  std::string bytes(road.size(), '\0');
  std::vector<std::byte> levels(frames.size());
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    std::ranges::transform(frames, levels.begin(),
                           [&](const auto& frame) { return frame.bytes.data()[i]; });
    std::ranges::sort(levels);
    bytes[i] = static_cast<char>(levels[levels.size() / 2]);
  }
  road.bytes = Blob::of(std::move(bytes));
  return road;
}

// Adds slanted streaks of rain, noise, and light that changes slowly and sometimes abruptly.
image::YuvImage in_bad_weather(image::YuvImage image, double time_s, Random& random) {
  const auto width = static_cast<std::size_t>(image.width);
  std::vector<bool> is_wet(image.luma_size());
  for (std::size_t drop = 0; drop < is_wet.size() / 300; ++drop) {
    std::size_t i = random.below(is_wet.size());
    for (auto left = 10 + random.below(25); left > 0 && i < is_wet.size(); --left) {
      is_wet[i] = true;
      i += width + (left % 4 == 0 ? 1 : 0);
    }
  }
  const double light = 0.8 + 0.25 * std::sin(time_s / 15) - (std::fmod(time_s, 47) > 35 ? 0.2 : 0);
  std::string bytes(image.bytes.text());
  for (std::size_t i = 0; i < is_wet.size(); ++i) {
    const double level = static_cast<std::uint8_t>(bytes[i]) * light + (is_wet[i] ? 60 : 0) +
                         static_cast<double>(random.below(17)) - 8;
    bytes[i] = static_cast<char>(static_cast<std::uint8_t>(std::clamp(level, 0.0, 255.0)));
  }
  image.bytes = Blob::of(std::move(bytes));
  return image;
}

void rain(Bench& b) {
  const auto clips = read_clips(video_file(""));
  const image::YuvImage road = empty_road();
  const Detector detect(b.model);
  ReplayedCamera chosen(clips.at(0).rules(), true);
  ReplayedCamera all({}, true);
  Random random(1);
  for (int i = 0; i < 600 * kCameraFps; ++i) {
    video::Frame frame{in_bad_weather(road, i / kCameraFps, random)};
    frame.captured_s = frame.time_s = i / kCameraFps;
    const Json result = detect(frame.image);
    chosen.show(frame, result);
    all.show(frame, result);
  }
  const auto enters = [](const ReplayedCamera& camera) {
    Side side{"hyps", {0}};
    for (const Json& event : camera.events()) {
      if (event.at("event") != "enter") continue;
      fmt::print(stderr, "{}\n", event.dump());
      ++side.samples[0];
    }
    return side;
  };
  b.add("ten minutes of rain, enter events", "", enters(chosen), {}, median_at_most(1));
  b.add("ten minutes of rain, enter events without --only", "", enters(all), {}, {});
}

// The reference installation with eleven still cameras. The twelfth plays each clip in turn.
void live(Bench& b) {
  constexpr double kPadS = 4;  // Grey frames before and after a clip.
  const auto clips = read_clips(video_file(""));
  std::vector<std::string> videos;
  videos.reserve(clips.size());
  for (const Clip& clip : clips) {
    const auto filter = fmt::format(
        "fps=25,scale=-2:360,tpad=start_duration={0}:stop_duration={0}:color=gray", kPadS);
    videos.push_back(convert(b, video_file(clip.name.c_str()),
                             {"-an", "-vf", filter, "-g", "50", "-preset", "veryfast"},
                             clip.name.c_str()));
  }
  const std::string still = video_file("still-640x360.mp4");
  Site site(kSixDevices, convert(b, still, {"-frames:v", "1", "-q:v", "4"}, "frame.jpg"));
  site.deploy(b.model, "net", {"--keep", "newest", "--labels", coco_labels_file()});
  site.move_hub_to_first_device();
  const Rig rig(site, still);
  const auto add_camera = [&](int number, int device, const tracking::Line& line) {
    site.cluster().hyps(
        {"camera", "add", std::to_string(number),
         fmt::format("rtsp://{}/{}", Testbed::address_of(device), number), "--only",
         "person,vehicle", "--line",
         fmt::format("count={},{},{},{}", line[0].x, line[0].y, line[1].x, line[1].y),
         "--no-wait"});
  };
  for (int i = 0; i < 11; ++i) add_camera(i, site.camera_device(), clips[0].line);
  std::this_thread::sleep_for(std::chrono::seconds(15));
  int next_number = 11;
  const auto play = [&](std::size_t i) {
    std::optional<RtspServer> server;
    std::async(std::launch::async, [&] {
      site.cluster().testbed().move_thread_to(site.camera_device() + 1);
      server.emplace(videos[i]);
    }).get();
    const int number = next_number++;
    Client client(site.cluster().port(), {fmt::format("hyps/camera/{}/+", number)});
    add_camera(number, site.camera_device() + 1, clips[i].line);
    Json events = Json::array();
    for (double time_s = 0; time_s < server->clip_s() - kPadS / 2;) {
      const auto seen = client.next(Client::Clock::now() + std::chrono::minutes(1));
      if (!seen) fail("the camera is silent");
      Json message = parse_json(seen->message.payload.text());
      if (message.value("state", "") == "failed") fail(message.dump());
      time_s = message.value("time_s", 0.0);
      message["time_s"] = time_s - kPadS;
      if (message.contains("event")) events.push_back(std::move(message));
    }
    site.cluster().hyps({"camera", "remove", std::to_string(number)});
    return events;
  };
  std::map<std::string, Samples> by_clip;
  Samples totals;
  for (int round = 0; round < b.options.rounds; ++round) {
    Score total;
    for (std::size_t i = 0; i < clips.size(); ++i) {
      const Json events = play(i);
      Score score;
      score.add(clips[i], events);
      total.add(clips[i], events);
      by_clip[clips[i].name].push_back(score.f1());
    }
    totals.push_back(total.f1());
  }
  for (const auto& [clip, f1] : by_clip) b.add(clip + " live, F1", "", {"hyps", f1}, {}, {});
  b.add("clips live beside eleven still cameras, F1", "", {"hyps", totals}, {},
        median_at_least(0.8));
}

}  // namespace

std::vector<Part> footage_parts() {
  using enum Part::Models;
  return {{"footage", footage, first, false},
          {"dark", dark, first, false},
          {"rain", rain, first, false},
          {"live", live, first, false}};
}

}  // namespace hyps::bench
