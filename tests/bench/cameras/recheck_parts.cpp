// Measures what --recheck gains on real footage, and what it costs.
#include "common/vision/types/codec.hpp"
#include "tests/bench/cameras/clips.hpp"
#include "tests/bench/cameras/replay.hpp"
#include "tests/bench/cameras/rig.hpp"

namespace hyps::bench {
namespace {

constexpr const char* kLargeInput = "1x3x480x864";

std::string large_model() {
  std::string file = environment("HYPS_DETR");
  if (file.empty())
    throw CannotRunHere("set HYPS_DETR to an exported model.onnx (docs/own-model.md)");
  return file;
}

// One configuration's figures, over all clips.
struct Tally {
  std::map<std::string, Score> scores;  // By clip, with --only.
  Score total;
  double vehicles_from_above = 0;
  double enters = 0;  // Without --only, as is the next.
  double strays = 0;
  double rejected_people = 0;
  double cpu_s = 0;

  void add(const Clip& clip, const Json& chosen, const Json& all) {
    scores[clip.name].add(clip, chosen);
    total.add(clip, chosen);
    for (const Json& event : chosen) {
      if (clip.name == "car-detection.mp4" && event.at("event") == "cross") ++vehicles_from_above;
    }
    for (const Json& event : all) {
      const std::string label = event.at("label");
      if (event.at("event") == "reject" && label == "person") ++rejected_people;
      if (event.at("event") != "enter") continue;
      ++enters;
      if (!is_wanted(clip.rules(), label) && !clip.also_in_scene.contains(label)) ++strays;
    }
  }
};

Json replay(const Json& results, tracking::Rules rules) {
  rules.confirm = tracking::kDefaultConfirm;
  tracking::Pipeline pipeline({rules});
  Json events = Json::array();
  const auto add = [&](const CameraEvents& more) {
    for (const CameraEvent& event : more) events.push_back(parse_json(to_json_text(event)));
  };
  for (const Json& one : results)
    add(pipeline.update(read_result(one).value(), {one.at("time_s")}));
  add(pipeline.finish(0));
  return events;
}

class Footage {
 public:
  explicit Footage(const std::string& small) {
    cluster_.start_all();
    hyps({"deploy", small, "--name", "small", "--labels", coco_labels_file()});
    hyps({"deploy", large_model(), "--name", "large", "--input", kLargeInput, "--objective",
          "throughput", "--timeout", "600"});
  }

  void on_every_frame(const char* model, const Clip& clip, Tally& tally) {
    const double before = cpu_s();
    const Json results = parse_json(infer(model, clip, {}));
    tally.cpu_s += cpu_s() - before;
    tally.add(clip, replay(results, clip.rules()), replay(results, {.lines = clip.rules().lines}));
  }

  void with_recheck(const Clip& clip, Tally& tally) {
    const auto [from, to] = clip.line;
    const auto count = fmt::format("count={},{},{},{}", from.x, from.y, to.x, to.y);
    const auto events = [&](std::vector<std::string> options) {
      options.insert(options.end(), {"--events", "--recheck", "large", "--line", count});
      Json list = Json::array();
      for (const auto& line : split(infer("small", clip, options), '\n')) {
        list.push_back(parse_json(line));
      }
      return list;
    };
    const Json chosen = events({"--only", "person,vehicle"});
    const double before = cpu_s();
    const Json all = events({});
    tally.cpu_s += cpu_s() - before;
    tally.add(clip, chosen, all);
  }

 private:
  std::string hyps(const std::vector<std::string>& words) {
    auto outcome = cluster_.hyps(words, 3'600'000);
    if (outcome.code != 0) fail(outcome.errors);
    return std::move(outcome.output);
  }
  std::string infer(const char* model, const Clip& clip, std::vector<std::string> options) {
    options.insert(options.begin(), {"infer", video_file(clip.name.c_str()), "--model", model,
                                     "--fps", "2", "--durability", "none", "-o", "json"});
    return hyps(options);
  }
  [[nodiscard]] double cpu_s() const {
    double ms = 0;
    for (const char* name : {"broker", "hub", "w1", "w2"}) ms += cpu_ms(cluster_.pid(name));
    return ms / 1000;
  }

