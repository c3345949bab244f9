#include "services/cli/models/sent_shape.hpp"

#include "common/model/cnn/npy.hpp"
#include "common/model/npz/npz.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::cli {

namespace {

constexpr std::uint64_t kMostUnpacked = 1U << 30U;

std::optional<cnn::Shape> shape_in_archive(const Blob& payload, const std::string& name) {
  const auto arrays = npz::parse_npz(payload, kMostUnpacked);
  if (!arrays || !arrays->contains(name)) return std::nullopt;
  return arrays->at(name).shape;
}

std::optional<cnn::Shape> shape_for_picture(const Blob& payload, const std::string& yaml,
                                            const cnn::Value& open) {
  image::Preprocess usual = image::usual_preprocess({open});
  usual.upright = true;
  const auto settings = image::parse_preprocess(yaml, usual);
  const auto picture = image::decode(payload);
  if (!settings || !picture) return std::nullopt;
  return image::shape_of_picture(*picture, *settings, open.shape);
}

}  // namespace

std::optional<cnn::Shape> shape_sent(const Blob& payload, const std::string& yaml,
                                     const cnn::Value& open) {
  if (npz::looks_like_npz(payload)) return shape_in_archive(payload, open.name);
  if (image::looks_like_image(payload)) return shape_for_picture(payload, yaml, open);
  const bool is_npy = payload.text().starts_with("\x93NUMPY");
  const auto tensor = is_npy ? cnn::parse_npy(payload) : onnx::parse_tensor(payload);
  if (!tensor) return std::nullopt;
  return tensor->shape;
}

}  // namespace hyps::cli
