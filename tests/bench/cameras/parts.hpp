// The parts of bench_cameras, and what they share.
#pragma once

#include "tests/bench/cameras/site.hpp"
#include "tests/bench/support/cluster.hpp"

namespace hyps::bench {

inline const std::vector<std::string> kSixDevices(6, "0.2");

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

inline std::string video_file(const char* name) { return test::assets_folder() + "/video/" + name; }

// Runs ffmpeg, and returns the path of its output.
inline std::string convert(Bench& b, const std::string& input, std::vector<std::string> options,
                           const char* output) {
  options.insert(options.begin(), {"ffmpeg", "-v", "error", "-y", "-i", input});
  options.push_back(b.folder.path() / output);
  if (const auto run = test::run_program(options, 600'000); run.code != 0) fail(run.errors);
  return options.back();
}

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

inline void restart_worker(Site& site, const std::string& id) {
  site.cluster().services().start(id);
  while (site.cluster().hyps({"get", "status"}).find("workers  6 online") == std::string::npos) {
    site.wait_until_loaded();
  }
  site.wait_until_loaded();
}

struct Part {
  const char* name;
  void (*run)(Bench&);
  // The first model is the small one.
  enum class Models : std::uint8_t { first, last, all } models;
  bool is_default = true;
};

std::vector<Part> rtsp_parts();
std::vector<Part> publisher_parts();
std::vector<Part> event_parts();
std::vector<Part> footage_parts();
std::vector<Part> recheck_parts();

}  // namespace hyps::bench
