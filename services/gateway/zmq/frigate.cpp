#include "services/gateway/zmq/frigate.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

namespace hyps::gateway::frigate {
namespace {

static_assert(std::endian::native == std::endian::little);

using Row = std::array<float, 6>;
constexpr std::size_t kRows = 20;
constexpr std::size_t kMaxHeaderBytes = 1024;
constexpr std::size_t kMaxImageSide = 4096;
constexpr std::size_t kChannels = 3;

struct Layout {
  std::size_t height = 0;
  std::size_t width = 0;
  bool is_planar = false;
};

Result<Layout> layout_of(const Json& shape) {
  const auto is_extent = [](const Json& extent) {
    return extent.is_number_unsigned() && extent >= 1 && extent <= kMaxImageSide;
  };
  if (shape.is_array() && shape.size() == 4 && std::all_of(shape.begin(), shape.end(), is_extent) &&
      shape[0] == 1) {
    if (shape[3] == kChannels) return Layout{shape[1], shape[2], false};
    if (shape[1] == kChannels) return Layout{shape[2], shape[3], true};
  }
  return invalid(fmt::format(
      "the shape is {}, but must be [1,H,W,3] or [1,3,H,W] with sides of at most {}; check "
      "Frigate's input_tensor",
      dump(shape), kMaxImageSide));
}

// Frigate's `float` ranges up to 1 and its `float_denorm` up to 255, with the same header.
Result<std::vector<std::uint8_t>> levels_of_floats(const Blob& tensor) {
  std::vector<float> values(tensor.size() / sizeof(float));
  std::memcpy(values.data(), tensor.data(), tensor.size());
  if (!std::ranges::all_of(values, [](float value) { return value >= 0 && value <= 255; })) {
    return invalid("the tensor has values outside 0 to 255; set Frigate's input_dtype to int");
  }
  const float scale = std::ranges::any_of(values, [](float value) { return value > 1; }) ? 1 : 255;
  std::vector<std::uint8_t> levels(values.size());
  std::ranges::transform(values, levels.begin(), [scale](float value) {
    // NOLINTNEXTLINE(bugprone-incorrect-roundings): no value is negative, and this vectorises.
    return static_cast<std::uint8_t>(value * scale + 0.5F);
  });
  return levels;
}

std::vector<std::uint8_t> interleaved(const std::vector<std::uint8_t>& planes) {
  const std::size_t pixels = planes.size() / kChannels;
  std::vector<std::uint8_t> rgb(planes.size());
  for (std::size_t channel = 0; channel < kChannels; ++channel) {
    for (std::size_t i = 0; i < pixels; ++i) {
      rgb[i * kChannels + channel] = planes[channel * pixels + i];
    }
  }
  return rgb;
}

}  // namespace

Json header_of(const std::vector<Blob>& frames) {
  if (frames.empty() || frames[0].size() > kMaxHeaderBytes) return Json::object();
  Json header = parse_json_or_discard(frames[0].text());
  return header.is_object() ? header : Json::object();
}

Result<image::Image> image_of(const std::vector<Blob>& frames) {
  const Json header = header_of(frames);
  if (frames.size() != 2 || !header.contains("shape")) {
    return invalid("a request needs two frames: a JSON header with a shape, and a tensor");
  }
  HYPS_TRY(const Layout layout, layout_of(header["shape"]));
  const std::string type = text_in(header, "dtype");
  if (type != "uint8" && type != "float32") {
    return invalid("the dtype is '" + type + "', but must be uint8 or float32");
  }
  const Blob& tensor = frames[1];
  const std::size_t bytes =
      layout.height * layout.width * kChannels * (type == "uint8" ? 1 : sizeof(float));
  if (tensor.size() != bytes) {
    return invalid(
        fmt::format("the tensor has {} bytes, but its header implies {}", tensor.size(), bytes));
  }
  image::Image image{static_cast<int>(layout.width), static_cast<int>(layout.height), {}};
  if (type == "uint8") {
    const auto* levels = reinterpret_cast<const std::uint8_t*>(tensor.data());
    image.rgb.assign(levels, levels + bytes);
  } else {
    HYPS_TRY(image.rgb, levels_of_floats(tensor));
  }
  if (layout.is_planar) image.rgb = interleaved(image.rgb);
  return image;
}

Result<std::string> detector_for(const std::string& file,
                                 const std::vector<std::string>& detectors) {
  for (const std::string& name : {file, file.substr(0, file.rfind('.'))}) {
    if (std::ranges::count(detectors, name) > 0) return name;
  }
  return Error{ErrorKind::not_found,
               fmt::format("Frigate's model.path names '{}', but the deployed detectors are [{}]; "
                           "change the path, or deploy that model",
                           file, fmt::join(detectors, ", "))};
}

std::string detection_rows(const ImageResult& result, const image::Image& image) {
  const auto single = [](double value) { return static_cast<float>(value); };
  const float width = single(image.width);
  const float height = single(image.height);
  std::vector<Row> rows;
  for (const Detection& found : result.detections) {  // Best first.
    const auto& [x1, y1, x2, y2] = found.box;
    rows.push_back({single(found.id), single(found.score_or_zero()), single(y1) / height,
                    single(x1) / width, single(y2) / height, single(x2) / width});
  }
  rows.resize(kRows);
  return std::string(Blob::of(std::move(rows)).text());
}

std::string empty_rows() { return std::string(Blob::of(std::vector<Row>(kRows)).text()); }

}  // namespace hyps::gateway::frigate
