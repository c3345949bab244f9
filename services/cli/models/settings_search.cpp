#include "services/cli/models/settings_search.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <set>

#include "common/base/text.hpp"
#include "common/model/cnn/measured.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/answer/proposals.hpp"
#include "common/vision/answer/rating.hpp"
#include "common/vision/image/shrink.hpp"

namespace hyps::cli {
namespace {

using Detections = std::vector<Detection>;

// A copy of the photo in which the point (x, y) lies at (left * width + x * across, y * down).
struct PhotoView {
  double left = 0;
  double across = 1;
  double down = 1;
};
// The photo itself, a mirrored copy, a smaller one in the upper right, and one that misses it.
constexpr std::array<PhotoView, 4> kViews{{{}, {1, -1, 1}, {0.25, 0.75, 0.75}, {1, 1, 1}}};

image::Image render_view(const image::Image& photo, const PhotoView& view) {
  constexpr std::uint8_t kGrey = 114;
  image::Image copy{photo.width, photo.height, std::vector(photo.rgb.size(), kGrey)};
  for (std::int64_t y = 0; y < photo.height; ++y) {
    const auto row = static_cast<std::int64_t>((static_cast<double>(y) + 0.5) / view.down);
    for (std::int64_t x = 0; x < photo.width && row < photo.height; ++x) {
      const double column = (static_cast<double>(x) + 0.5 - view.left * photo.width) / view.across;
      if (column < 0 || column >= photo.width) continue;
      std::copy_n(photo.rgb.begin() + 3 * (row * photo.width + static_cast<std::int64_t>(column)),
                  3, copy.rgb.begin() + 3 * (y * photo.width + x));
    }
  }
  return copy;
}

// It scales the known boxes along with a large photo.
Result<std::vector<image::Image>> render_views(Blob file, std::vector<Box>& known) {
  constexpr int kMaxSide = 1600;  // Each view is resized dozens of times.
  HYPS_TRY(image::Image photo, image::decode_upright(file));
  for (const Box& box : known) {
    if (box.x1 >= photo.width || box.y1 >= photo.height) {
      return invalid(fmt::format("a --box lies outside the photo, which has {}x{} pixels",
                                 photo.width, photo.height));
    }
  }
  if (const double width = photo.width; std::max(photo.width, photo.height) > kMaxSide) {
    HYPS_TRY(const std::string smaller, image::shrink(file, kMaxSide, image::kNoLimit));
    file = Blob::copy_of(smaller);
    HYPS_TRY(photo, image::decode(file));
    for (Box& box : known) {
      for (double* value : {&box.x1, &box.y1, &box.x2, &box.y2}) *value *= photo.width / width;
    }
  }
  std::vector<image::Image> views;
  views.reserve(kViews.size());
  for (const PhotoView& view : kViews) views.push_back(render_view(photo, view));
  return views;
}

std::vector<std::string> propose_preprocessings(const cnn::Value& input) {
  const bool is_gray = image::usual_preprocess({input}).gray;
  std::vector<std::string> texts;
  for (const std::string channels : {"rgb", "bgr", "gray"}) {
    if (is_gray != (channels == "gray")) continue;
    std::vector<std::string> ranges{"scale: 1\nmean: 0\ndeviation: 1"};
    if (input.type == cnn::DType::f32) {
      ranges.emplace_back("scale: 1/255\nmean: 0\ndeviation: 1");
      ranges.emplace_back("scale: 1\nmean: 127\ndeviation: 128");
    }
    if (input.type == cnn::DType::f32 && !is_gray) {
      ranges.emplace_back(
          channels == "rgb"
              ? "scale: 1/255\nmean: [0.485, 0.456, 0.406]\ndeviation: [0.229, 0.224, 0.225]"
              : "scale: 1/255\nmean: [0.406, 0.456, 0.485]\ndeviation: [0.225, 0.224, 0.229]");
    }
    if (input.type == cnn::DType::f32 && channels == "bgr")
      ranges.emplace_back("scale: 1\nmean: [104, 117, 123]\ndeviation: 1");
    for (const char* resize : {"letterbox\nplace: middle", "letterbox\nplace: corner", "stretch"}) {
      for (const std::string& range : ranges) {
        texts.push_back(fmt::format("resize: {}\nchannels: {}\n{}\n", resize, channels, range));
      }
    }
  }
  return texts;
}

// Networks tolerate some wrong preprocessing, so one photo says little about it. Each difference
// from the family's own must therefore earn its place with a clearly better rating.
double preprocessing_prior(const image::Preprocess& tried, const image::Preprocess& usual) {
  constexpr double kPerDifference = 0.75;
  const std::array differences{
      tried.resize != usual.resize || tried.in_corner != usual.in_corner, tried.bgr != usual.bgr,
      tried.scale != usual.scale || std::ranges::max(tried.mean) != std::ranges::max(usual.mean)};
  return std::pow(kPerDifference, std::ranges::count(differences, true));
}

// Runs the views with one preprocessing, each when it is first needed.
class ViewRunner {
 public:
  struct Run {
    std::vector<cnn::Value> values;
    std::vector<cnn::Tensor> tensors;
  };

  ViewRunner(const cnn::Graph& graph, engine::Executable& network,
             const std::vector<image::Image>& views, image::Preprocess settings)
      : graph_(graph), network_(network), views_(views), settings_(std::move(settings)) {}

  Result<Run> run(std::size_t view) {
    Run& run = runs_.at(view);
    if (!run.values.empty()) return run;
    HYPS_TRY(const cnn::Tensor input, image::preprocess(views_[view], settings_, graph_.inputs[0]));
    HYPS_TRY(const auto outputs, network_.run({input}));
    for (std::size_t i = 0; i < outputs.size(); ++i) {
      run.tensors.push_back(cnn::without_filling(outputs[i]));
      run.values.push_back({graph_.outputs[i].name, outputs[i].type, run.tensors[i].shape});
    }
    return run;
  }

