#include "common/plan/profile/measuring/sampler.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <ctime>
#include <map>

#include "common/base/random.hpp"
#include "common/model/engine/onednn/onednn_engine.hpp"
#include "common/plan/profile/measuring/load.hpp"
#include "common/plan/profile/measuring/pressure.hpp"
#include "common/plan/profile/measuring/probe.hpp"

namespace hyps::profile {

namespace {

constexpr double kWindowS = 0.08;  // several turns of the scheduler
constexpr std::int64_t kSmallBytes = 64 << 10;
constexpr int kLeastRuns = 7;
constexpr int kMostRuns = 30;

double thread_s() {
  timespec now{};
  clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) * 1e-9;
}

double wall_s() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

// What asking the clock takes: as long as a small layer.
double clock_s() {
  double least_s = 1;
  for (int i = 0; i < 100; ++i) {
    const double begun_s = thread_s();
    least_s = std::min(least_s, thread_s() - begun_s);
  }
  return least_s;
}

cnn::Tensor noise(const cnn::Value& input) {
  Random random(1);
  std::vector<float> values(static_cast<std::size_t>(cnn::element_count(input.shape)));
  for (float& value : values) value = random.uniform(-1, 1);
  return cnn::Tensor::floats(input.shape, std::move(values));
}

struct Step {
  std::string kernels;
  double seconds = 0;
};

// By node. A step is called "<node>: <how>", or "<node> (why not another way): <how>".
class Steps {
 public:
  explicit Steps(const cnn::Graph& graph) {
    for (std::size_t i = 0; i < graph.nodes.size(); ++i) number_of_[graph.nodes[i].name] = i;
  }
  void begin() {
    steps_.clear();
    last_s_ = thread_s();
  }
  void after(const std::string& label) {
    const double seconds = std::max(0.0, thread_s() - last_s_ - clock_s_);
    const std::size_t colon = label.rfind(": ");
    std::string name = label.substr(0, colon);
    if (!number_of_.contains(name)) name = name.substr(0, name.rfind(" ("));
    const auto node = number_of_.find(name);
    if (node != number_of_.end()) {
      Step& step = steps_[node->second];
      step.seconds += seconds;
      const std::string how = label.substr(label.rfind(' ') + 1);
      if (step.kernels.find(how) == std::string::npos) {
        step.kernels += (step.kernels.empty() ? "" : "+") + how;
      }
    }
    last_s_ = thread_s();
  }
  [[nodiscard]] const std::map<std::size_t, Step>& all() const { return steps_; }

 private:
  std::map<std::string, std::size_t> number_of_;
  std::map<std::size_t, Step> steps_;
  double last_s_ = 0;
  double clock_s_ = clock_s();
};

}  // namespace

std::string name_of(const Device& device) {
  const int threads = device.threads > 0 ? device.threads : engine::usable_cpus();
  return fmt::format("{}, {} threads",
                     engine::make_onednn_engine(threads, device.kernels)->arithmetic(), threads);
}

Result<std::vector<Sample>> measure(const cnn::Graph& graph, const Device& device) {
  HYPS_TRY(const auto layers, layers_of(graph));
  Steps steps(graph);
  engine::OneDnnOptions options;
  options.threads = device.threads;
  options.kernels = device.kernels;
  options.after_step = [&](const std::string& label) { steps.after(label); };
  const auto engine = engine::make_onednn_engine(options);
  HYPS_TRY(const auto executable, engine->compile(graph));
  std::vector<cnn::Tensor> inputs;
  for (const auto& input : graph.inputs) inputs.push_back(noise(input));
  HYPS_CHECK(executable->run(inputs));  // its first run touches all memory

  std::vector<std::vector<double>> times(layers.size());
  const LoadMeter load;
  const double begun_wall_s = wall_s();
  const double begun_thread_s = thread_s();
  for (int run = 0; run < kMostRuns; ++run) {
    if (run >= kLeastRuns && wall_s() - begun_wall_s > kWindowS) break;
    steps.begin();
    HYPS_CHECK(executable->run(inputs));
    for (std::size_t i = 0; i < layers.size(); ++i) {
      double seconds = 0;
      for (const std::size_t node : layers[i].nodes) {
        const auto step = steps.all().find(node);
        if (step != steps.all().end()) seconds += step->second.seconds;
      }
      times[i].push_back(seconds);
    }
  }
  const double waited = (wall_s() - begun_wall_s) / std::max(1e-6, thread_s() - begun_thread_s);
  const Load during = load.since();

  std::vector<Sample> samples;
  for (std::size_t i = 0; i < layers.size(); ++i) {
    Sample sample{.probe = 0, .kind = layers[i].kind, .kernel = {}};
    const auto step = steps.all().find(layers[i].nodes.front());
    sample.kernel = step == steps.all().end() ? "none" : step->second.kernels;
    sample.features = features_of(layers[i], during);
    sample.processor_s = *std::min_element(times[i].begin(), times[i].end());
    sample.waiting = std::max(1.0, waited);
    samples.push_back(std::move(sample));
  }
  return samples;
}

Result<std::vector<Sample>> measure_probe(std::uint64_t number, const Device& device) {
  HYPS_TRY(const cnn::Graph graph, make_probe(number));
  const Neighbours neighbours(pressure_for(number, engine::usable_cpus()));
  HYPS_TRY(auto samples, measure(graph, device));
  // What a network gives is copied into new memory: of a large map that takes longer than making
  // it.
  if (graph.outputs.front().bytes() > kSmallBytes) samples.pop_back();
  for (Sample& sample : samples) sample.probe = number;
  return samples;
}

}  // namespace hyps::profile
