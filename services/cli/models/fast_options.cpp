#include "services/cli/models/fast_options.hpp"

#include <fmt/format.h>

#include "common/base/printable.hpp"
#include "common/model/cnn/dynamic_layers.hpp"
#include "services/cli/models/frames.hpp"
#include "services/cli/models/other_size.hpp"
#include "services/cli/models/pictures.hpp"
#include "services/cli/models/quantisation.hpp"
#include "services/worker/fast/input_shapes.hpp"

namespace hyps::cli {
namespace {

constexpr std::size_t kMaxImages = 128;

// The smallest step in which the input can shrink.
Result<int> stride_of(const Model& model) {
  Status status;
  for (const int stride : {32, 64}) {
    status = {};
    const worker::InputShapes shapes(model.graph.inputs[0].shape, stride, 1);
    for (const cnn::Shape& shape : shapes.smaller_ones()) {
      const auto resized = resized_yolo(model, model.graph, shape);
      if (!resized) status = resized.error();
      if (!resized) break;
    }
    if (status) return stride;
  }
  return status.error();
}

// At most kMaxImages, spread evenly and in their order. A video gives one frame per second.
Result<std::vector<Blob>> images_in(const std::string& path) {
  HYPS_TRY(std::vector<std::string> files, pictures_of({path}));
  Frames frames(std::move(files), 1);
  std::vector<Blob> images;
  std::size_t step = 1;
  for (std::size_t count = 0; auto frame = frames.next(); ++count) {
    if (count % step != 0) continue;
    const Status is_image = [&]() -> Status {
      HYPS_TRY(const Blob file, frame->data);
      HYPS_CHECK(image::decode(file));
      return {};
    }();
    if (!is_image) {
      fmt::print(stderr, "{} is skipped: {}\n", printable(frame->name), is_image.error().message);
      continue;
    }
    if (images.size() == kMaxImages) {
      for (std::size_t i = 0; i < kMaxImages / 2; ++i) images[i] = images[2 * i];
      images.resize(kMaxImages / 2);
      step *= 2;
    }
    images.push_back(*frame->data);
  }
  return images;
}

}  // namespace

// Each source contributes its first half to the calibration, and its second half to the test.
Result<std::vector<Blob>> calibration_images(const FastOptions& options,
                                             const CameraFrames& camera_frames) {
  std::vector<Blob> first;
  std::vector<Blob> second;
  for (const std::string& source : options.calibrate) {
    std::error_code ignored;
    const bool is_camera = camera_frames && !std::filesystem::exists(source, ignored);
    const auto images = is_camera ? camera_frames(source) : images_in(source);
    if (!images) return images.error().about("--calibrate " + source);
    // The odd image of a source goes to the smaller half.
    const std::ptrdiff_t half = (std::ssize(*images) + (first.size() < second.size() ? 1 : 0)) / 2;
    first.insert(first.end(), images->begin(), images->begin() + half);
    second.insert(second.end(), images->begin() + half, images->end());
  }
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

Status check_fast(const FastOptions& options, const Model& model) {
  if (!options.is_on) {
    return options.calibrate.empty() ? Status() : invalid("--calibrate needs --fast");
  }
  if (model.graph.precision == cnn::Precision::fp16) {
    return invalid("--fast uses fp16 wherever it is faster; omit --precision");
  }
  const auto& inputs = model.graph.inputs;
  if (inputs.size() == 1 && inputs[0].shape.size() == 4) return {};
  return invalid("--fast needs a model whose only input is an image; omit it");
}

Result<std::optional<bundle::Fast>> make_fast(const FastOptions& options, Model& model,
                                              const CameraFrames& camera_frames) {
  HYPS_CHECK(check_fast(options, model));
  if (!options.is_on) return std::optional<bundle::Fast>();
  HYPS_TRY(const auto images, calibration_images(options, camera_frames));
  auto quantised = quantise(model, images, *engine::make_onednn_engine(0));
  if (!quantised) return quantised.error().about(images.empty() ? "--fast" : "--calibrate");
  fmt::print(stderr, "{}\n", quantised->report);
  model.graph = std::move(quantised->graph);
  model.is_rewritten |= cnn::has_int8_layers(model.graph);
  bundle::Fast fast;
  // Only padding can be left out.
  if (model.preprocess.resize != image::Preprocess::Resize::letterbox ||
      model.preprocess.channels_last)
    return std::optional(std::move(fast));
  const auto stride = stride_of(model);
  if (stride) {
    fast.stride = *stride;
  } else if (model.reader.detector && !model.graph.adapts) {
    fmt::print(stderr, "--fast keeps the input's shape, because {}\n", stride.error().message);
  }
  return std::optional(std::move(fast));
}

}  // namespace hyps::cli
