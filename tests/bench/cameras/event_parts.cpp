// Measures tracks and camera events.
#include "common/base/random.hpp"
#include "common/vision/tracking/scene.hpp"
#include "tests/bench/cameras/mot.hpp"
#include "tests/bench/cameras/parts.hpp"
#include "tests/bench/cameras/replay.hpp"
#include "tests/bench/cameras/rig.hpp"

namespace hyps::bench {
namespace {

using nlohmann::json;

constexpr const char* kVisitors = "one-by-one-person-detection.mp4";

void add_figure(Bench& b, const std::string& name, const char* unit, double value,
                std::optional<Aim> aim = {}) {
  b.report->add({name, unit, {"hyps", {value}}, {}, aim});
}

void mot15(Bench& b) {
  constexpr double kFps = 25;
  for (const std::string name : {"TUD-Campus", "TUD-Stadtmitte"}) {
    const auto truth = mot::read(video_file("mot15/") + name + "/gt.txt");
    const auto found = mot::read(video_file("mot15/") + name + "/det.txt");
    const auto mota = [&](mot::Boxes boxes) {
      return mot::mota(truth, mot::track(found, kFps, tracking::kDefaultConfirm, boxes));
    };
    add_figure(b, name + ", MOTA", "%", mota(mot::Boxes::filtered),
               name == "TUD-Campus" ? std::optional(median_at_least(62)) : std::nullopt);
    add_figure(b, name + ", MOTA with unfiltered boxes", "%", mota(mot::Boxes::detected));
    for (const std::size_t step : {5U, 12U}) {
      const double fps = kFps / static_cast<double>(step);
      Side ours{"hyps", {}};
      Side overlap{"matching by overlap", {}};
      for (std::size_t first = 0; first < step; ++first) {
        const auto taken = mot::every(step, first, found);
        const auto expected = mot::every(step, first, truth);
        ours.samples.push_back(
            mot::idf1(expected, mot::track(taken, fps, 1, mot::Boxes::detected)));
        overlap.samples.push_back(mot::idf1(expected, mot::track_by_overlap(taken, fps)));
      }
      b.report->add({fmt::format("{}, IDF1 at {:.0f} frames/s", name, fps), "%", ours, overlap,
                     ratio_at_least(1)});
    }
  }
}

// 100 people walk along ten rows at 5 frames/s. Each is replaced by another at the image's edge.
void crowd(Bench& b) {
  constexpr int kFrames = 1'000'000;
  constexpr int kWindow = 10'000;
  tracking::Tracker tracker(tracking::kDefaultConfirm);
  Random random(1);
  Side ms{"hyps", {}};
  double first_mb = 0;
  double began_ms = now_ms(false);
  for (int frame = 1; frame <= kFrames; ++frame) {
    std::vector<tracking::Observation> people;
    for (int i = 0; i < 100; ++i) {
      const int row = i / 10;
      const double x = (frame * (10 + row) + i * 190) % 1900 + static_cast<double>(random.below(4));
      people.push_back({{x, row * 100.0, x + 40, row * 100.0 + 110}, "person", 0.8});
    }
    tracker.update(people, frame / kCameraFps);
    if (frame % kWindow != 0) continue;
    ms.samples.push_back((now_ms(false) - began_ms) / kWindow);
    if (frame == kWindow) first_mb = resident_mb(::getpid());
    began_ms = now_ms(false);
  }
  const double growth_mb = resident_mb(::getpid()) - first_mb;  // Reporting maps more code.
  b.report->add({"tracker with 100 objects", "ms per frame", ms, {}, median_at_most(1)});
  add_figure(b, "its growth over a million frames", "MB", growth_mb, median_at_most(0.1));
}

void visits(Bench& b) {
  const Detector detect(b.model);
  for (const double fps : {2, 5}) {
    ReplayedCamera plain({}, false);
    ReplayedCamera gated({}, true);
    for_each_frame(video_file(kVisitors), fps, [&](const video::Frame& frame) {
      const json result = detect(frame.image);
      plain.show(frame, result);
      gated.show(frame, result);
    });
    for (const ReplayedCamera* camera : {&plain, &gated}) {
      std::map<std::string, double> counts;  // By event and label.
      for (const json& event : camera->events())
        ++counts[event.value("event", "") + " " + event.value("label", "")];
      const auto what =
          fmt::format("visitors at {} frames/s{}", fps, camera == &gated ? ", gated" : "");
      fmt::print(stderr, "{}: {}\n", what, json(counts).dump());
      double animals = 0;
      constexpr std::size_t kBird = 14;
      constexpr std::size_t kGiraffe = 23;
      for (std::size_t id = kBird; id <= kGiraffe; ++id)
        animals += counts["enter " + detect.label(id)];
      const double wrong =
          std::abs(counts["enter person"] - 6) + std::abs(counts["leave person"] - 6) + animals;
      b.add(what + ", wrong events of people and animals", "", {"hyps", {wrong}}, {},
            max_at_most(0));
    }
  }
}

constexpr double kLeadS = 30;
constexpr double kPeriodS = 10.3;  // It does not keep in step with key frames or refreshes.
constexpr double kVisibleS = 3;

// When each complete visit began. The clip starts again whenever the gateway reconnects.
Samples visits_ms(Samples sessions_ms, double end_ms) {
  sessions_ms.push_back(end_ms);
  Samples visits;
  for (std::size_t i = 0; i + 1 < sessions_ms.size(); ++i) {
    const double length_s = (sessions_ms[i + 1] - sessions_ms[i]) / 1000;
    for (int visit = 0; kLeadS + visit * kPeriodS + kVisibleS <= length_s; ++visit) {
      visits.push_back(sessions_ms[i] + 1000 * (kLeadS + visit * kPeriodS));
    }
  }
  return visits;
}

// The reference installation with twelve cameras. A visitor passes the first one repeatedly.
void arrivals(Bench& b) {
  const int trials = 20 * b.options.rounds;
  const std::string still = video_file("still-640x360.mp4");
  const std::string person = convert(
      b, video_file(kVisitors),
      {"-ss", "12", "-frames:v", "1", "-vf", "crop=136:400:382:6,scale=-2:200"}, "person.png");
  const std::string phase = fmt::format("mod(t-{},{})", kLeadS, kPeriodS);
  const std::string clip =
      convert(b, person,
              {"-stream_loop", "-1", "-i", still, "-filter_complex",
               fmt::format("[1][0]overlay=x='260+80*{0}':y=H-h:enable='gte(t,{1})*lt({0},{2})'",
                           phase, kLeadS, kVisibleS),
               "-t", std::to_string(kLeadS + trials * kPeriodS), "-g", "50", "-preset", "veryfast"},
              "arrivals.mp4");
  Site site(kSixDevices, convert(b, still, {"-frames:v", "1", "-q:v", "4"}, "frame.jpg"));
  // At this size, YOLOX-nano costs about as much as YOLO11n.
  site.deploy(b.model, "net",
              {"--keep", "newest", "--input", "1x3x640x640", "--labels", coco_labels_file()});
  site.move_hub_to_first_device();
  const Rig rig(site, still);
  std::optional<RtspServer> door;
  const int door_device = site.camera_device() + 1;
  std::async(std::launch::async, [&] {
    site.cluster().testbed().move_thread_to(door_device);
    door.emplace(clip);
  }).get();
  Client client(site.cluster().port(), {"hyps/camera/0/events"});
  for (int i = 11; i >= 0; --i) {
    site.cluster().hyps(
        {"camera", "add", std::to_string(i),
         fmt::format("rtsp://{}/{}",
                     Testbed::address_of(i == 0 ? door_device : site.camera_device()), i),
         "--no-wait"});
  }
  std::multimap<double, double> announced_ms;  // By the time at which the frame was sent.
  const auto end =
      Client::Clock::now() + Milliseconds(std::llround(1000 * (kLeadS + trials * kPeriodS + 2)));
  while (const auto seen = client.next(end)) {
    const json event = parse_json(seen->message.payload.text());
    if (event.at("event") != "enter" || event.at("label") != "person") continue;
    announced_ms.emplace(door->sent_ms(0, event.at("time_s"), now_ms(false)), now_ms(false));
  }
  const Samples sessions = door->sessions_ms(0);
  const Samples visits = visits_ms(sessions, now_ms(false));
  Side delay{"hyps", {}};
  for (const double appeared_ms : visits) {
    const double from_ms = appeared_ms - 500;  // Timestamps are rounded to frames.
    const auto first = announced_ms.lower_bound(from_ms);
    if (first == announced_ms.end() || first->first >= from_ms + 1000 * kPeriodS) continue;
    delay.samples.push_back((first->second - appeared_ms) / 1000);
  }
  fmt::print(stderr, "{}", site.cluster().hyps({"camera", "list"}));
  const auto count = [](std::size_t n) { return Side{"hyps", {static_cast<double>(n)}}; };
  const std::size_t noticed = delay.samples.size();
  b.add("a person for 3 s on one of 12 cameras, noticed", fmt::format("of {}", visits.size()),
        count(noticed), {}, median_at_least(0.95 * static_cast<double>(visits.size())));
  b.add("the same, surplus events", "", count(announced_ms.size() - noticed), {}, {});
  b.add("the same, connections to the camera", "", count(sessions.size()), {}, {});
  if (noticed > 0) b.add("the same, from appearing to the event", "s", delay, {}, {});
}

void crossings(Bench& b) {
  const auto run =
      test::run_program({"env", "HYPS_BIN=" + test::bin_dir().string(), "/usr/bin/python3", "-B",
                         test::source_dir() / "tests/gateway/crossings.py"},
                        900'000);
  if (run.code != 0) fail(run.errors);
  const json counts = parse_json(run.output);
  add_figure(b, "crossings outside the gaps of a killed worker and gateway", "",
             counts.at("expected"));
  add_figure(b, "of those, not counted exactly once", "", counts.at("wrong"), max_at_most(0));
}

}  // namespace

std::vector<Part> event_parts() {
  using enum Part::Models;
  return {{"mot15", mot15, first, false},
          {"crowd", crowd, first, false},
          {"visits", visits, first, false},
          {"arrivals", arrivals, first, false},
          {"crossings", crossings, first, false}};
}

}  // namespace hyps::bench
