#include "common/model/engine/adaptive.hpp"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/model/cnn/adapt.hpp"
#include "common/model/engine/executor/constants.hpp"
#include "common/model/engine/executor/weights.hpp"
#include "common/model/engine/inputs.hpp"

namespace hyps::engine {
namespace {

std::size_t total_bytes(const std::vector<cnn::Value>& values) {
  std::int64_t bytes = 0;
  for (const cnn::Value& value : values) bytes += value.bytes();
  return static_cast<std::size_t>(bytes);
}

// It holds one executable at a time, so that it needs no more memory than the planned shapes do.
class AdaptiveExecutable final : public Executable {
 public:
  AdaptiveExecutable(std::unique_ptr<Engine> engine, cnn::Graph graph,
                     std::shared_ptr<KnownConstants> known, std::unique_ptr<Executable> planned)
      : engine_(std::move(engine)),
        graph_(std::move(graph)),
        known_(std::move(known)),
        footprint_(planned->footprint()),
        current_(std::move(planned)),
        computed_(graph_.outputs) {
    // The used parts are copied from the inputs first, and into the outputs last.
    footprint_.activations += std::max(total_bytes(graph_.inputs), total_bytes(graph_.outputs));
    footprint_.rereads_graph = true;
    for (const cnn::Value& input : graph_.inputs) used_.push_back({input.shape});
  }

  Result<std::vector<cnn::Tensor>> run(const std::vector<cnn::Tensor>& inputs) override {
    HYPS_CHECK(check_inputs(graph_.inputs, inputs));
    HYPS_CHECK(adapt_to(inputs));
    std::vector<cnn::Tensor> results;
    if (current_) {
      HYPS_TRY(results, current_->run(inputs));
    }
    std::vector<cnn::Tensor> outputs;
    for (const cnn::Value& output : graph_.outputs) {
      const auto index = static_cast<std::size_t>(
          std::ranges::find(computed_, output.name, &cnn::Value::name) - computed_.begin());
      outputs.push_back(index < results.size() ? results[index] : cnn::empty_canvas(output.shape));
    }
    return outputs;
  }

  [[nodiscard]] Footprint footprint() const override { return footprint_; }
  void keep_weights(std::size_t bytes) override {
    kept_bytes_ = bytes;
    if (current_) current_->keep_weights(bytes);
  }
  void prefetch() override {
    if (current_) current_->prefetch();
  }
  void list_weights(WeightList& list) const override {
    if (current_) current_->list_weights(list);
  }

 private:
  Status adapt_to(const std::vector<cnn::Tensor>& inputs) {
    std::vector<cnn::UsedPart> used(inputs.size());
    std::ranges::transform(inputs, used.begin(), cnn::used_part);
    if (used == used_) return {};
    HYPS_TRY(const cnn::Graph graph, cnn::adapted(graph_, used));
    used_.clear();
    current_.reset();
    if (!graph.outputs.empty()) {
      HYPS_TRY(current_,
               engine_->compile(graph, {.file = {}, .key = {}, .ready = {}, .known = known_}));
      current_->keep_weights(kept_bytes_);
    }
    computed_ = graph.outputs;
    used_ = std::move(used);
    return {};
  }

  const std::unique_ptr<Engine> engine_;
  const cnn::Graph graph_;
  const std::shared_ptr<KnownConstants> known_;
  Footprint footprint_;
  std::size_t kept_bytes_ = SIZE_MAX;
  std::unique_ptr<Executable> current_;  // It is null if the image leaves all outputs empty.
  std::vector<cnn::Value> computed_;     // Its outputs.
  std::vector<cnn::UsedPart> used_;      // What it takes of each input.
};

}  // namespace

Result<std::unique_ptr<Executable>> compile_adaptive(std::unique_ptr<Engine> engine,
                                                     cnn::Graph graph, Packing packing) {
  graph.adapts = false;
  packing.known = std::make_shared<KnownConstants>();
  HYPS_TRY(std::unique_ptr<Executable> planned, engine->compile(graph, packing));
  for (const auto& [name, weight] : graph.weights) {
    packing.known->sources[name] = digest_of(weight.data.bytes());
    give_back(weight.data.bytes());
  }
  return std::unique_ptr<Executable>(std::make_unique<AdaptiveExecutable>(
      std::move(engine), std::move(graph), std::move(packing.known), std::move(planned)));
}

}  // namespace hyps::engine
