#include "services/worker/pace.hpp"

#include <algorithm>
#include <array>
#include <condition_variable>
#include <cstdint>
#include <ctime>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/proc_file.hpp"

namespace hyps::worker {

namespace {

constexpr int kRuns = 2;  // the first one finds caches cold

struct Layer {
  std::int64_t channels;
  std::int64_t side;  // of its kernels
  bool pool;          // halves the map before it
};
constexpr std::int64_t kSide = 96;
constexpr std::array<Layer, 6> kLayers{
    {{32, 3, false}, {32, 3, true}, {64, 3, true}, {32, 1, false}, {64, 3, false}, {128, 3, true}}};

cnn::Node node(const char* op, const std::string& name, std::vector<std::string> inputs) {
  cnn::Node made;
  made.op = op;
  made.name = name;
  made.inputs = std::move(inputs);
  made.outputs = {name};
  return made;
}

// A network such as people use, but small: one layer by itself, in fast memory all the time, is
// several times as fast as any of them.
cnn::Graph small_network() {
  cnn::Graph graph;
  graph.name = "pace";
  graph.inputs = {{"x", cnn::DType::f32, {1, 3, kSide, kSide}}};
  std::string last = "x";
  std::int64_t channels = 3;
  for (std::size_t i = 0; i < kLayers.size(); ++i) {
    const Layer& layer = kLayers[i];
    const std::string name = std::to_string(i);
    if (layer.pool) {
      cnn::Node pool = node("MaxPool", "pool" + name, {last});
      pool.attributes["kernel_shape"] = std::vector<std::int64_t>{2, 2};
      pool.attributes["strides"] = std::vector<std::int64_t>{2, 2};
      last = pool.name;
      graph.nodes.push_back(std::move(pool));
    }
    const cnn::Shape shape{layer.channels, channels, layer.side, layer.side};
    std::vector<float> weights(static_cast<std::size_t>(cnn::element_count(shape)), 0.01F);
    graph.weights.emplace("w" + name, cnn::Tensor::floats(shape, std::move(weights)));
    cnn::Node conv = node("Conv", "conv" + name, {last, "w" + name});
    conv.attributes["pads"] = std::vector<std::int64_t>(4, layer.side / 2);
    graph.nodes.push_back(conv);
    graph.nodes.push_back(node("Relu", "relu" + name, {conv.name}));
    last = "relu" + name;
    channels = layer.channels;
  }
  graph.outputs = {{last, cnn::DType::f32, {}}};
  return graph;
}

// Of this thread: others may be computing.
double processor_seconds() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

// Of one core. 0: it cannot be told.
double measured_gflops(engine::Kernels kernels) {
  cnn::Graph graph = small_network();
  if (!cnn::infer_shapes(graph).ok()) return 0;
  const auto engine = engine::make_onednn_engine(1, kernels);
  const auto network = engine->compile(graph);
  if (!network) return 0;
  const cnn::Shape& shape = graph.inputs[0].shape;
  std::vector<float> ones(static_cast<std::size_t>(cnn::element_count(shape)), 1.0F);
  const std::vector<cnn::Tensor> inputs{cnn::Tensor::floats(shape, std::move(ones))};
  double least_s = 0;
  for (int i = 0; i < kRuns; ++i) {
    const double begun_s = processor_seconds();
    if (!(*network)->run(inputs).ok()) return 0;
    const double taken_s = processor_seconds() - begun_s;
    least_s = least_s > 0 ? std::min(least_s, taken_s) : taken_s;
  }
  return least_s > 0 ? static_cast<double>(cnn::cost_of(graph).flops) / least_s * 1e-9 : 0;
}

constexpr double kAlike = 0.85;

double speed_of(const protocol::Pace& pace) { return pace.gflops * pace.cores; }

}  // namespace

protocol::Pace measure_pace(int threads, engine::Kernels kernels) {
  const double allowed = engine::allowed_cpus();
  return {.gflops = measured_gflops(kernels),
          .cores = threads > 0 ? std::min<double>(threads, allowed) : allowed,
          .machine = machine_id(),
          .machine_cores = std::thread::hardware_concurrency()};
}

PaceWatch::PaceWatch(protocol::Pace told, Milliseconds period,
                     std::function<protocol::Pace()> measure,
                     std::function<void(const protocol::Pace&)> tell)
    : thread_([told = std::move(told), period, measure = std::move(measure),
               tell = std::move(tell)](const std::stop_token& stopped) mutable {
        std::mutex mutex;
        std::condition_variable_any sleep;
        std::unique_lock lock(mutex);
        protocol::Pace before = told;
        for (;;) {
          sleep.wait_for(lock, stopped, period, [] { return false; });
          if (stopped.stop_requested()) return;
          const protocol::Pace now = measure();
          // A neighbour may have disturbed one of them.
          const protocol::Pace sure = speed_of(before) > speed_of(now) ? before : now;
          before = now;
          const auto [slow, fast] = std::minmax({speed_of(told), speed_of(sure)});
          if (slow >= fast * kAlike) continue;
          told = sure;
          tell(sure);
        }
      }) {}

}  // namespace hyps::worker
