#include "services/cli/models/quantisation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "common/model/cnn/absorb_norms.hpp"
#include "common/model/cnn/dynamic_layers.hpp"
#include "services/cli/models/comparison.hpp"
#include "services/cli/output/progress.hpp"
#include "services/worker/fast/features.hpp"

namespace hyps::cli {
namespace {

using Layers = std::set<std::string>;

// The error of the last layers, with dynamic layers alone. It may be larger if the results are
// tested.
constexpr double kMaxError = 0.045;
constexpr double kMaxTestedError = 0.15;
constexpr double kMinAgreement = 0.8;  // Of the results, with dynamic layers alone.
// Fixed ranges must keep this agreement on the images that choose the layers, and on the others.
constexpr double kChoosingAgreement = 0.93;
constexpr double kTestingAgreement = 0.9;
// A search ends at its limit, with layers that happen to suit the images.
constexpr double kSearchMargin = 0.012;
// Some detectors' weak boxes come and go with any rounding. It then suffices that fixed ranges
// change the results at most so many times as much as dynamic layers do.
constexpr double kMaxGrowth = 1.5;
constexpr double kMinObjects = 30;
constexpr std::size_t kProbeImages = 3;
constexpr std::size_t kMaxRangeImages = 32;
constexpr const char* kHarmsAll = "every layer changes the results too much in int8";

// One way to quantise layers.
struct Method {
  Layers candidates;
  std::function<Result<cnn::Graph>(const cnn::Graph&, const Layers&)> apply;
  std::function<Result<bool>(const Layers&)> is_accurate;
};

struct Group {
  std::vector<const cnn::Node*> nodes;
  double error = 0;  // When only these are quantised.

  [[nodiscard]] Layers layers() const {
    Layers names;
    for (const cnn::Node* node : nodes) names.insert(node->name);
    return names;
  }
};

// On a Pi, moving an element through memory takes as long as this many operations.
double work_of(const cnn::Graph& graph, const cnn::Node& node) {
  constexpr std::int64_t kOperationsPerElement = 40;
  const std::int64_t elements = cnn::element_count(graph.value(node.inputs[0]).shape) +
                                cnn::element_count(graph.value(node.outputs[0]).shape);
  return static_cast<double>(cnn::cost_of(graph, node).flops + kOperationsPerElement * elements);
}

std::ptrdiff_t count_nodes(const cnn::Graph& graph, const std::set<std::string>& operators) {
  return std::ranges::count_if(graph.nodes,
                               [&](const cnn::Node& node) { return operators.contains(node.op); });
}

std::string describe_layers(const cnn::Graph& graph) {
  const auto int8 = count_nodes(graph, {"DynamicConv", "DynamicMatMul", "IntegerConv"});
  const auto calibrated = count_nodes(graph, {"IntegerConv"});
  const auto others = std::ranges::count_if(graph.nodes, [&](const cnn::Node& node) {
    return (node.op == "Conv" || node.op == "Gemm" || node.op.ends_with("MatMul")) &&
           node.op != "DynamicMatMul" && graph.is_weight(node.inputs[1]);
  });
  return fmt::format("with {} of {} layers in int8{}", int8, int8 + others,
                     calibrated == 0 ? "" : fmt::format(" ({} with fixed ranges)", calibrated));
}

class LayerChoice {
 public:
  LayerChoice(const Model& model, cnn::Graph graph, engine::Engine& engine)
      : comparison_(model, engine), graph_(std::move(graph)) {}

  // Finds the dynamic layers, which need no ranges. Returns the error of the last layers.
  Result<double> choose_dynamic(std::vector<Blob> probes, double max_error) {
    probes_ = std::move(probes);
    HYPS_TRY(features_, up_to_last_layers(graph_));
    HYPS_TRY(expected_, comparison_.outputs(features_, probes_));
    HYPS_TRY(means_, comparison_.input_means(features_, probes_));
    const auto apply = [&](const cnn::Graph& graph, const Layers& layers) {
      return cnn::with_dynamic_layers(graph, layers, means_);
    };
    double error = 0;
    const auto is_accurate = [&](const Layers& layers) -> Result<bool> {
      HYPS_TRY(const cnn::Graph tried, apply(features_, layers));
      HYPS_TRY(const double its_error, comparison_.error(tried, probes_, expected_));
      if (its_error <= max_error) error = its_error;
      return its_error <= max_error;
    };
    // What follows a sorting cannot be tested.
    HYPS_TRY(dynamic_, choose({cnn::dynamic_candidates(features_), apply, is_accurate}));
    return error;
  }

  // Finds the convolutions whose feature maps can stay in int8. The last ones are not among them,
  // because their results are coordinates and scores.
  Status choose_calibrated(Images images, const std::vector<ImageResult>& expected) {
    Layers candidates = onnx::quantisable_layers(features_);
    const std::vector<cnn::Value> last = worker::last_convolutions(features_);
    for (const cnn::Node& node : features_.nodes) {
      if (std::ranges::count(last, node.outputs[0], &cnn::Value::name) > 0)
        candidates.erase(node.name);
    }
    for (const std::string& layer : cnn::dynamic_candidates(features_)) {
      if (!dynamic_.contains(layer)) candidates.erase(layer);  // One scale would be worse still.
    }
    if (candidates.empty()) return {};
    std::vector<Blob> spread(std::min(images.size(), kMaxRangeImages));
    for (std::size_t i = 0; i < spread.size(); ++i)
      spread[i] = images[i * images.size() / spread.size()];
    HYPS_TRY(means_, comparison_.input_means(features_, spread));
    HYPS_TRY(ranges_, comparison_.ranges(graph_, spread));
    const auto apply = [&](const cnn::Graph& graph, const Layers& layers) {
      return onnx::quantise(graph, ranges_, layers, means_);
    };
    HYPS_TRY(const double without, agreement({}, images, expected));
    const auto is_accurate = [&](const Layers& layers) -> Result<bool> {
      HYPS_TRY(const double with, agreement(layers, images, expected));
      const double margin = layers == candidates ? 0 : kSearchMargin;
      return with >= least_agreement(kChoosingAgreement, without) + margin;
    };
    HYPS_TRY(calibrated_, choose({candidates, apply, is_accurate}));
    return {};
  }

  // Returns the agreement on other images. It drops the fixed ranges if they fail there.
  Result<double> test(Images images, const std::vector<ImageResult>& expected) {
    HYPS_TRY(const double with, agreement(calibrated_, images, expected));
    if (calibrated_.empty() || with >= kTestingAgreement) return with;
    HYPS_TRY(const double without, agreement({}, images, expected));
    if (with >= least_agreement(kTestingAgreement, without)) return with;
    calibrated_.clear();
    return without;
  }

  [[nodiscard]] bool is_empty() const { return dynamic_.empty() && calibrated_.empty(); }
  [[nodiscard]] Result<cnn::Graph> graph() const { return with_calibrated(calibrated_); }
  [[nodiscard]] const Comparison& comparison() const { return comparison_; }

 private:
  [[nodiscard]] Result<cnn::Graph> with_calibrated(const Layers& layers) const {
    HYPS_TRY(cnn::Graph graph,
             layers.empty() ? graph_ : onnx::quantise(graph_, ranges_, layers, means_));
    return cnn::with_dynamic_layers(std::move(graph), dynamic_, means_);
  }

  [[nodiscard]] Result<double> agreement(const Layers& calibrated, Images images,
                                         const std::vector<ImageResult>& expected) const {
    HYPS_TRY(const cnn::Graph graph, with_calibrated(calibrated));
    HYPS_TRY(const auto found, comparison_.results(graph, images));
    return agreement_of(expected, found);
  }

  static double least_agreement(double usual, double without_ranges) {
    return std::clamp(1 - kMaxGrowth * (1 - without_ranges), kMinAgreement, usual);
  }

  // All candidates, or else the longest beginning of their ranking that is accurate.
  [[nodiscard]] Result<Layers> choose(const Method& method) const {
    if (method.candidates.empty()) return Layers();
    HYPS_TRY(const bool are_all_accurate, method.is_accurate(method.candidates));
    if (are_all_accurate) return method.candidates;
    HYPS_TRY(const std::vector<Group> ranked, rank(method));
    const Progress progress("choosing the layers");
    Layers best;
    for (std::size_t good = 0, bad = ranked.size(); bad - good > 1;) {
      const std::size_t count = (good + bad) / 2;
      Layers layers = best;
      for (std::size_t i = good; i < count; ++i) layers.merge(ranked[i].layers());
      HYPS_TRY(const bool is_accurate, method.is_accurate(layers));
      (is_accurate ? good : bad) = count;
      if (is_accurate) best = std::move(layers);
    }
    return best;
  }

  // Those that gain the most time for their error come first. Each test runs the whole network, so
  // groups of adjacent layers are halved again and again, beginning with large and harmful ones.
  [[nodiscard]] Result<std::vector<Group>> rank(const Method& method) const {
    constexpr std::int64_t kBudgetFlops = 30'000'000'000;
    const auto most = static_cast<std::size_t>(
        std::clamp<std::int64_t>(kBudgetFlops / (cnn::cost_of(features_).flops + 1), 9, 40));
    std::vector<Group> groups(1);
    for (const cnn::Node& node : features_.nodes) {
      if (method.candidates.contains(node.name)) groups[0].nodes.push_back(&node);
    }
    Progress progress("measuring the layers' errors");
    while (groups.size() < std::min(most, method.candidates.size())) {
      progress.show(groups.size(), most);
      const auto worst = std::ranges::max_element(groups, {}, [](const Group& group) {
        return std::pair(group.nodes.size() > 1,
                         group.error * static_cast<double>(group.nodes.size()));
      });
      const auto nodes = std::move(worst->nodes);
      const auto middle = nodes.begin() + std::ssize(nodes) / 2;
      groups.erase(worst);
      for (Group half : {Group{{nodes.begin(), middle}}, Group{{middle, nodes.end()}}}) {
        HYPS_TRY(const cnn::Graph tried, method.apply(features_, half.layers()));
        HYPS_TRY(half.error, comparison_.error(tried, probes_, expected_));
        groups.push_back(std::move(half));
      }
    }
    std::ranges::stable_sort(groups, {}, [&](const Group& group) {
      double work = 0;
      for (const cnn::Node* node : group.nodes) work += work_of(features_, *node);
      return group.error * group.error / work;
    });
    return groups;
  }

  const Comparison comparison_;
  const cnn::Graph graph_;
  cnn::Graph features_;  // It ends with the last layers.
  std::vector<Blob> probes_;
  Comparison::Outputs expected_;  // Of the features, on the probes.
  cnn::InputMeans means_;
  onnx::ValueRanges ranges_;
  Layers dynamic_;
  Layers calibrated_;
};

Quantised unchanged(const Model& model, const std::string& why) {
  return {model.graph,
          why + (cnn::has_int8_layers(model.graph) ? "; the model keeps its own int8 layers"
                                                   : "; the model stays in float")};
}

Result<Quantised> without_calibration(const Model& model, engine::Engine& engine) {
  if (cnn::dynamic_candidates(model.graph).empty())
    return unchanged(model, "no float layer is large enough to gain from int8 without calibration");
  LayerChoice choice(model, model.graph, engine);
  const auto error = choice.choose_dynamic(generated_scenes(kProbeImages), kMaxError);
  if (!error) return unchanged(model, "int8 cannot be tested: " + error.error().message);
  if (choice.is_empty()) return unchanged(model, kHarmsAll);
  HYPS_TRY(cnn::Graph graph, choice.graph());
  std::string report =
      fmt::format("{}, the last layers agree with fp32 by {:.1f} % on generated images",
                  describe_layers(graph), 100 * (1 - *error));
  return Quantised{std::move(graph), std::move(report)};
}

// Those with the most objects.
std::vector<Blob> probes_among(Images images, std::span<const ImageResult> results) {
  std::multimap<double, Blob, std::greater<>> by_objects;
  for (std::size_t i = 0; i < images.size(); ++i)
    by_objects.emplace(objects_in(results.subspan(i, 1)), images[i]);
  std::vector<Blob> probes;
  for (const auto& [objects, file] : by_objects) {
    if (probes.size() < kProbeImages) probes.push_back(file);
  }
  return probes;
}

}  // namespace

Result<Quantised> quantise(const Model& model, const std::vector<Blob>& images,
                           engine::Engine& engine) {
  if (images.empty() || !up_to_last_layers(model.graph)) return without_calibration(model, engine);
  cnn::Graph graph = model.graph;
  cnn::absorb_constants(graph);
  HYPS_CHECK(cnn::fold_constants(graph));
  LayerChoice choice(model, graph, engine);
  const Images first = Images(images).first(images.size() / 2);
  const Images second = Images(images).subspan(first.size());
  HYPS_TRY(const auto first_results, choice.comparison().results(graph, first));
  HYPS_TRY(const auto second_results, choice.comparison().results(graph, second));
  const double objects = objects_in(second_results);
  if (const double fewest = std::min(objects_in(first_results), objects); fewest < kMinObjects) {
    HYPS_TRY(Quantised quantised, without_calibration(model, engine));
    quantised.report = fmt::format(
        "one half of the images shows only {} objects, and calibration needs {} in each\n{}",
        fewest, kMinObjects, quantised.report);
    return quantised;
  }
  HYPS_CHECK(choice.choose_dynamic(probes_among(first, first_results), kMaxTestedError));
  HYPS_CHECK(choice.choose_calibrated(first, first_results));
  HYPS_TRY(const double agreement, choice.test(second, second_results));
  if (choice.is_empty()) return unchanged(model, kHarmsAll);
  HYPS_TRY(graph, choice.graph());
  const std::string report =
      fmt::format("{}, {} objects in {} test images agree with fp32 by {:.1f} %",
                  describe_layers(graph), objects, second.size(), 100 * agreement);
  if (agreement < kMinAgreement) return unchanged(model, report + ", which is too little");
  return Quantised{std::move(graph), report};
}

}  // namespace hyps::cli
