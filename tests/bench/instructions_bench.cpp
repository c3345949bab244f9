// What instructions.sh counts the instructions of: single layers on the engine and as bare XNNPACK
// operators, and whole networks. Each step is a line: subject, step, the subject's multiply-adds;
// the emulator's plugin ends it with the trace.
#include <unistd.h>

#include <array>
#include <limits>

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/input_size.hpp"
#include "common/model/engine/onednn/onednn_engine.hpp"
#include "common/model/engine/xnnpack/convolution.hpp"
#include "tests/bench/support/inputs.hpp"
#include "tests/bench/support/networks.hpp"
#include "tests/bench/support/report.hpp"

namespace {

using namespace hyps;

// As in instructions/trace.cpp.
enum class Mark : long { begin, stop, print };
void set(Mark mark) { (void)::syscall(10001, static_cast<long>(mark)); }

class Counter {
 public:
  Counter(std::string subject, double products)
      : subject_(std::move(subject)), products_(products) {}
  void begin() const { set(Mark::begin); }
  void end(const std::string& step) const {
    set(Mark::stop);
    fmt::print("{}\t{}\t{:.0f}\t", subject_, step, products_);
    (void)std::fflush(stdout);
    set(Mark::print);
  }

 private:
  std::string subject_;
  double products_;
};

void count(const std::string& subject, const cnn::Graph& graph, bool warms_up = true) {
  const Counter counter(subject, static_cast<double>(cnn::cost_of(graph).flops) / 2);
  bool warm = false;
  engine::OneDnnOptions options;
  options.threads = 1;
  options.after_step = [&](const std::string& step) {
    if (!warm) return;
    counter.end(step);
    counter.begin();
  };
  auto executable = engine::make_onednn_engine(options)->compile(graph);
  if (!executable.ok()) bench::fail(executable.error().message);
  const std::vector inputs{bench::random_input(graph.inputs[0].shape)};
  for (const bool counts : {false, true}) {
    if (!counts && !warms_up) continue;
    warm = counts;
    if (counts) counter.begin();
    if (!(*executable)->run(inputs).ok()) bench::fail("a network fails");
  }
}

struct Layer {
  std::string name;
  cnn::Shape x;
  cnn::Shape w;
  std::int64_t groups = 1;
};

const std::array<Layer, 5> kLayers{{{"VGG16 conv3_2", {1, 256, 56, 56}, {256, 256, 3, 3}},
                                    {"ResNet 3x3, 64 channels", {1, 64, 56, 56}, {64, 64, 3, 3}},
                                    {"1x1, 512 channels", {1, 512, 14, 14}, {512, 512, 1, 1}},
                                    {"depthwise 3x3", {1, 144, 56, 56}, {144, 1, 3, 3}, 144},
                                    {"VGG16 fc7", {1, 4096, 1, 1}, {4096, 4096, 1, 1}}}};

cnn::Graph graph_of(const Layer& layer) {
  cnn::Graph graph;
  graph.name = "layer";
  const bool is_product = layer.x[2] == 1;
  const auto x = is_product ? cnn::Shape{1, layer.x[1]} : layer.x;
  const auto w = is_product ? cnn::Shape{layer.w[0], layer.w[1]} : layer.w;
  graph.inputs = {{"x", cnn::DType::f32, x}};
  graph.outputs = {{"y", cnn::DType::f32, {}}};
  graph.weights["w"] = bench::random_input(w);
  const auto pad = layer.w[2] / 2;
  if (is_product) {
    graph.nodes = {{"Gemm", "layer", {"x", "w"}, {"y"}, {{"transB", std::int64_t{1}}}}};
  } else {
    graph.nodes = {{"Conv",
                    "layer",
                    {"x", "w"},
                    {"y"},
                    {{"pads", std::vector<std::int64_t>(4, pad)}, {"group", layer.groups}}}};
  }
  if (const auto status = cnn::infer_shapes(graph); !status.ok()) {
    bench::fail(status.error().message);
  }
  return graph;
}

// The operator alone, on maps that lie as it wants them.
void count_bare(const Layer& layer) {
  const auto pad = layer.w[2] / 2;
  engine::ConvolutionForm form;
  form.x = {layer.x[2], layer.x[3]};
  form.kernel = {layer.w[2], layer.w[3]};
  form.pads_begin = form.pads_end = {pad, pad};
  form.groups = layer.groups;
  form.inputs = layer.w[1];
  form.outputs = layer.w[0] / layer.groups;
  form.x_stride = layer.x[1];
  form.y_stride = layer.w[0];
  form.least = -std::numeric_limits<float>::infinity();
  form.most = std::numeric_limits<float>::infinity();
  const auto w = bench::random_input(layer.w);
  engine::Convolution convolution(form, w.f32().data(), nullptr);
  std::vector<float> x(static_cast<std::size_t>(cnn::element_count(layer.x)) + 4, 1);
  std::vector<float> y(static_cast<std::size_t>(layer.w[0] * layer.x[2] * layer.x[3]));
  engine::Pool pool(1);
  convolution.run(x.data(), y.data(), pool);
  const auto products = static_cast<double>(y.size()) *
                        static_cast<double>(cnn::element_count(layer.w)) /
                        static_cast<double>(layer.w[0]);
  const Counter counter(layer.name, products);
  counter.begin();
  convolution.run(x.data(), y.data(), pool);
  counter.end("bare");
}

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments("Runs what instructions.sh counts the instructions of");
  std::vector<std::string> networks;
  arguments.option("--networks", &networks,
                   "Built-in networks or files in HYPS_NETWORKS [single layers]");
  bool cold = false;
  arguments.flag("--cold", &cold, "Count the first run of a network, which halves the time");
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return bench::run([&] {
#if !defined(__aarch64__)
    throw bench::CannotRunHere("tests/bench/instructions.sh runs it on an emulated processor");
#endif
    for (const auto& layer : kLayers) {
      if (!networks.empty()) break;
      count(layer.name, graph_of(layer));
      count_bare(layer);
    }
    for (const auto& name : networks) {
      const TemporaryFolder folder("hyps-network");
      const std::vector<std::string> words = split(name, ':');
      const auto file = bench::file_of(words.at(0), folder.path());
      if (!file) continue;
      cnn::Shape shape;
      cnn::Precision precision = cnn::Precision::fp32;
      for (const std::string& word : std::span(words).subspan(1)) {
        if (word == "fp16") {
          precision = cnn::Precision::fp16;
        } else {
          if (const auto parsed = cnn::parse_shape(word)) shape = *parsed;
          if (shape.size() != 4) bench::fail("'" + word + "' is neither fp16 nor a shape");
        }
      }
      auto graph = onnx::load(*file);
      if (graph.ok() && !shape.empty()) graph = cnn::with_input_size(*graph, shape[2], shape[3]);
      if (!graph.ok()) bench::fail(graph.error().message);
      graph->precision = precision;
      count(name, *graph, !cold);
    }
    return EXIT_SUCCESS;
  });
}
