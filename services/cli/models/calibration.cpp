#include "services/cli/models/calibration.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <span>

#include "common/model/cnn/absorb_norms.hpp"
#include "common/model/onnx/quantise.hpp"
#include "common/vision/answer/agreement.hpp"
#include "services/cli/output/progress.hpp"
#include "services/worker/fast/features.hpp"

namespace hyps::cli {
namespace {

using Images = std::span<const Blob>;
using Layers = std::set<std::string>;
using Tensors = std::vector<cnn::Tensor>;

constexpr double kObjectScore = 0.4;       // Weaker boxes cause no events.
constexpr double kWantedAgreement = 0.93;  // On the images that choose the layers.
constexpr double kMinAgreement = 0.9;      // On the others.
constexpr double kMinObjects = 30;
constexpr std::size_t kProbeImages = 4;
constexpr std::int64_t kMaxMapBytes = 48 << 20;

struct Agreement {
  double objects = 0;
  double share = 1;
};

class Calibrator {
 public:
  Calibrator(const Model& model, cnn::Graph graph, engine::Engine& engine)
      : settings_(model.preprocess),
        reader_(model.reader),
        graph_(std::move(graph)),
        engine_(engine) {
    // A box that slips below the user's threshold has not vanished.
    if (reader_.detector) reader_.detector->score = static_cast<float>(kObjectScore / 2);
  }

  [[nodiscard]] const cnn::Graph& graph() const { return graph_; }

  Result<std::vector<ImageResult>> results(const cnn::Graph& graph, Images images) const {
    std::vector<ImageResult> all;
    HYPS_CHECK(each_run(graph, images, [&](const Tensors& outputs, const auto& at) -> Status {
      HYPS_TRY(all.emplace_back(), answer::postprocess(graph.outputs, outputs, reader_, 5, at));
      return {};
    }));
    return all;
  }

  // Each object counts by how little its score and its box have moved.
  Result<Agreement> agreement(const Layers& layers, Images images,
                              const std::vector<ImageResult>& expected) const {
    HYPS_TRY(const cnn::Graph int8, quantised(layers));
    HYPS_TRY(const auto found, results(int8, images));
    double weights = 0;
    double errors = 0;
    for (std::size_t i = 0; i < found.size(); ++i) {
      const double error = answer::compare_builds(expected[i], found[i], kObjectScore).error;
      const double weight = std::max(objects_in(expected[i]), error > 0 ? 1.0 : 0.0);
      weights += weight;
      errors += weight * std::min(error, 1.0);
    }
    return Agreement{weights, 1 - errors / std::max(weights, 1.0)};
  }

  static double objects_in(const ImageResult& result) {
    if (!result.is(ImageResult::Kind::boxes)) return answer::is_conclusive(result) ? 1 : 0;
    return static_cast<double>(std::ranges::count_if(
        result.detections, [](const Detection& box) { return box.score >= kObjectScore; }));
  }

  // It takes a few maps at a time, so that a Pi can do it.
  Status measure_ranges(Images images) {
    const std::vector<cnn::Value> values = onnx::values_to_calibrate(graph_);
    Progress progress("measuring ranges");
    for (std::size_t next = 0; next < values.size();) {
      progress.show(next, values.size());
      std::vector<cnn::Value> some;
      for (std::int64_t bytes = 0; next < values.size() && bytes < kMaxMapBytes; ++next) {
        bytes += some.emplace_back(values[next]).bytes();
      }
      HYPS_CHECK(measure_ranges(some, images));
    }
    return {};
  }

  // The layers that gain the most time for their error come first. The last convolutions are not
  // among them, because their results are coordinates and scores.
  Result<std::vector<std::string>> rank_layers(Images images) const {
    HYPS_TRY(const cnn::Graph features,
             worker::with_outputs(graph_, worker::last_convolutions(graph_)));
    HYPS_TRY(const auto expected, outputs(features, images));
    const Layers layers = onnx::quantisable_layers(features);
    std::multimap<double, std::string> by_harm;
    Progress progress("measuring each layer's error");
    for (const cnn::Node& node : features.nodes) {
      const auto& last = features.outputs;
      if (!layers.contains(node.name) ||
          (last.size() > 1 && std::ranges::count(last, node.outputs[0], &cnn::Value::name) > 0)) {
        continue;
      }
      progress.show(by_harm.size(), layers.size());
      HYPS_TRY(const cnn::Graph one, onnx::quantise(features, ranges_, {node.name}));
      HYPS_TRY(const auto found, outputs(one, images));
      double squares = 0;
      for (std::size_t i = 0; i < found.size(); ++i) {
        squares += std::pow(worker::feature_error(found[i], expected[i]), 2);
      }
      by_harm.emplace(squares / work_of(node), node.name);
    }
    std::vector<std::string> ranked;
    for (const auto& [harm, name] : by_harm) ranked.push_back(name);
    return ranked;
  }

  Result<cnn::Graph> quantised(const Layers& layers) const {
    return onnx::quantise(graph_, ranges_, layers);
  }

 private:
  template <typename Visit>
  Status each_run(const cnn::Graph& graph, Images images, const Visit& visit) const {
    HYPS_TRY(const auto executable, engine_.compile(graph));
    for (const Blob& file : images) {
      HYPS_TRY(const image::Prepared input, image::preprocess(file, settings_, graph.inputs[0]));
      HYPS_TRY(const Tensors outputs, executable->run({input.tensor}));
      HYPS_CHECK(visit(outputs, input.placement));
    }
    return {};
  }

