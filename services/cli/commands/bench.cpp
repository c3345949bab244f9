// hyps bench: how fast this machine computes models, in one process; which steps hold it up.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <nlohmann/json.hpp>

#include "common/api/replies/json.hpp"
#include "common/base/random.hpp"
#include "common/base/units.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/model/cnn/input_size.hpp"
#include "common/model/cnn/round_weights.hpp"
#include "common/model/engine/onednn/onednn_engine.hpp"
#include "common/model/zoo/zoo.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/commands/options.hpp"
#include "services/cli/local/board_facts.hpp"
#include "services/cli/models/local_run.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/progress.hpp"
#include "services/cli/output/table.hpp"
#include "services/worker/board.hpp"
#include "services/worker/fast/arithmetic.hpp"
#include "services/worker/fast/input_shapes.hpp"
#include "services/worker/neighbours.hpp"

namespace hyps::cli {

namespace {

using Clock = std::chrono::steady_clock;

struct BenchOptions {
  std::vector<std::string> models{"squeezenet1_1", "mobilenet_v2", "resnet18"};
  ModelFiles files;  // without the model
  FastOptions fast;
  int runs = 10;
  int threads = 0;
  std::string engine = "auto";
  bool steps = false;
  bool report = false;
  double seconds = 0;  // Unless it is 0, each model runs for this long instead of `runs` times.
};

struct StepTime {
  std::string name;
  double ms = 0;
  // By the operator's reference or a library's: dozens of times slower than a step need be.
  [[nodiscard]] bool is_scalar() const {
    const auto last_word = name.substr(name.rfind(' ') + 1);
    return last_word.starts_with("ref") || last_word.starts_with("simple_");
  }
};

struct Measured {
  std::string model;
  double products = 0;  // multiply-adds
  std::vector<double> ms;
  std::vector<StepTime> steps;  // of the fastest run
  std::size_t bytes = 0;
};

cnn::Tensor random_tensor(const cnn::Value& input) {
  if (input.type != cnn::DType::f32) {
    const std::vector<std::byte> zeros(static_cast<std::size_t>(input.bytes()));
    return {input.type, input.shape, Blob::copy_of(zeros)};
  }
  Random random(1);
  std::vector<float> values(static_cast<std::size_t>(cnn::element_count(input.shape)));
  for (float& value : values) value = random.uniform(-1, 1);
  return cnn::Tensor::floats(input.shape, std::move(values));
}

// The network as a worker would compute a camera's 16:9 frames with --fast.
Result<cnn::Graph> fast_graph(Model model, const FastOptions& options, engine::Engine& engine) {
  HYPS_TRY(const auto fast, make_fast(options, model));
  if (!fast) return model.graph;
  model.graph.may_skip_rounding = true;
  model.graph.precision = worker::fastest_precision(model.graph, model.preprocess, engine);
  const cnn::Shape& largest = model.graph.inputs[0].shape;
  const cnn::Shape shape = fast->stride > 0
                               ? worker::InputShapes(largest, fast->stride, 1).smallest_for(16, 9)
                               : largest;
  fmt::print(stderr, "{}: {} at {}\n", model.name, worker::arithmetic_name(model.graph),
             cnn::to_string(shape));
  if (shape == largest) return model.graph;
  return cnn::with_input_size(model.graph, shape[2], shape[3]);
}

Result<cnn::Graph> graph_of(const std::string& model, const BenchOptions& options,
                            engine::Engine& engine) {
  ModelFiles files = options.files;
  const auto names = zoo::names();
  if (std::ranges::find(names, model) == names.end()) {
    files.model = model;
    files.is_fast = options.fast.is_on;
    HYPS_TRY(const Model loaded, load_model(files));
    warn_of_unused_windows(loaded);
    HYPS_CHECK(check_no_payload(loaded));
    return fast_graph(loaded, options.fast, engine);
  }
  if (options.fast.is_on || !options.fast.calibrate.empty())
    return invalid("--fast needs a model file");
  if (!files.inputs.empty())
    return invalid("--input needs a model file; " + model + " is built in and has a fixed size");
  if (files.precision == "int8") return invalid("--precision int8 needs a quantised model file");
  HYPS_TRY(cnn::Graph graph, zoo::make(model, 1));
  if (files.weights == "half") HYPS_CHECK(cnn::round_weights(graph));
  if (files.precision == "fp16") graph.precision = cnn::Precision::fp16;
  return graph;
}

double since(Clock::time_point begin) {
  return std::chrono::duration<double, std::milli>(Clock::now() - begin).count();
}

Result<Measured> measure(const std::string& model, const BenchOptions& options) {
  std::vector<StepTime> steps;
  Clock::time_point step_begin;
  engine::OneDnnOptions engine_options;
  engine_options.threads = options.threads;
  engine_options.kernels = engine::kernels_named(options.engine);
  engine_options.after_step = [&](const std::string& step) {
    steps.push_back({step, since(step_begin)});
    step_begin = Clock::now();
  };
  const auto engine = engine::make_onednn_engine(engine_options);
  HYPS_TRY(const cnn::Graph graph, graph_of(model, options, *engine));
  warn_of_missing_fp16(graph, *engine);
  HYPS_TRY(const auto executable, engine->compile(graph));

  std::vector<cnn::Tensor> inputs;
  for (const auto& input : graph.inputs) inputs.push_back(random_tensor(input));
  HYPS_CHECK(executable->run(inputs));  // its first run touches all memory
  Measured measured;
  measured.model = model;
  measured.products = static_cast<double>(cnn::cost_of(graph).flops) / 2;
  measured.bytes = executable->resident_bytes();
  const auto start = Clock::now();
  for (int i = 0;
       options.seconds > 0 ? i < 3 || since(start) < 1000 * options.seconds : i < options.runs;
       ++i) {
    steps.clear();
    const auto begin = step_begin = Clock::now();
    HYPS_CHECK(executable->run(inputs));
    const double ms = since(begin);
    if (measured.ms.empty() || ms < *std::ranges::min_element(measured.ms)) measured.steps = steps;
    measured.ms.push_back(ms);
  }
  std::ranges::sort(measured.ms);
  return measured;
}

double median_of(const Measured& measured) { return measured.ms[measured.ms.size() / 2]; }

// Part of the time, 0 to 1, that goes into steps of scalar form.
double scalar_part(const Measured& measured) {
  double scalar = 0;
  double all = 0;
  for (const auto& step : measured.steps) {
    all += step.ms;
    if (step.is_scalar()) scalar += step.ms;
  }
  return all > 0 ? scalar / all : 0;
}

Json to_json(const Measured& measured) {
  Json steps = Json::array();
  for (const auto& step : measured.steps) {
    steps.push_back({{"step", step.name}, {"ms", step.ms}, {"scalar", step.is_scalar()}});
  }
  return {{"model", measured.model},          {"multiply_adds", measured.products},
          {"median_ms", median_of(measured)}, {"least_ms", measured.ms.front()},
          {"memory_bytes", measured.bytes},   {"scalar_part", scalar_part(measured)},
          {"steps", std::move(steps)}};
}

void print_steps(const Measured& measured) {
  Table table({"ms", "step", ""});
  for (const auto& step : measured.steps) {
    table.add({fmt::format("{:.3f}", step.ms), step.name, step.is_scalar() ? "scalar" : ""});
  }
  fmt::print("\n{}\n{}", measured.model, table.text());
}

// The runs are long enough for a board without a fan to heat up.
Result<int> report(const Cli& cli, BenchOptions options) {
  constexpr double kSeconds = 48;
  const std::vector<std::string> models{"squeezenet1_1", "mobilenet_v2", "resnet50", "yolov2"};
  const auto engine = engine::make_onednn_engine(1, engine::kernels_named(options.engine));
  std::vector<std::string> precisions{"fp32"};
  if (engine->has_fp16()) precisions.emplace_back("fp16");
  options.seconds = kSeconds / static_cast<double>(models.size() * precisions.size());
  const engine::FileReader read = worker::this_system().read;
  worker::BoardWatch watch(read);
  Json times = Json::array();
  Table table({"model", "precision", "median ms", "least ms"});
  for (const std::string& model : models) {
    for (const std::string& precision : precisions) {
      const Progress progress(fmt::format("measuring {} in {}", model, precision));
      options.files.precision = precision;
      HYPS_TRY(const Measured measured, measure(model, options));
      watch.look(runtime::now().steady);
      times.push_back({{"model", model},
                       {"precision", precision},
                       {"median_ms", median_of(measured)},
                       {"least_ms", measured.ms.front()}});
      table.add({model, precision, fmt::format("{:.1f}", median_of(measured)),
                 fmt::format("{:.1f}", measured.ms.front())});
    }
  }
  BoardFacts facts = board_facts(read);
  std::string problem;
  for (const auto& one : watch.problems(runtime::now().steady))
    problem += (problem.empty() ? "" : "; ") + one.message;
  facts.insert(
      facts.end(),
      {{"throttling", !watch.has_sensors() ? "unknown"
                      : problem.empty()    ? "none"
                                           : problem},
       {"threads", std::to_string(options.threads > 0 ? options.threads : engine::usable_cpus())},
       {"release", HYPS_VERSION},
       {"engine", engine->arithmetic()}});
  Json all{{"times", times}};
  std::string text;
  for (const auto& [name, value] : facts) {
    all[name] = value;
    text += fmt::format("{:<12} {}\n", name, value);
  }
  fmt::print("{}", cli.json() ? indented(all) + "\n" : text + "\n" + table.text());
  return kOk;
}

Result<int> run(const Cli& cli, const BenchOptions& options) {
  if (options.report) {
    const BenchOptions usual;
    const ModelFiles& files = options.files;
    if (options.models == usual.models && options.runs == usual.runs && !options.steps &&
        !options.fast.is_on && options.fast.calibrate.empty() && files.inputs.empty() &&
        files.weights == usual.files.weights && files.precision == usual.files.precision) {
      return report(cli, options);
    }
    return invalid(
        "--report chooses its own models and runs; it takes only --threads and --engine");
  }
  std::vector<Measured> all;
  for (const auto& model : options.models) {
    Progress progress("measuring " + model);
    HYPS_TRY(auto measured, measure(model, options));
    all.push_back(std::move(measured));
  }
  if (cli.json()) {
    Json list = Json::array();
    for (const auto& measured : all) list.push_back(to_json(measured));
    fmt::print("{}\n", indented(list));
    return kOk;
  }
  Table table({"model", "multiply-adds", "median ms", "least ms", "G/s", "memory", "scalar steps"});
  for (const auto& measured : all) {
    table.add({measured.model, format_count(static_cast<std::int64_t>(measured.products)),
               fmt::format("{:.1f}", median_of(measured)),
               fmt::format("{:.1f}", measured.ms.front()),
               fmt::format("{:.1f}", measured.products / median_of(measured) / 1e6),
               format_bytes(static_cast<std::int64_t>(measured.bytes)),
               fmt::format("{:.0f} %", 100 * scalar_part(measured))});
  }
  fmt::print("{}", table.text());
  if (!options.steps) return kOk;
  for (const auto& measured : all) print_steps(measured);
  return kOk;
}

}  // namespace

void add_bench(Cli& cli) {
  auto options = std::make_shared<BenchOptions>();
  const Arguments verb = cli.add_verb("bench", "Measure how fast this machine computes", true);
  verb.option("models", &options->models,
              "MODEL.onnx, or names of `hyps make-model` [squeezenet1_1, mobilenet_v2, resnet18]");
  verb.option("--runs", &options->runs, "Number of runs per model")
      .between(1, 10'000)
      .show_default();
  verb.option("--threads", &options->threads, "Number of threads; 0 uses the whole CPU quota")
      .between(0, 256);
  verb.option("--engine", &options->engine,
              "Convolution library; auto picks the fastest for this CPU")
      .one_of(engine::kernel_names())
      .show_default();
  verb.flag("--steps", &options->steps,
            "Print the time of each step; steps marked scalar use a slow reference implementation");
  add_options(verb, input_settings(options->files));
  add_options(verb, settings_of(options->fast));
  verb.flag("--report", &options->report,
            "Print this board's facts and times, to share; this takes about a minute");
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli
