// Frame rate, result age and disk writes of an emulated cluster that cameras keep busy.
#include "tests/bench/cameras/parts.hpp"
#include "tests/bench/cameras/roles.hpp"

namespace hyps::bench {
namespace {

std::vector<Part> all_parts() {
  std::vector<Part> parts = rtsp_parts();
  std::ranges::copy(publisher_parts(), std::back_inserter(parts));
  std::ranges::copy(event_parts(), std::back_inserter(parts));
  std::ranges::copy(footage_parts(), std::back_inserter(parts));
  std::ranges::copy(recheck_parts(), std::back_inserter(parts));
  return parts;
}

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
  for (const Part& part : all_parts()) {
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
    std::ranges::transform(bench::all_parts(), std::back_inserter(names), &bench::Part::name);
    arguments.option("--parts", &parts, "Run these parts [rtsp 1080p still visitors flood]")
        .one_of(names);
    arguments.option("--role", &role, "Internal: the order for a process on a device, as JSON");
    if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
    if (role.empty()) return bench::run_parts(b, models, parts);
    const auto order = parse_json(role);
    const auto run = order.contains("cameras") ? bench::run_cameras
                     : order.contains("clip")  ? bench::run_bare_frames
                                               : bench::run_loop;
    fmt::print("{}", run(order).dump());
    return 0;
  });
}
