#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/npy.hpp"
#include "common/model/npz/npz.hpp"
#include "common/vision/image/decoders.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/image/payload.hpp"

namespace hyps::image {
namespace {

using Values = std::vector<cnn::Value>;

std::string named(const cnn::Value& value) {
  return fmt::format("'{}' ({} {})", value.name, cnn::to_string(value.type),
                     cnn::to_string(value.shape));
}

std::string list_of(const Values& inputs) {
  std::vector<std::string> names;
  for (const cnn::Value& input : inputs) names.push_back(named(input));
  return fmt::format("{}", fmt::join(names, ", "));
}

Result<cnn::Tensor> parse_tensor(const Blob& payload, TensorParser parse_tensor_proto) {
  if (payload.text().starts_with("\x93NUMPY")) return cnn::parse_npy(payload);
  auto tensor = parse_tensor_proto(payload);
  if (tensor.ok()) return tensor;
  const std::string_view text = payload.text();
  if (text.starts_with("b'") || text.starts_with("b\"") || text.starts_with("{'") ||
      (text.starts_with("data:") && text.contains(",b'")) ||
      (looks_like_json(payload) && text.contains("\"b'"))) {
    return invalid(
        "the input is in Python's notation, such as b'...'; call .decode() on the base64, and make "
        "JSON with json.dumps() instead of str()");
  }
  if (looks_like_json(payload)) {
    return invalid(
        "the input is not an image but JSON; exactly one of its strings must be an image in "
        "base64");
  }
  return invalid(
      fmt::format("the input of {} bytes is not an image ({}; binary or base64), nor a tensor in a "
                  ".npy, .npz or ONNX .pb file ({})",
                  payload.size(), kReadableFormats, tensor.error().message));
}

Status check_fits(const cnn::Tensor& tensor, const cnn::Value& input) {
  if (tensor.type == input.type && tensor.shape == input.shape) return {};
  return invalid(fmt::format("the tensor sent is {} {}; the model's input '{}' is {} {}",
                             cnn::to_string(tensor.type), cnn::to_string(tensor.shape), input.name,
                             cnn::to_string(input.type), cnn::to_string(input.shape)));
}

// Room for every input as float64, the widest that a .npy is read from.
std::uint64_t unpacked_bytes(const Values& inputs) {
  std::int64_t bytes = 0;
  for (const cnn::Value& input : inputs) {
    bytes = cnn::capped_sum(bytes, cnn::capped_product({cnn::element_count(input.shape), 8}));
  }
  return static_cast<std::uint64_t>(bytes) + inputs.size() * npz::kHeaderBytes;
}

Result<std::vector<cnn::Tensor>> from_archive(const Blob& payload, const Values& inputs) {
  auto arrays = npz::parse_npz(payload, unpacked_bytes(inputs));
  if (!arrays) {
    return invalid(
        fmt::format("{}; the model's inputs are {}", arrays.error().message, list_of(inputs)));
  }
  std::vector<cnn::Tensor> tensors;
  for (const cnn::Value& input : inputs) {
    const auto found = arrays->extract(input.name);
    if (found.empty()) {
      return invalid(fmt::format("the archive sent has no array '{}'; the model's inputs are {}",
                                 input.name, list_of(inputs)));
    }
    HYPS_CHECK(check_fits(found.mapped(), input));
    tensors.push_back(found.mapped());
  }
  if (arrays->empty()) return tensors;
  return invalid(fmt::format(
      "the archive sent has an array '{}', which is not an input of the model; its inputs are {}",
      arrays->begin()->first, list_of(inputs)));
}

// One picture or tensor is one input.
Status check_single(const char* what, const Values& inputs) {
  if (inputs.size() == 1) return {};
  return invalid(fmt::format(
      "the model has {} inputs, {}, and {} is only one of them: send an .npz archive with an array "
      "of each name (numpy.savez), or make the other inputs constant at deployment "
      "(hyps deploy --input NAME=FILE.npy)",
      inputs.size(), list_of(inputs), what));
}

// A tensor that was sent is the picture itself.
Placement placement_of_tensor(const Values& inputs, const Preprocess& settings) {
  const cnn::Shape& shape = inputs[0].shape;
  if (shape.size() != 4) return {};
  const std::size_t at = settings.channels_last ? 1 : 2;
  const auto width = static_cast<float>(shape[at + 1]);
  const auto height = static_cast<float>(shape[at]);
  return {.width = width, .height = height, .input_width = width, .input_height = height};
}

}  // namespace

Result<Ingested> ingest(const Blob& payload, const Preprocess& settings, const Values& inputs,
                        TensorParser parse_tensor_proto, std::int64_t most_bytes) {
  if (payload.empty()) {
    return invalid(fmt::format(
        "the input is empty; send an image ({}), or a tensor in a .npy, .npz or ONNX .pb file",
        kReadableFormats));
  }
  if (npz::looks_like_npz(payload)) {
    HYPS_TRY(auto tensors, from_archive(payload, inputs));
    return Ingested{std::move(tensors), placement_of_tensor(inputs, settings)};
  }
  if (const Blob file = without_base64(payload); looks_like_image(file)) {
    HYPS_CHECK(check_single("an image", inputs));
    HYPS_TRY(Prepared prepared, preprocess(file, settings, inputs[0], most_bytes));
    return Ingested{{std::move(prepared.tensor)}, prepared.placement};
  }
  HYPS_TRY(cnn::Tensor tensor, parse_tensor(payload, parse_tensor_proto));
  HYPS_CHECK(check_single("a tensor", inputs));
  HYPS_CHECK(check_fits(tensor, inputs[0]));
  return Ingested{{std::move(tensor)}, placement_of_tensor(inputs, settings)};
}

Result<cnn::Tensor> ingest_part(const Blob& payload, const Preprocess& settings,
                                const cnn::Value& input, const cnn::Region& part,
                                TensorParser parse_tensor_proto, std::int64_t most_bytes) {
  if (looks_like_image(payload) && !settings.channels_last) {
    HYPS_TRY(Prepared prepared, preprocess(payload, settings, input, most_bytes, part));
    return std::move(prepared.tensor);
  }
  HYPS_TRY(const Ingested whole,
           ingest(payload, settings, {input}, parse_tensor_proto, most_bytes));
  return cnn::crop(whole.tensors[0], part);
}

Result<Placement> find_picture(const Blob& payload, const Preprocess& settings,
                               const cnn::Value& input, TensorParser parse_tensor_proto,
                               std::int64_t most_bytes) {
  if (looks_like_image(payload)) return placement_in(payload, settings, input);
  HYPS_TRY(const Ingested whole,
           ingest(payload, settings, {input}, parse_tensor_proto, most_bytes));
  return whole.placement;
}

}  // namespace hyps::image