  // Fails if the values contradict the detector.
  Result<double> rate(answer::Detector detector, const std::vector<Box>& known) {
    answer::Sightings seen;
    seen.photo = {0, 0, 1.0 * views_[0].width, 1.0 * views_[0].height};
    seen.known = known;
    detector.max_detections = answer::kImplausibleCount;
    HYPS_TRY(seen.in_photo, detect(detector, 0));
    if (seen.in_photo.empty() || std::ssize(seen.in_photo) == detector.max_detections) return 0.0;
    HYPS_TRY(seen.in_blank, detect(detector, kViews.size() - 1));
    answer::Detector unsuppressed = detector;
    unsuppressed.iou = 1;
    HYPS_TRY(seen.unsuppressed, detect(unsuppressed, 0));
    detector.score /= 2;  // A box just above the threshold may fall below it in another view.
    for (std::size_t view = 1; view + 1 < kViews.size(); ++view) {
      HYPS_TRY(seen.in_views.emplace_back(), detect(detector, view));
      for (Detection& found : seen.in_views.back()) move_back(found.box, kViews.at(view));
    }
    return answer::rate(seen);
  }

 private:
  Result<Detections> detect(const answer::Detector& detector, std::size_t view) {
    HYPS_TRY(const Run outputs, run(view));
    return answer::detect(
        detector, outputs.values, outputs.tensors, {},
        image::placement_in(views_[0].width, views_[0].height, settings_, graph_.inputs[0]));
  }

  void move_back(Box& box, const PhotoView& view) const {
    for (double* x : {&box.x1, &box.x2}) *x = (*x - view.left * views_[0].width) / view.across;
    for (double* y : {&box.y1, &box.y2}) *y /= view.down;
    if (view.across < 0) std::swap(box.x1, box.x2);
  }

  const cnn::Graph& graph_;
  engine::Executable& network_;
  const std::vector<image::Image>& views_;
  image::Preprocess settings_;
  std::array<Run, kViews.size()> runs_;
};

struct LayoutProposal {
  std::string yaml;
  answer::Detector detector;
  image::Preprocess usual;
  double prior = 1;
};

bool fits_labels(const Model& model, std::optional<std::int64_t> classes) {
  const auto lines = answer::parse_labels(model.labels_text);
  return lines.empty() || !classes || classes == std::ssize(lines) ||
         classes == std::ssize(answer::numbered_labels(lines));
}

// The proposals that fit the outputs' shapes and the labels, beginning with hyps's own guess.
std::vector<LayoutProposal> fitting_layouts(const Model& model,
                                            const std::vector<cnn::Tensor>& tensors) {
  constexpr double kPerKey = 0.99;  // Among equals, the shorter YAML wins.
  std::vector<std::string> texts = answer::propose_layouts(model.graph.outputs, tensors);
  if (const auto guess = answer::resolve(model.graph, model.metadata, "", 0)) {
    if (const auto& detector = guess->reader.detector) {
      texts.insert(texts.begin(),
                   fmt::format("detector: {}\n", answer::to_string(detector->family)));
    }
  }
  std::vector<LayoutProposal> layouts;
  for (std::string& text : texts) {
    const auto resolved = answer::resolve(model.graph, model.metadata, text, 0);
    const auto detector = resolved ? resolved->reader.detector : std::nullopt;
    if (!detector) continue;
    const auto classes = answer::classes_of(*detector, model.graph.outputs);
    if (!classes || !fits_labels(model, *classes)) continue;
    const double prior = std::pow(kPerKey, std::ranges::count(text, '\n') - 1);
    for (const std::string& line : split(answer::to_yaml(*detector), '\n')) {
      if (line.starts_with("anchors:") && text.find("anchors:") == std::string::npos)
        text += line + "\n";
    }
    layouts.push_back({text, *detector, resolved->defaults, prior});
  }
  return layouts;
}

}  // namespace

Result<std::vector<RatedSettings>> search_settings(const Model& model, engine::Executable& network,
                                                   const Blob& photo, std::vector<Box> known) {
  const cnn::Graph& graph = model.graph;
  if (graph.inputs.size() != 1 || graph.inputs[0].shape.size() != 4) {
    return invalid(
        "--try needs a model whose only input is an image; make the others constant with --input "
        "NAME=FILE.npy");
  }
  HYPS_TRY(const auto views, render_views(photo, known));
  const image::Preprocess base =
      answer::usual_preprocess({}, image::usual_preprocess(graph.inputs));
  std::vector<LayoutProposal> layouts;
  std::vector<RatedSettings> rated;
  for (const std::string& preprocessing : propose_preprocessings(graph.inputs[0])) {
    HYPS_TRY(const image::Preprocess settings, image::parse_preprocess(preprocessing, base));
    ViewRunner runner(graph, network, views, settings);
    HYPS_TRY(const ViewRunner::Run first, runner.run(0));
    if (layouts.empty()) layouts = fitting_layouts(model, first.tensors);
    if (layouts.empty()) break;
    std::set<double> ratings;  // Equal ones come from equivalent layouts.
    for (const LayoutProposal& layout : layouts) {
      const auto rating = runner.rate(layout.detector, known);
      if (!rating || *rating == 0) continue;
      const double prior = layout.prior * preprocessing_prior(settings, layout.usual);
      if (ratings.insert(*rating * prior).second)
        rated.push_back({layout.yaml + preprocessing, *rating, prior});
    }
  }
  std::ranges::stable_sort(rated, std::greater<>(),
                           [](const RatedSettings& each) { return each.rating * each.prior; });
  return rated;
}

}  // namespace hyps::cli
