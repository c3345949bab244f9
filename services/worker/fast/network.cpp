#include "services/worker/fast/network.hpp"

#include <algorithm>
#include <list>

#include "common/model/cnn/input_size.hpp"
#include "common/vision/image/region.hpp"
#include "services/worker/fast/features.hpp"
#include "services/worker/fast/part.hpp"

namespace hyps::worker {
namespace {

constexpr std::int64_t kMaxShapes = 4;

// Compiles the network for each input shape when it is first needed, and keeps the latest ones.
class ShapedExecutable final : public engine::Executable {
 public:
  ShapedExecutable(cnn::Graph graph, engine::Engine& engine, std::size_t limit)
      : graph_(std::move(graph)), engine_(engine), limit_(limit) {
    // A worn card may change a mapped file long after it was verified.
    for (auto& [name, weight] : graph_.weights) {
      weight.data = Blob::copy_of(weight.data.bytes());
      source_bytes_ += weight.data.size();
      sources_.push_back(engine::LoadedWeights::of(weight.data.bytes()));
    }
  }

  // The largest shape bounds the memory of all.
  Status measure_footprint() {
    HYPS_TRY(const Executable* largest, compiled(graph_.inputs[0].shape, graph_.precision));
    const engine::Footprint one = largest->footprint();
    footprint_ = {.weights = source_bytes_ + limit_ * one.weights, .activations = one.activations};
    if (limit_ > 1) compiled_.clear();  // Cameras rarely need this shape.
    return {};
  }

  Result<std::vector<cnn::Tensor>> run(const std::vector<cnn::Tensor>& inputs) override {
    if (inputs.size() != 1 || inputs[0].shape.size() != 4) return invalid("it needs one image");
    HYPS_TRY(Executable * executable, compiled(inputs[0].shape, graph_.precision));
    auto outputs = executable->run(inputs);
    if (outputs || graph_.precision != cnn::Precision::fp16) return outputs;
    // This image overflows fp16.
    HYPS_TRY(executable, compiled(inputs[0].shape, cnn::Precision::fp32));
    return executable->run(inputs);
  }

  [[nodiscard]] engine::Footprint footprint() const override { return footprint_; }
  void list_weights(engine::WeightList& list) const override {
    list.insert(list.end(), sources_.begin(), sources_.end());
    for (const Compiled& one : compiled_) one.executable->list_weights(list);
  }

 private:
  struct Compiled {
    cnn::Shape shape;
    cnn::Precision precision;
    std::unique_ptr<Executable> executable;
  };

  Result<Executable*> compiled(const cnn::Shape& shape, cnn::Precision precision) {
    const auto found = std::ranges::find_if(compiled_, [&](const Compiled& one) {
      return one.shape == shape && one.precision == precision;
    });
    if (found != compiled_.end()) {
      compiled_.splice(compiled_.begin(), compiled_, found);
      return found->executable.get();
    }
    HYPS_TRY(cnn::Graph graph, shape == graph_.inputs[0].shape
                                   ? graph_
                                   : cnn::with_input_size(graph_, shape[2], shape[3]));
    graph.precision = precision;
    if (compiled_.size() >= limit_) compiled_.pop_back();
    HYPS_TRY(auto executable, engine_.compile(graph));
    compiled_.push_front({shape, precision, std::move(executable)});
    return compiled_.front().executable.get();
  }

  cnn::Graph graph_;
  engine::Engine& engine_;
  const std::size_t limit_;
  engine::WeightList sources_;
  std::size_t source_bytes_ = 0;
  engine::Footprint footprint_;
  std::list<Compiled> compiled_;  // The most recently used one is first.
};

// Besides the graph, each shape has its own packed weights.
std::int64_t affordable_shapes(const cnn::Graph& network, std::int64_t spare_bytes) {
  return spare_bytes / std::max<std::int64_t>(cnn::cost_of(network).weight_bytes, 1) - 1;
}

}  // namespace

ImageStages::ImageStages(const cnn::Graph& network, InputShapes shapes, image::Preprocess settings,
                         answer::Reader reader)
    : input_(network.inputs[0]),
      outputs_(network.outputs),
      settings_(std::move(settings)),
      reader_(std::move(reader)),
      shapes_(std::move(shapes)) {}

cnn::Value ImageStages::input_for(int width, int height) {
  const std::lock_guard lock(mutex_);
  return {input_.name, input_.type, shapes_.choose(width, height)};
}

Result<image::Prepared> ImageStages::decode(const Blob& file, std::int64_t image_bytes) {
  HYPS_TRY(const image::Rect whole, image::bounds_of(file, settings_.upright));
  return image::preprocess(file, settings_, input_for(whole.width, whole.height), image_bytes);
}

std::vector<cnn::Value> ImageStages::outputs_like(const std::vector<cnn::Tensor>& tensors) const {
  std::vector<cnn::Value> outputs = outputs_;
  for (std::size_t i = 0; i < outputs.size(); ++i) outputs[i].shape = tensors.at(i).shape;
  return outputs;
}

Result<std::string> ImageStages::report(const std::vector<cnn::Tensor>& tensors,
                                        const image::Placement& placement, int top) const {
  return answer::report(outputs_like(tensors), tensors, reader_, top, placement);
}

Result<Network> open_fast(const cnn::Graph& network, const bundle::Fast& fast,
                          const image::Preprocess& settings, const answer::Reader& reader,
                          engine::Engine& engine, std::int64_t spare_bytes,
                          const engine::Packing& packing) {
  cnn::Graph graph = fast.int8.value_or(network);
  const std::int64_t shapes = std::min(affordable_shapes(graph, spare_bytes), kMaxShapes);
  const bool may_use_fp16 = engine.has_fp16() && !last_convolutions(graph).empty();
  if (shapes < 1 || (fast.stride == 0 && !may_use_fp16))
    return open_fast_part(std::move(graph), {}, engine, packing);
  graph.may_skip_rounding = true;
  graph.precision = fastest_precision(graph, settings, engine);
  std::string arithmetic = arithmetic_name(graph);
  const auto limit = static_cast<std::size_t>(fast.stride > 0 ? shapes : 1);
  auto executable = std::make_unique<ShapedExecutable>(std::move(graph), engine, limit);
  HYPS_CHECK(executable->measure_footprint());
  Network opened{std::move(executable), std::move(arithmetic)};
  if (fast.stride > 0) {
    opened.stages = std::make_shared<ImageStages>(
        network, InputShapes(network.inputs[0].shape, fast.stride, limit), settings, reader);
  }
  return opened;
}

}  // namespace hyps::worker
