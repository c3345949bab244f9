#include "common/vision/answer/preprocessing.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <vector>

#include "common/vision/image/kinds.hpp"

namespace hyps::answer {
namespace {

using image::Preprocess;

// `finished` and `ssd` are layouts that many networks share. Only the names of the outputs, in
// their order, tell which library has exported one.
bool has_known_family(const Detector& detector, const cnn::Graph& graph) {
  using Names = std::vector<std::string>;
  Names names;
  for (const cnn::Value& output : graph.outputs) names.push_back(output.name);
  if (detector.family == Family::ssd) return names == Names{"scores", "boxes"};  // pytorch-ssd.
  if (detector.family != Family::finished) return true;
  return names == Names{"boxes", "scores", "labels"} ||  // torchvision.
         names == Names{"boxes", "labels", "scores"};
}

Preprocessing of_detector(const cnn::Graph& graph, const Metadata& metadata,
                          const Detector& detector) {
  Preprocess usual = usual_preprocess(detector, image::usual_preprocess(graph.inputs));
  if (metadata.is_detr || metadata.takes_image_size) usual.resize = Preprocess::Resize::stretch;
  if (metadata.takes_image_size) usual.filter = Preprocess::Filter::bilinear;  // As in D-FINE.
  // Only Ultralytics' RT-DETR has its boxes and scores in one output.
  if (metadata.task || (detector.family == Family::rtdetr && graph.outputs.size() == 1))
    usual.filter = Preprocess::Filter::opencv;
  usual.is_known = metadata.task || metadata.takes_image_size || has_known_family(detector, graph);
  return {usual, to_string(detector.family), {}};
}

Preprocessing of_family(const cnn::Graph& graph, const Metadata& metadata, const Reader& reader) {
  if (reader.detector) return of_detector(graph, metadata, *reader.detector);
  Preprocess usual = image::usual_preprocess(graph.inputs);
  if (metadata.task) {
    usual = usual_preprocess(Detector(), usual);
    if (metadata.is_detr) usual.resize = Preprocess::Resize::stretch;
    if (metadata.task == Task::classify) {
      usual.resize = Preprocess::Resize::shorter_side;
      usual.center_crop = true;
      usual.rounding = Preprocess::Rounding::torchvision;
      usual.filter = Preprocess::Filter::bilinear;
    }
    return {usual, "Ultralytics", {}};
  }
  if (reader.task == Task::text) {
    usual.resize = Preprocess::Resize::letterbox;
    usual.in_corner = true;
    usual.pad = {128};
    usual.bgr = !usual.gray;
    usual.mean = usual.deviation = {0.5F};
    usual.filter = Preprocess::Filter::opencv;
    usual.is_known = graph.inputs.size() == 1 && graph.inputs[0].name == "x";  // PaddleOCR's name.
    return {usual, "PaddleOCR", {}};
  }
  usual.is_known = false;
  if (reader.task != Task::semantic && reader.task != Task::embed) return {usual, "ImageNet", {}};
  usual.resize = Preprocess::Resize::stretch;
  usual.size = 0;
  return {usual, reader.task == Task::embed ? "embedding" : "semantic segmentation", {}};
}

// Models that find things anywhere in an image keep their family's resizing, which crops nothing.
void apply_kind(const Preprocess& kind, const Reader& reader, Preprocessing& out) {
  Preprocess& usual = out.defaults;
  usual.bgr = kind.bgr && !usual.gray;
  usual.scale = kind.scale;
  usual.mean = kind.mean;
  usual.deviation = kind.deviation;
  out.kind_keys = {"channels", "scale", "mean", "deviation"};
  if (reader.detector || reader.task == Task::semantic || reader.task == Task::text) return;
  usual.resize = kind.resize;
  usual.size = kind.size;
  usual.center_crop = kind.center_crop;
  usual.rounding = kind.rounding;
  usual.filter = kind.filter;
  out.kind_keys.insert({"resize", "size", "center_crop", "rounding", "filter"});
}

// The other keys, such as `orientation`, concern the file or the input, and not the training.
bool states_preprocessing(const StatedKeys& stated) {
  const auto keys = {"resize", "size",  "max_size", "center_crop", "rounding", "filter",
                     "pad",    "place", "channels", "scale",       "mean",     "deviation"};
  return std::ranges::any_of(keys, [&](const char* key) { return stated.names.contains(key); });
}

}  // namespace

bool takes_one_image(const cnn::Graph& graph) {
  if (graph.inputs.size() != 1) return false;
  const cnn::Shape& shape = graph.inputs[0].shape;
  const auto are_channels = [](std::int64_t extent) { return extent == 1 || extent == 3; };
  return shape.size() == 4 && shape[0] == 1 && (are_channels(shape[1]) || are_channels(shape[3]));
}

Result<Preprocessing> choose_preprocessing(const cnn::Graph& graph, const Metadata& metadata,
                                           const Reader& reader, const StatedKeys& stated) {
  Preprocessing out = of_family(graph, metadata, reader);
  Preprocess& usual = out.defaults;
  const cnn::DType type = takes_one_image(graph) ? graph.inputs[0].type : cnn::DType::f32;
  const bool takes_pixels = type == cnn::DType::u8 || type == cnn::DType::i32;
  if (takes_pixels) {
    usual.scale = 1;
    usual.mean = {0};
    usual.deviation = {1};
    out.family = fmt::format("{} {}", cnn::to_string(type), out.family);
  }
  const image::PreprocessKind* kind = image::find_preprocess_kind(stated.kind);
  if (kind != nullptr) {
    if (usual.gray && kind->settings.mean.size() > 1) {
      return invalid(fmt::format(
          "the preprocessing {} is for colour images, but the model takes grey ones", kind->name));
    }
    apply_kind(kind->settings, reader, out);
  }
  // If no image fits the input, another error says why.
  usual.is_known |=
      takes_pixels || kind != nullptr || states_preprocessing(stated) || !takes_one_image(graph);
  return out;
}

}  // namespace hyps::answer
