// Whole networks on the engine against the same networks, as ONNX files, in ONNX Runtime, by turns.
// Node runs that: its package brings the library, but no headers (tests/README.md).
#include <sys/stat.h>

#include <fstream>
#include <thread>

#include "common/base/file.hpp"
#include "common/engine/engine.hpp"
#include "common/onnx/onnx.hpp"
#include "tests/bench/support/inputs.hpp"
#include "tests/bench/support/networks.hpp"
#include "tests/bench/support/report.hpp"
#include "tests/support/paths/paths.hpp"
#include "tests/support/process.hpp"

namespace hyps::bench {
namespace {

const std::filesystem::path& folder_of_script() {
  static const auto kFolder = test::source_dir() / "tests/bench";
  return kFolder;
}

void require_runtime() {
  const std::string command =
      fmt::format("cd '{}' && node -e \"require.resolve('onnxruntime-node')\" 2>/dev/null",
                  folder_of_script().string());
  if (std::system(command.c_str()) == 0) return;  // NOLINT(concurrency-mt-unsafe)
  throw CannotRunHere(
      "onnxruntime-node is not installed: npm install --ignore-scripts --no-save onnxruntime-node");
}

void write(const std::filesystem::path& file, const cnn::Tensor& tensor) {
  std::ofstream(file, std::ios::binary) << tensor.data.text();
}

// A network in a process of Node, which is asked through one pipe and answers through another.
class Runtime {
 public:
  Runtime(const std::filesystem::path& file, const cnn::Tensor& input, int threads, bool cpu) {
    const auto& at = folder_.path();
    write(at / "input", input);
    for (const char* pipe : {"asked", "answered"}) {
      if (::mkfifo((at / pipe).c_str(), 0600) != 0) fail("cannot make a pipe in " + at.string());
    }
    const std::string command =
        fmt::format("exec node '{}' '{}' {} input output {} {} <asked >answered",
                    (folder_of_script() / "onnxruntime.js").string(), file.string(),
                    fmt::join(input.shape, "x"), threads, cpu ? "cpu" : "clock");
    process_ =
        test::Process({"sh", "-c", fmt::format("cd '{}' && {}", at.string(), command)}, at / "log");
    asked_.open(at / "asked");
    answered_.open(at / "answered");
  }

  double run_ms() {
    double ms = 0;
    asked_ << "run" << std::endl;
    if (!(answered_ >> ms)) fail("ONNX Runtime does not answer: " + text_of("log"));
    return ms;
  }
  // After the first run.
  [[nodiscard]] Blob output() const { return Blob::of(text_of("output")); }

 private:
  [[nodiscard]] std::string text_of(const char* file) const {
    std::ostringstream text;
    text << std::ifstream(folder_.path() / file, std::ios::binary).rdbuf();
    return text.str();
  }
  const TemporaryFolder folder_{"hyps-onnxruntime"};
  test::Process process_;
  std::ofstream asked_;
  std::ifstream answered_;
};

cnn::Tensor sorted(const cnn::Tensor& tensor) {
  std::vector values(tensor.f32().begin(), tensor.f32().end());
  std::ranges::sort(values);
  return cnn::Tensor::floats(tensor.shape, std::move(values));
}

double largest_difference(cnn::Tensor ours, const Blob& bytes, bool in_any_order) {
  if (bytes.size() != ours.data.size()) fail("ONNX Runtime's answer has another size");
  cnn::Tensor theirs{cnn::DType::f32, ours.shape, bytes};
  if (in_any_order) {
    ours = sorted(ours);
    theirs = sorted(theirs);
  }
  double worst = 0;
  double scale = 1e-30;
  for (std::size_t i = 0; i < ours.f32().size(); ++i) {
    const double value = theirs.f32()[i];
    scale = std::max(scale, std::abs(value));
    worst = std::max(worst, std::abs(ours.f32()[i] - value));
  }
  return worst / scale;
}

constexpr int kRunsBefore = 8;  // onnxruntime.js likewise

void measure(const EngineNetwork& network, int threads, bool cpu, const Options& options,
             Report& report) {
  const TemporaryFolder folder("hyps-network");
  const auto file = file_of(network.name, folder.path());
  if (!file) return;
  const auto graph = onnx::load(*file);
  if (!graph.ok()) fail(graph.error().message);
  const std::vector inputs{random_input(graph->inputs[0].shape)};
  const auto executable = engine::make_onednn_engine(threads)->compile(*graph);
  if (!executable.ok()) fail(executable.error().message);
  Runtime runtime(*file, inputs[0], threads, cpu);
  (void)runtime.run_ms();
  const auto run = [&] { return (*executable)->run(inputs); };
  // Rounding can reorder rows with nearly equal scores.
  const bool ranks = std::ranges::count(graph->nodes, "TopK", &cnn::Node::op) > 0;
  if (const auto difference = largest_difference(run()->front(), runtime.output(), ranks);
      difference > 1e-3) {
    fail(fmt::format("{}: the answers differ by {}", network.name, difference));
  }
  // Threads of the other one turn on the spot for a while, on the cores that are measured here. The
  // first runs then find caches cold and threads asleep: the last of some is what counts.
  const auto rest = [] { std::this_thread::sleep_for(std::chrono::milliseconds(100)); };
  const auto ours = [&] {
    rest();
    for (int i = 0; i < kRunsBefore; ++i) (void)run();
    const auto begin = now_ms(cpu);
    (void)run();
    return now_ms(cpu) - begin;
  };
  const auto theirs = [&] {
    rest();
    return runtime.run_ms();
  };
  auto samples = alternate(options.rounds, {ours, theirs});
  report.add({.name = fmt::format("{}, threads: {}", network.name, threads),
              .unit = "ms",
              .a = {"engine", std::move(samples[0])},
              .b = Side{"ONNX Runtime", std::move(samples[1])},
              .aim = ratio_at_most(network.time_target)});
}

}  // namespace
}  // namespace hyps::bench

int main(int argc, char** argv) {
  using namespace hyps::bench;
  const hyps::Arguments arguments("The engine's latency over that of ONNX Runtime");
  Options options;
  options.add_to(arguments);
  std::vector<std::string> models;
  std::vector<int> threads{1, 2};
  arguments.option("--models", &models, "Only these networks");
  arguments.option("--threads", &threads, "Numbers of threads");
  bool cpu = false;
  arguments.flag("--cpu", &cpu,
                 "Processor time instead of the clock's: for one thread on a busy machine");
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return run([&] {
    require_runtime();
    Report report("onnxruntime", options);
    for (const auto& network : kEngineNetworks) {
      if (!models.empty() && std::ranges::find(models, network.name) == models.end()) continue;
      for (const int count : threads) measure(network, count, cpu, options, report);
    }
    return report.finish();
  });
}