  Result<std::vector<Tensors>> outputs(const cnn::Graph& graph, Images images) const {
    std::vector<Tensors> all;
    HYPS_CHECK(each_run(graph, images, [&](const Tensors& outputs, const auto& /*at*/) {
      all.push_back(outputs);
      return Status();
    }));
    return all;
  }

  // The images with the most extreme values would waste levels for all others.
  Status measure_ranges(const std::vector<cnn::Value>& values, Images images) {
    HYPS_TRY(const cnn::Graph part, worker::with_outputs(graph_, values));
    std::vector<std::vector<float>> lows(values.size());
    std::vector<std::vector<float>> highs(values.size());
    HYPS_CHECK(each_run(part, images, [&](const Tensors& maps, const auto& /*at*/) -> Status {
      for (std::size_t i = 0; i < maps.size(); ++i) {
        onnx::ValueRange range;
        for (const float value : maps[i].f32()) {
          range = {std::min(range.low, value), std::max(range.high, value)};
        }
        if (!std::isfinite(range.high - range.low)) return invalid(values[i].name + " overflows");
        lows[i].push_back(range.low);
        highs[i].push_back(range.high);
      }
      return {};
    }));
    const std::size_t ignored = images.size() / 4;
    for (std::size_t i = 0; i < values.size(); ++i) {
      std::ranges::sort(lows[i]);
      std::ranges::sort(highs[i], std::greater());
      ranges_[values[i].name] = {lows[i][ignored], highs[i][ignored]};
    }
    return {};
  }

  // On a Pi, moving an element through memory takes as long as this many operations.
  [[nodiscard]] double work_of(const cnn::Node& node) const {
    constexpr std::int64_t kOperationsPerElement = 40;
    const std::int64_t elements = cnn::element_count(graph_.value(node.inputs[0]).shape) +
                                  cnn::element_count(graph_.value(node.outputs[0]).shape);
    return static_cast<double>(cnn::cost_of(graph_, node).flops + kOperationsPerElement * elements);
  }

  const image::Preprocess settings_;
  answer::Reader reader_;
  const cnn::Graph graph_;
  engine::Engine& engine_;
  onnx::ValueRanges ranges_;
};

// The longest beginning of the ranking that keeps the results.
Result<Layers> choose_layers(const Calibrator& calibrator, Images images,
                             const std::vector<ImageResult>& expected) {
  std::multimap<double, Blob, std::greater<>> by_objects;
  for (std::size_t i = 0; i < images.size(); ++i) {
    by_objects.emplace(Calibrator::objects_in(expected[i]), images[i]);
  }
  std::vector<Blob> probes;
  for (const auto& [objects, file] : by_objects) {
    if (probes.size() < kProbeImages) probes.push_back(file);
  }
  HYPS_TRY(const auto ranked, calibrator.rank_layers(probes));
  const Progress progress("choosing the layers");
  std::ptrdiff_t good = 0;
  for (std::ptrdiff_t bad = std::ssize(ranked) + 1; bad - good > 1;) {
    const std::ptrdiff_t count = (good + bad) / 2;
    HYPS_TRY(const Agreement tried,
             calibrator.agreement({ranked.begin(), ranked.begin() + count}, images, expected));
    (tried.share >= kWantedAgreement ? good : bad) = count;
  }
  return Layers(ranked.begin(), ranked.begin() + good);
}

Calibrated stays_float(const std::string& why) { return {{}, why + "; the model stays in float"}; }

}  // namespace

Result<Calibrated> calibrate(const Model& model, const std::vector<Blob>& images,
                             engine::Engine& engine) {
  cnn::Graph graph = model.graph;
  cnn::absorb_norms(graph);
  HYPS_CHECK(cnn::fold_constants(graph));
  const std::size_t convolutions = onnx::quantisable_layers(graph).size();
  if (convolutions == 0) return stays_float("there is no float convolution to quantise");
  Calibrator calibrator(model, std::move(graph), engine);
  const Images first = Images(images).first(images.size() / 2);
  const Images second = Images(images).subspan(first.size());
  HYPS_TRY(const auto first_results, calibrator.results(calibrator.graph(), first));
  HYPS_TRY(const auto second_results, calibrator.results(calibrator.graph(), second));
  for (const auto* results : {&first_results, &second_results}) {
    double objects = 0;
    for (const ImageResult& result : *results) objects += Calibrator::objects_in(result);
    if (objects >= kMinObjects) continue;
    return stays_float(fmt::format(
        "one half of the images shows only {} objects, and calibration needs {} in each", objects,
        kMinObjects));
  }
  HYPS_CHECK(calibrator.measure_ranges(first));
  HYPS_TRY(const Layers layers, choose_layers(calibrator, first, first_results));
  if (layers.empty()) return stays_float("every convolution changes the results too much in int8");
  HYPS_TRY(const Agreement tested, calibrator.agreement(layers, second, second_results));
  const std::string report = fmt::format(
      "with {} of {} convolutions in int8, {:.0f} objects in {} test images agree with fp32 by "
      "{:.1f} %",
      layers.size(), convolutions, tested.objects, second.size(), 100 * tested.share);
  if (tested.share < kMinAgreement) return stays_float(report + ", which is too little");
  HYPS_TRY(cnn::Graph int8, calibrator.quantised(layers));
  return Calibrated{std::move(int8), report};
}

}  // namespace hyps::cli
