// Whole networks on the engine against the same networks, as ONNX files, in ONNX Runtime, by turns.
// Node runs that: its package brings the library, but no headers (tests/README.md).
#include <deque>
#include <thread>

#include "common/base/file.hpp"
#include "common/model/engine/engine.hpp"
#include "common/model/onnx/onnx.hpp"
#include "tests/bench/limit/peak.hpp"
#include "tests/bench/support/inputs.hpp"
#include "tests/bench/support/networks.hpp"
#include "tests/bench/support/peer.hpp"
#include "tests/bench/support/rows.hpp"
#include "tests/support/paths/paths.hpp"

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

double relative_difference(const cnn::Tensor& ours, const Blob& bytes, bool in_any_order) {
  if (bytes.size() != ours.data.size()) fail("ONNX Runtime's answer has another size");
  const cnn::Tensor theirs{cnn::DType::f32, ours.shape, bytes};
  const auto width = in_any_order ? static_cast<std::size_t>(ours.shape.back()) : ours.f32().size();
  return row_difference(ours.f32(), theirs.f32(), width, in_any_order);
}

constexpr int kRunsBefore = 2;  // onnxruntime.js likewise

// Both runtimes with one number of threads.
class Pairing {
 public:
  Pairing(const std::filesystem::path& file, const cnn::Graph& graph, int threads, bool cpu)
      : cpu_(cpu),
        multiply_adds_(cnn::cost_of(graph).flops / 2),
        pool_(threads),
        inputs_{random_input(graph.inputs[0].shape)},
        peer_(fmt::format("node '{}' '{}' {} input output {} {}",
                          (folder_of_script() / "onnxruntime.js").string(), file.string(),
                          fmt::join(inputs_[0].shape, "x"), threads, cpu ? "cpu" : "clock"),
              inputs_[0].data) {
    auto executable = engine::make_onednn_engine(threads)->compile(graph);
    if (!executable.ok()) fail(executable.error().message);
    executable_ = std::move(*executable);
    (void)peer_.run_ms();
    // Rounding can reorder rows with nearly equal scores.
    const bool ranks = std::ranges::count(graph.nodes, "TopK", &cnn::Node::op) > 0;
    const double difference =
        relative_difference(executable_->run(inputs_)->front(), peer_.output(), ranks);
    if (difference > 1e-3)
      fail(fmt::format("{}: the results differ by {}", file.string(), difference));
  }

  double our_ms() {
    rest();
    for (int i = 0; i < kRunsBefore; ++i) (void)executable_->run(inputs_);
    const auto begin = now_ms(cpu_);
    (void)executable_->run(inputs_);
    return now_ms(cpu_) - begin;
  }
  double their_ms() {
    rest();
    return peer_.run_ms();
  }
  double peak_ms() {
    rest();
    multiply_in_registers(multiply_adds_, pool_);
    const auto begin = now_ms(cpu_);
    multiply_in_registers(multiply_adds_, pool_);
    return now_ms(cpu_) - begin;
  }

 private:
  // The other runtime's threads spin for a while. After this pause, caches are cold and threads
  // are asleep, so only the last of several runs counts.
  static void rest() { std::this_thread::sleep_for(std::chrono::milliseconds(100)); }

  const bool cpu_;
  const std::int64_t multiply_adds_;
  engine::Pool pool_;
  const std::vector<cnn::Tensor> inputs_;
  Peer peer_;
  std::unique_ptr<engine::Executable> executable_;
};

void measure(const EngineNetwork& network, const std::vector<int>& threads, bool cpu,
             const Options& options, Report& report) {
  const TemporaryFolder folder("hyps-network");
  const auto file = file_of(network.name, folder.path());
  if (!file) return;
  const auto graph = onnx::load(*file);
  if (!graph.ok()) fail(graph.error().message);
  std::deque<Pairing> pairings;
  std::vector<Subject> subjects;
  for (const int count : threads) {
    Pairing* pairing = &pairings.emplace_back(*file, *graph, count, cpu);
    subjects.emplace_back([pairing] { return pairing->our_ms(); });
    subjects.emplace_back([pairing] { return pairing->their_ms(); });
    subjects.emplace_back([pairing] { return pairing->peak_ms(); });
  }
  const auto samples = alternate(options.rounds, std::move(subjects));
  for (std::size_t i = 0; i < threads.size(); ++i) {
    report.add({.name = fmt::format("{}, threads: {}", network.name, threads[i]),
                .unit = "ms",
                .a = {"engine", samples[3 * i]},
                .b = Side{"ONNX Runtime", samples[3 * i + 1]},
                .aim = ratio_at_most(network.time_target)});
    if (!can_measure_peak()) continue;
    report.add({.name = fmt::format("{}, share of the peak on {}", network.name, threads[i]),
                .unit = "ms",
                .a = {"multiply-adds in registers", samples[3 * i + 2]},
                .b = Side{"engine", samples[3 * i]}});
  }
  if (threads != std::vector{1, 2}) return;
  report.add({.name = fmt::format("{}, speedup", network.name),
              .unit = "ms",
              .a = {"one thread", samples[0]},
              .b = Side{"two threads", samples[3]},
              .aim = ratio_at_least(1.7)});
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
      measure(network, threads, cpu, options, report);
    }
    return report.finish();
  });
}