  test::Cluster cluster_{test::workers(2, "512M")};
};

Side side_of(const char* name, const std::vector<Tally>& rounds, const auto& figure) {
  Side side{name, {}};
  std::ranges::transform(rounds, std::back_inserter(side.samples), figure);
  return side;
}

void recheck(Bench& b) {
  Footage footage(b.model);
  const auto rounds = static_cast<std::size_t>(b.options.rounds);
  std::vector<Tally> small(rounds);
  std::vector<Tally> both(rounds);
  std::vector<Tally> large(rounds);
  for (std::size_t round = 0; round < rounds; ++round) {
    for (const Clip& clip : read_clips(video_file(""))) {
      footage.on_every_frame("small", clip, small[round]);
      footage.with_recheck(clip, both[round]);
      footage.on_every_frame("large", clip, large[round]);
    }
  }
  // Each figure has a row against either model on every frame.
  const auto compare = [&](const std::string& name, const auto& of, std::optional<Aim> to_small,
                           std::optional<Aim> to_large) {
    const Side ours = side_of("recheck", both, of);
    b.add("recheck, " + name + ", small", "", ours, side_of("small", small, of), to_small);
    b.add("recheck, " + name + ", large", "", ours, side_of("large", large, of), to_large);
  };
  for (const auto& entry : small.front().scores) {
    const auto f1 = [&](const Tally& tally) { return tally.scores.at(entry.first).f1(); };
    compare("F1 in " + entry.first, f1, median_at_least(f1(small.front())), {});
  }
  compare("F1 in all clips", [](const Tally& tally) { return tally.total.f1(); }, {}, {});
  compare("cars from above", std::mem_fn(&Tally::vehicles_from_above), {}, ratio_at_least(1));
  compare("absent objects", [](const Tally& tally) { return tally.strays / tally.enters; },
          median_at_most(0.03), {});
  compare("CPU seconds", std::mem_fn(&Tally::cpu_s), {}, ratio_at_most(0.2));
  b.add("recheck, rejected people", "", side_of("recheck", both, &Tally::rejected_people), {},
        max_at_most(0));
}

// The reference installation, whose workers cannot hold the whole model. One camera is still, and
// the other sees six visitors per round.
void recheck_delay(Bench& b, std::vector<std::string> options) {
  const std::string still = video_file("still-640x360.mp4");
  const std::string visitors = convert(
      b, video_file("one-by-one-person-detection.mp4"),
      {"-an", "-vf", "fps=25,scale=-2:360", "-g", "50", "-preset", "veryfast"}, "visitors.mp4");
  const std::string frame = convert(b, visitors, {"-frames:v", "1", "-q:v", "4"}, "frame.jpg");
  Site site(kSixDevices, frame, "100mbit", "160M");
  site.deploy(b.model, "net", {"--keep", "newest", "--labels", coco_labels_file()});
  options.insert(options.end(), {"--input", kLargeInput});
  site.deploy(large_model(), "large", options);
  site.move_hub_to_first_device();
  const Rig rig(site, still);
  Side idle{"one inference", {}};
  for (int round = 0; round < 4; ++round) {
    const Json results = parse_json(site.cluster().hyps(
        {"infer", frame, "--model", "large", "--durability", "none", "-o", "json"}));
    if (round > 0) idle.samples.push_back(results.at(0).at("latency_ms"));
  }
  std::optional<RtspServer> server;
  std::async(std::launch::async, [&] {
    site.cluster().testbed().move_thread_to(site.camera_device() + 1);
    server.emplace(visitors);
  }).get();
  Client client(site.cluster().port(), {"hyps/camera/1/events"});
  for (const int number : {0, 1}) {
    site.cluster().hyps(
        {"camera", "add", std::to_string(number),
         fmt::format("rtsp://{}/{}", Testbed::address_of(site.camera_device() + number), number),
         "--model", "net", "--only", "person,vehicle", "--recheck", "large", "--recheck-timeout",
         "120", "--no-wait"});
  }
  const auto end =
      Client::Clock::now() + std::chrono::seconds(std::lround(b.options.rounds * server->clip_s()));
  Side delays{"event", {}};
  while (const auto seen = client.next(end)) {
    const Json event = parse_json(seen->message.payload.text());
    if (event.at("event") != "enter") continue;
    if (event.at("recheck").at("verdict") == "unchecked") fail(event.dump());
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    delays.samples.push_back(std::chrono::duration<double, std::milli>(now).count() -
                             event.at("captured_unix_ms").get<double>());
  }
  if (delays.samples.empty()) fail("the camera has no events");
  fmt::print(stderr, "{}{}", site.cluster().hyps({"get", "status"}),
             site.cluster().hyps({"get", "partitions", "--model", "large"}));
  b.add("recheck, delay of an event", "ms", delays, idle, ratio_at_most(1.25));
}

}  // namespace

std::vector<Part> recheck_parts() {
  using enum Part::Models;
  return {{"recheck", recheck, first, false},
          {"recheck-delay", [](Bench& b) { recheck_delay(b, {}); }, first, false},
          {"recheck-delay-devices",
           [](Bench& b) {
             recheck_delay(b, {"--objective", "devices"});
           },
           first, false}};
}

}  // namespace hyps::bench
