// What one picture takes with the plan that `hyps deploy` makes by itself, beside plans that are
// asked for, on emulated devices: the first 16 layers of YOLOv2 (Zhao et al. 2018).
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/inputs.hpp"
#include "tests/bench/support/testbed.hpp"

namespace {

using namespace hyps;

constexpr const char* kLast = "conv12.leaky";

struct Way {
  const char* name;
  std::vector<std::string> options;

  [[nodiscard]] std::string model() const {
    std::string model = name;
    std::ranges::replace(model, ' ', '-');
    return model;
  }
};

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments("One picture by the plan made unasked over plans that are asked for");
  bench::Options options;
  options.add_to(arguments);
  bench::Devices devices;
  devices.cpu = "0.2";
  devices.add_to(arguments);
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return bench::run([&] {
    const auto graph = bench::beginning_of(bench::zoo_model("yolov2"), kLast);
    const TemporaryFolder folder("hyps-plans");
    const auto file = bench::save_model(graph, folder.path()).string();
    const std::filesystem::path input = bench::photo_file();
    const bench::DeviceCluster cluster(devices);
    const std::string memory = "--memory=" + devices.worker;
    const std::vector<Way> ways{
        {"unasked", {}},
        {"whole", {"--workers", "1", memory}},
        {"tiles", {"--tiles", fmt::format("conv1..conv12={}", devices.count)}},
        {"tiles of tiles",
         {"--tiles", fmt::format("conv1..pool3={0},conv6..conv12={0}", devices.count)}},
        {"stages", {"--cut-after", "pool1,pool2,conv6,conv8,conv10"}}};
    std::vector<bench::Subject> subjects;
    for (const auto& way : ways) {
      std::vector<std::string> words{"deploy", file, "--name", way.model(), "--timeout", "580"};
      words.insert(words.end(), way.options.begin(), way.options.end());
      cluster.hyps(words);
      subjects.emplace_back([&] {
        cluster.hyps({"infer", input.string(), "--model", way.model()});
      });
    }
    const auto samples = bench::alternate(options.rounds, std::move(subjects));
    bench::Report report("plans", options);
    for (std::size_t i = 1; i < ways.size(); ++i) {
      report.add({.name = fmt::format("unasked, {}", ways[i].name),
                  .unit = "ms",
                  .a = {ways[0].name, samples[0]},
                  .b = bench::Side{ways[i].name, samples[i]},
                  .aim = bench::ratio_at_most(1.03)});
    }
    return report.finish();
  });
}
