#include "common/model/engine/measured.hpp"

#include <map>
#include <set>

namespace hyps::engine {
namespace {

using Tensors = std::vector<cnn::Tensor>;

bool is_measured(const cnn::Graph& graph, const cnn::Node& node) {
  const auto value = graph.values.find(node.outputs[0]);
  return value != graph.values.end() && value->second.measured;
}

std::vector<std::string> names_of(const std::vector<cnn::Value>& values) {
  std::vector<std::string> names;
  for (const auto& value : values) names.push_back(value.name);
  return names;
}

class TwoPartExecutable : public Executable {
 public:
  TwoPartExecutable(const cnn::Graph& graph, const cnn::Graph& first, const cnn::Graph& second,
                    std::unique_ptr<Executable> run_first, std::unique_ptr<Executable> run_second)
      : outputs_(names_of(graph.outputs)),
        between_(names_of(first.outputs)),
        second_inputs_(names_of(second.inputs)),
        second_outputs_(names_of(second.outputs)),
        first_(std::move(run_first)),
        second_(std::move(run_second)) {}

  Result<Tensors> run(const Tensors& inputs) override {
    HYPS_TRY(const Tensors between, first_->run(inputs));
    return finish(between);
  }
  Result<std::vector<Tensors>> run_many(const std::vector<Tensors>& batch) override {
    HYPS_TRY(const auto between, first_->run_many(batch));
    std::vector<Tensors> outputs;
    for (const Tensors& one : between) {
      HYPS_TRY(outputs.emplace_back(), finish(one));
    }
    return outputs;
  }
  [[nodiscard]] bool gains_from_batches() const override { return first_->gains_from_batches(); }
  [[nodiscard]] Footprint footprint() const override {
    Footprint bytes = first_->footprint();
    const Footprint more = second_->footprint();
    bytes.weights += more.weights;
    bytes.activations += more.activations;
    return bytes;
  }
  void keep_weights(std::size_t bytes) override { first_->keep_weights(bytes); }
  void prefetch() override { first_->prefetch(); }
  void list_weights(WeightList& list) const override { first_->list_weights(list); }

 private:
  Result<Tensors> finish(const Tensors& between) {
    std::map<std::string, cnn::Tensor> known;
    for (std::size_t i = 0; i < between.size(); ++i) known[between_[i]] = between[i];
    Tensors inputs;
    for (const auto& name : second_inputs_) inputs.push_back(known.at(name));
    HYPS_TRY(const Tensors results, second_->run(inputs));
    for (std::size_t i = 0; i < results.size(); ++i) known[second_outputs_[i]] = results[i];
    Tensors outputs;
    for (const auto& name : outputs_) outputs.push_back(known.at(name));
    return outputs;
  }

  const std::vector<std::string> outputs_;
  const std::vector<std::string> between_;  // outputs of the first part
  const std::vector<std::string> second_inputs_;
  const std::vector<std::string> second_outputs_;
  std::unique_ptr<Executable> first_;
  std::unique_ptr<Executable> second_;
};

}  // namespace

bool ends_in_measured(const cnn::Graph& graph) {
  return !graph.nodes.empty() && is_measured(graph, graph.nodes.back());
}

Result<std::unique_ptr<Executable>> compile_measured(Engine& engine, const cnn::Graph& graph,
                                                     const Packing& packing) {
  cnn::Graph first = graph;
  std::erase_if(first.nodes, [&](const auto& node) { return is_measured(graph, node); });
  std::erase_if(first.outputs, [&](const auto& value) { return graph.value(value.name).measured; });
  cnn::Graph second{graph.name, graph.opset, {}, {}, {}, {}, {}};
  for (const auto& output : graph.outputs) {
    if (graph.value(output.name).measured) second.outputs.push_back(output);
  }
  std::set<std::string> passed;
  for (const auto& output : first.outputs) passed.insert(output.name);
  std::set<std::string> taken;
  for (std::size_t i = first.nodes.size(); i < graph.nodes.size(); ++i) {
    second.nodes.push_back(graph.nodes[i]);
    for (const auto& name : graph.nodes[i].inputs) {
      if (name.empty() || !taken.insert(name).second) continue;
      if (const auto weight = graph.weights.find(name); weight != graph.weights.end()) {
        second.weights.insert(*weight);
      } else if (const auto& value = graph.value(name); !value.measured) {
        if (value.bytes() == 0) {
          second.weights[name] = {value.type, value.shape, {}};
          continue;
        }
        second.inputs.push_back(value);
        if (passed.insert(name).second) first.outputs.push_back(value);
      }
    }
  }
  HYPS_CHECK(cnn::infer_shapes(second));
  HYPS_TRY(auto run_first, engine.compile(first, packing));
  HYPS_TRY(auto run_second, make_reference_engine()->compile(second));
  return std::unique_ptr<Executable>(std::make_unique<TwoPartExecutable>(
      graph, first, second, std::move(run_first), std::move(run_second)));
}

}  // namespace hyps::engine
