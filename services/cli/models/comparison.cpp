#include "services/cli/models/comparison.hpp"

#include <fmt/format.h>
#include <malloc.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <numeric>
#include <set>

#include "common/base/random.hpp"
#include "common/cluster/runtime/memory_limit.hpp"
#include "common/vision/answer/agreement.hpp"
#include "services/cli/models/local_run.hpp"
#include "services/cli/models/smoke_test.hpp"
#include "services/cli/output/progress.hpp"
#include "services/worker/fast/features.hpp"

namespace hyps::cli {
namespace {

constexpr double kObjectScore = 0.4;  // Weaker boxes cause no events.

// The command may share a Pi with the hub and a worker.
std::int64_t affordable_bytes() { return runtime::memory_limit_bytes() / 8; }

bool is_layer(const cnn::Graph& graph, const cnn::Node& node) {
  static const std::set<std::string> kLayers{"Conv", "ConvTranspose", "Gemm", "Int8MatMul",
                                             "MatMul"};
  return kLayers.contains(node.op) && graph.is_weight(node.inputs[1]);
}

// An offset that all logits share would hide their error. A single value has only its own size.
double error_over_variance(std::span<const float> found, std::span<const float> expected) {
  const auto count = static_cast<double>(expected.size());
  const double mean =
      count > 1 ? std::accumulate(expected.begin(), expected.end(), 0.0) / count : 0;
  double errors = 0;
  double deviations = 1e-30;
  for (std::size_t i = 0; i < expected.size(); ++i) {
    errors += std::pow(double{found[i]} - expected[i], 2);
    deviations += std::pow(expected[i] - mean, 2);
  }
  return errors / deviations;
}

// For a classifier, it is the change in the probability of the best class.
double error_of(const ImageResult& expected, const ImageResult& found) {
  if (!expected.is(ImageResult::Kind::classes) || expected.detections.empty())
    return answer::compare_builds(expected, found, kObjectScore).error;
  const Detection& best = expected.detections.front();
  const auto same = std::ranges::find(found.detections, best.id, &Detection::id);
  const double change =
      best.confidence() - (same == found.detections.end() ? 0 : same->confidence());
  return std::abs(change) / std::max(std::abs(best.confidence()), 1.0);
}

}  // namespace

std::vector<Blob> generated_scenes(int count) {
  constexpr int kWidth = 640;
  constexpr int kHeight = 480;
  constexpr int kDiscs = 1500;
  const std::string header = fmt::format("P6\n{} {}\n255\n", kWidth, kHeight);
  Random random(1);
  std::vector<Blob> scenes;
  while (std::ssize(scenes) < count) {
    std::string ppm = header + std::string(std::size_t{3} * kWidth * kHeight, '\x60');
    for (int disc = 1; disc <= kDiscs; ++disc) {
      const int radius = kHeight / 2 / static_cast<int>(std::sqrt(disc) + 1) + 1;
      const auto centre_x = static_cast<int>(random.below(kWidth));
      const auto centre_y = static_cast<int>(random.below(kHeight));
      const std::uint64_t grey = random.below(192);
      std::array<char, 3> colour{};
      for (char& level : colour) level = static_cast<char>(grey + random.below(64));
      for (int y = std::max(centre_y - radius, 0); y < std::min(centre_y + radius, kHeight); ++y) {
        const auto half =
            static_cast<int>(std::sqrt(radius * radius - (y - centre_y) * (y - centre_y)));
        for (int x = std::max(centre_x - half, 0); x < std::min(centre_x + half, kWidth); ++x)
          std::ranges::copy(
              colour, ppm.begin() + std::ssize(header) + std::ptrdiff_t{3} * (y * kWidth + x));
      }
    }
    scenes.push_back(Blob::of(std::move(ppm)));
  }
  return scenes;
}

Result<cnn::Graph> up_to_last_layers(const cnn::Graph& graph) {
  std::set<std::string> sorted;
  const auto is_sorted = [&](const std::string& name) { return sorted.contains(name); };
  for (const cnn::Node& node : graph.nodes) {
    const bool sorts =
        node.op == "TopK" || node.op == "ArgMax" || graph.value(node.outputs[0]).measured;
    if (sorts || std::ranges::any_of(node.inputs, is_sorted))
      sorted.insert(node.outputs.begin(), node.outputs.end());
  }
  std::vector<cnn::Value> last;
  std::set<std::string> followed;
  for (auto node = graph.nodes.rbegin(); node != graph.nodes.rend(); ++node) {
    const bool is_followed = std::ranges::any_of(
        node->outputs, [&](const auto& name) { return followed.contains(name); });
    const bool counts = is_layer(graph, *node) && !is_sorted(node->outputs[0]);
    if (counts && !is_followed) last.push_back(graph.value(node->outputs[0]));
    if (counts || is_followed) followed.insert(node->inputs.begin(), node->inputs.end());
  }
  if (last.empty()) return invalid("it has no float layer before its first sorting");
  return worker::with_outputs(graph, std::move(last));
}

double objects_in(std::span<const ImageResult> results) {
  std::ptrdiff_t count = 0;
  for (const ImageResult& result : results) {
    count +=
        result.is(ImageResult::Kind::boxes)
            ? std::ranges::count_if(result.detections,
                                    [](const Detection& box) { return box.score >= kObjectScore; })
            : static_cast<std::ptrdiff_t>(answer::is_conclusive(result));
  }
  return static_cast<double>(count);
}

double agreement_of(std::span<const ImageResult> expected, std::span<const ImageResult> found) {
  double weights = 0;
  double errors = 0;
  for (std::size_t i = 0; i < found.size(); ++i) {
    const double error = error_of(expected[i], found[i]);
    const double weight = std::max(objects_in(expected.subspan(i, 1)), error > 0 ? 1.0 : 0.0);
    weights += weight;
    errors += weight * std::min(1.0, error);
  }
  return 1 - errors / std::max(weights, 1.0);
}

Comparison::Comparison(const Model& model, engine::Engine& engine)
    : settings_(model.preprocess), reader_(model.reader), engine_(engine) {
  settings_.is_known = true;
  // A box that slips below the user's threshold has not vanished.
  if (reader_.detector) reader_.detector->score = static_cast<float>(kObjectScore / 2);
}

Result<Comparison::Outputs> Comparison::outputs(const cnn::Graph& graph, Images images) const {
  Outputs all;
  HYPS_CHECK(each_run(graph, images, [&](const auto& outputs, const auto& /*input*/) {
    all.push_back(outputs);
    return Status();
  }));
  return all;
}

Result<double> Comparison::error(const cnn::Graph& graph, Images images,
                                 const Outputs& expected) const {
  HYPS_TRY(const Outputs found, outputs(graph, images));
  double squares = 0;
  double count = 0;
  for (std::size_t image = 0; image < found.size(); ++image) {
    for (std::size_t i = 0; i < found[image].size(); ++i) {
      const auto elements = static_cast<double>(found[image][i].f32().size());
      squares += elements * error_over_variance(found[image][i].f32(), expected[image][i].f32());
      count += elements;
    }
  }
  return std::isfinite(squares) ? std::sqrt(squares / count) : INFINITY;
}

Result<std::vector<ImageResult>> Comparison::results(const cnn::Graph& graph, Images images) const {
  std::vector<ImageResult> all;
  HYPS_CHECK(each_run(graph, images, [&](const auto& outputs, const auto& input) -> Status {
    HYPS_TRY(all.emplace_back(),
             answer::postprocess(graph.outputs, outputs, reader_, 5, input.placement));
    return {};
  }));
  return all;
}

// It takes a few feature maps at a time.
Result<onnx::ValueRanges> Comparison::ranges(const cnn::Graph& graph, Images images) const {
  std::vector<cnn::Value> values = onnx::values_to_calibrate(graph);
  const std::string& image = graph.inputs[0].name;
  std::erase_if(values, [&](const cnn::Value& value) { return value.name == image; });
  onnx::ValueRanges found;
  Progress progress("measuring ranges");
  for (std::size_t next = 0; next < values.size();) {
    progress.show(next, values.size());
    std::vector<cnn::Value> some;
    for (std::int64_t bytes = 0; next < values.size() && bytes < affordable_bytes() / 2; ++next)
      bytes += some.emplace_back(values[next]).bytes();
    HYPS_TRY(const cnn::Graph part, worker::with_outputs(graph, some));
    std::map<std::string, cnn::Histogram> histograms;
    HYPS_CHECK(each_run(part, images, [&](const auto& maps, const auto& input) {
      for (std::size_t i = 0; i < maps.size(); ++i) histograms[some[i].name].add(maps[i].f32());
      if (found.empty()) histograms[image].add(input.tensor.f32());
      return Status();
    }));
    for (const auto& [name, histogram] : histograms) {
      if (!histogram.is_finite()) return invalid(name + " overflows");
      found[name] = histogram.best_range(onnx::useful_range(graph, name));
    }
  }
  return found;
}

Result<cnn::InputMeans> Comparison::input_means(const cnn::Graph& graph, Images images) const {
  const std::set<std::string> layers = onnx::quantisable_layers(graph);
  cnn::InputMeans means;
  if (layers.empty()) return means;
  const std::string prefix = "#mean ";
  cnn::Graph pooling = graph;
  pooling.outputs.clear();
  pooling.weights["#flat"] = cnn::Tensor::integers({2}, {1, -1});
  for (const cnn::Node& node : graph.nodes) {
    if (!layers.contains(node.name) || graph.value(node.inputs[0]).shape[0] != 1) continue;
    const std::string pooled = "#pooled " + node.name;
    const std::string name = prefix + node.name;
    const auto at = std::ranges::find(pooling.nodes, node.name, &cnn::Node::name);
    pooling.nodes.insert(at, {{"GlobalAveragePool", pooled, {node.inputs[0]}, {pooled}, {}},
                              {"Reshape", name, {pooled, "#flat"}, {name}, {}}});
    pooling.outputs.push_back({name, cnn::DType::f32, {}});
  }
  HYPS_CHECK(cnn::infer_shapes(pooling));
  HYPS_CHECK(cnn::fold_constants(pooling));
  HYPS_CHECK(each_run(pooling, images, [&](const auto& outputs, const auto& /*input*/) {
    for (std::size_t i = 0; i < outputs.size(); ++i) {
      std::vector<float>& sums = means[pooling.outputs[i].name.substr(prefix.size())];
      sums.resize(outputs[i].f32().size());
      for (std::size_t c = 0; c < sums.size(); ++c)
        sums[c] += outputs[i].f32()[c] / static_cast<float>(images.size());
    }
    return Status();
  }));
  return means;
}

// A large network is loaded one partition at a time.
Status Comparison::each_run(const cnn::Graph& graph, Images images, const Visit& visit) const {
  ::malloc_trim(0);
  std::unique_ptr<engine::Executable> whole;
  partition::Plan plan;
  if (cnn::cost_of(graph).weight_bytes <= affordable_bytes()) {
    HYPS_TRY(whole, engine_.compile(graph));
  } else {
    HYPS_TRY(plan, frugal_plan(graph));
  }
  for (const Blob& file : images) {
    HYPS_TRY(const image::Prepared input, image::preprocess(file, settings_, graph.inputs[0]));
    HYPS_TRY(const auto outputs, whole ? whole->run({input.tensor})
                                       : run_partitioned(graph, plan, {input.tensor}, engine_));
    HYPS_CHECK(visit(outputs, input));
  }
  return {};
}

}  // namespace hyps::cli
