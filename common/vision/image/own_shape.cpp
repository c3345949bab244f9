#include "common/vision/image/own_shape.hpp"

#include <algorithm>
#include <cmath>

namespace hyps::image {
namespace {

std::int64_t whole_pixels(double side) { return static_cast<std::int64_t>(std::max(side, 1.0)); }

// The order of the operations decides the last pixel, so it is that of the library.
Size library_size(const Size& image, double size, double max_size) {
  const auto shorter = static_cast<double>(std::min(image.width, image.height));
  const auto longer = static_cast<double>(std::max(image.width, image.height));
  if (longer / shorter * size > max_size) size = max_size * shorter / longer;
  if (std::rint(size) == shorter) return image;
  const Size landscape{whole_pixels(size * longer / shorter), whole_pixels(std::rint(size))};
  return image.width < image.height ? Size{landscape.height, landscape.width} : landscape;
}

Size shrunk_into(const Size& size, const Size& room) {
  if (size.width <= room.width && size.height <= room.height) return size;
  const std::int64_t one = 1;
  if (size.width * room.height >= size.height * room.width)
    return {room.width, std::max(one, size.height * room.width / size.width)};
  return {std::max(one, size.width * room.height / size.height), room.height};
}

}  // namespace

OwnShape own_shape(const Size& image, const Preprocess& settings, const Size& canvas) {
  const int shorter = settings.size.value_or(0) > 0 ? *settings.size : settings.max_size;
  const Size wanted = library_size(image, shorter, settings.max_size);
  const Size upright = shrunk_into(wanted, canvas);
  if (canvas.width <= kSpareColumns) return {upright};
  const Size transposed = shrunk_into(wanted, {canvas.height, canvas.width - kSpareColumns});
  if (transposed.width * transposed.height <= upright.width * upright.height) return {upright};
  return {transposed, true};
}

}  // namespace hyps::image
