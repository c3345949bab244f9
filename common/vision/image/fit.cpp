#include "common/vision/image/fit.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "common/vision/image/kinds.hpp"
#include "common/vision/image/own_shape.hpp"

namespace hyps::image {
namespace {

Error misfit(const std::string& why) { return {ErrorKind::invalid, "preprocess: " + why}; }

// Ultralytics and YOLOX scale both sides in floating point. A half rounds to the even neighbour,
// and rounding down can take a pixel from the longer side too.
Size letterboxed_for_opencv(const Size& image, const Target& target, bool is_nearest) {
  const auto width = static_cast<double>(image.width);
  const auto height = static_cast<double>(image.height);
  const double factor = std::min(static_cast<double>(target.width) / width,
                                 static_cast<double>(target.height) / height);
  const auto whole = [is_nearest](double side) {
    return static_cast<std::int64_t>(std::max(1.0, is_nearest ? std::rint(side) : side));
  };
  return {whole(width * factor), whole(height * factor)};
}

// Of the whole picture after the resize.
Size resized(const Size& image, const Preprocess& settings, const Target& target) {
  const bool own = settings.size == 0;
  const std::int64_t longer_side = std::max(target.width, target.height);
  const std::int64_t usual = (8 * longer_side + 6) / 7;  // no smaller than the model's own
  const std::int64_t size = own ? longer_side : settings.size.value_or(usual);
  // `given` as the other side becomes `becomes`.
  const bool is_nearest = settings.rounding == Preprocess::Rounding::nearest;
  const auto scaled = [is_nearest](std::int64_t given, std::int64_t other, std::int64_t becomes) {
    return (2 * becomes * given + (is_nearest ? other : 0)) / (2 * other);
  };
  switch (settings.resize) {
    case Preprocess::Resize::none:
      return {image.width, image.height};
    case Preprocess::Resize::stretch:
      return {own ? target.width : size, own ? target.height : size};
    case Preprocess::Resize::letterbox: {
      if (settings.filter == Filter::opencv) {
        return letterboxed_for_opencv(image, target, is_nearest);
      }
      // As large as fits; a thin picture keeps a pixel.
      const bool is_wide = image.width * target.height >= image.height * target.width;
      const std::int64_t one = 1;
      if (is_wide) {
        return {target.width, std::max(one, scaled(image.height, image.width, target.width))};
      }
      return {std::max(one, scaled(image.width, image.height, target.height)), target.height};
    }
    case Preprocess::Resize::shorter_side:
      break;
  }
  if (image.width <= image.height) return {size, scaled(image.height, image.width, size)};
  return {scaled(image.width, image.height, size), size};
}

// What a crop leaves away on the left, of so many pixels on both sides.
std::int64_t cut_before(std::int64_t surplus, Preprocess::Rounding rounding) {
  const std::int64_t half = surplus / 2;
  const bool is_odd = surplus % 2 != 0;
  // Python rounds a half to the even neighbour.
  if (rounding == Preprocess::Rounding::torchvision && is_odd) return half + half % 2;
  return half;
}

Side side_of(std::int64_t source, std::int64_t resized, std::int64_t target,
             const Preprocess& settings) {
  if (resized >= target) {
    return {{source, resized, cut_before(resized - target, settings.rounding), target}, 0};
  }
  return {{source, resized, 0, resized}, settings.in_corner ? 0 : (target - resized) / 2};
}

}  // namespace

Result<Target> target_of(const cnn::Value& input, const Preprocess& settings) {
  if (!settings.is_known) return unknown_preprocessing();
  const cnn::Shape& shape = input.shape;
  const bool takes_integers = input.type == cnn::DType::u8 || input.type == cnn::DType::i32;
  if (shape.size() != 4 || shape[0] != 1 || (input.type != cnn::DType::f32 && !takes_integers)) {
    return misfit(
        fmt::format("the model's input '{}' is {} {}; an image gives float32, uint8 or int32 "
                    "1xCxHxW or 1xHxWxC",
                    input.name, cnn::to_string(input.type), cnn::to_string(shape)));
  }
  const std::size_t at = settings.channels_last ? 1 : 2;
  const Target target{shape[settings.channels_last ? 3 : 1], shape[at], shape[at + 1]};
  const std::int64_t given = settings.gray ? 1 : 3;
  if (target.channels != given || target.height < 1 || target.width < 1) {
    return misfit(fmt::format(
        "the model's input '{}' is {}, but the settings give {} channel(s) "
        "in {}; see its keys channels and layout",
        input.name, cnn::to_string(shape), given, settings.channels_last ? "nhwc" : "nchw"));
  }
  for (const auto* list : {&settings.mean, &settings.deviation}) {
    if (list->size() != 1 && static_cast<std::int64_t>(list->size()) != given) {
      return misfit(
          fmt::format("mean and deviation need 1 or {} numbers, not {}", given, list->size()));
    }
  }
  if (settings.max_size > 0 && (takes_integers || settings.channels_last))
    return misfit("the key max_size needs a float32 input in nchw");
  const auto all_are = [](const std::vector<float>& values, float wanted) {
    return std::count(values.begin(), values.end(), wanted) == std::ssize(values);
  };
  if (takes_integers &&
      !(settings.scale == 1 && all_are(settings.mean, 0) && all_are(settings.deviation, 1))) {
    return misfit(
        "an integer input takes pixels unchanged; remove the keys scale, mean and deviation, and "
        "deploy the model again");
  }
  return target;
}

Result<Fit> fit_of(const Size& picture, const Preprocess& settings, const Target& target) {
  if (settings.max_size > 0) {
    const auto [size, is_transposed] = own_shape(picture, settings, {target.width, target.height});
    return Fit{side_of(picture.width, size.width, size.width, settings),
               side_of(picture.height, size.height, size.height, settings), is_transposed};
  }
  const Size becomes = resized(picture, settings, target);
  const bool fits =
      settings.resize == Preprocess::Resize::letterbox ||
      (settings.center_crop ? becomes.width >= target.width && becomes.height >= target.height
                            : becomes.width == target.width && becomes.height == target.height);
  if (!fits) {
    return misfit(
        fmt::format("the image is {}x{} pixels after its resize, the model takes {}x{}; "
                    "see the keys resize, size and center_crop",
                    becomes.width, becomes.height, target.width, target.height));
  }
  return Fit{side_of(picture.width, becomes.width, target.width, settings),
             side_of(picture.height, becomes.height, target.height, settings)};
}

std::optional<cnn::Shape> shape_of_picture(const Image& image, const Preprocess& settings,
                                           const cnn::Shape& open) {
  const Turn turn = settings.upright ? turn_of(image.orientation) : Turn{};
  const std::int64_t size = settings.size.value_or(0);
  const bool sized = settings.resize == Preprocess::Resize::none || size > 0;
  if (open.size() != 4 || !sized) return std::nullopt;
  const Size whole = settings.resize == Preprocess::Resize::letterbox
                         ? Size{size, size}
                         : resized(upright({image.width, image.height}, turn), settings, {});
  const std::int64_t channels = settings.gray ? 1 : 3;
  const cnn::Shape usual = settings.channels_last
                               ? cnn::Shape{1, whole.height, whole.width, channels}
                               : cnn::Shape{1, channels, whole.height, whole.width};
  cnn::Shape shape = open;
  for (std::size_t axis = 0; axis < shape.size(); ++axis) {
    if (shape[axis] < 0) shape[axis] = usual[axis];
  }
  return shape;
}

Placement placement_in(int width, int height, const Preprocess& settings, const cnn::Value& input) {
  const auto target = target_of(input, settings);
  if (!target) return {};
  const auto fit = fit_of({width, height}, settings, *target);
  if (!fit) return {};
  const auto offset = [](const Side& side) {
    return static_cast<float>(side.before - side.axis.first);
  };
  const auto scale = [](const Side& side) {
    return static_cast<float>(side.axis.source) / static_cast<float>(side.axis.target);
  };
  const Size filled = settings.max_size > 0 ? Size{fit->x.axis.count, fit->y.axis.count}
                                            : Size{target->width, target->height};
  return {.width = static_cast<float>(width),
          .height = static_cast<float>(height),
          .left = offset(fit->x),
          .top = offset(fit->y),
          .across = scale(fit->x),
          .down = scale(fit->y),
          .input_width = static_cast<float>(filled.width),
          .input_height = static_cast<float>(filled.height)};
}

}  // namespace hyps::image
