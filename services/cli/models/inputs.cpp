#include "services/cli/models/inputs.hpp"

#include <fmt/format.h>

#include <filesystem>

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/model/cnn/npy.hpp"

namespace hyps::cli {

namespace {

constexpr std::size_t kMaxConstantBytes = 256U << 20U;

Status add_named(const std::string& text, std::size_t equals, onnx::GivenInputs& given) {
  const std::string name = text.substr(0, equals);
  const std::string value = text.substr(equals + 1);
  if (given.shapes.contains(name) || given.constants.contains(name)) {
    return invalid(fmt::format("--input {}: '{}' is given twice", text, name));
  }
  if (const auto shape = cnn::parse_shape(lower_case(value))) {
    given.shapes[name] = *shape;
    return {};
  }
  if (!value.ends_with(".npy")) {
    return invalid(
        fmt::format("--input {}: write NAME=SHAPE, as in {}=1x3x224x224, or "
                    "NAME=FILE.npy",
                    text, name));
  }
  HYPS_TRY(const Blob file, read_file(value, kMaxConstantBytes));
  auto tensor = cnn::parse_npy(file);
  if (!tensor) return tensor.error().about(value);
  given.constants[name] = std::move(*tensor);
  return {};
}

Status add(const std::string& text, Inputs& inputs) {
  std::error_code ignored;
  if (std::filesystem::is_regular_file(text, ignored)) {
    if (!inputs.payload.empty()) {
      return invalid(
          fmt::format("--input {}: {} is already given; put several inputs into one .npz", text,
                      inputs.payload));
    }
    inputs.payload = text;
    return {};
  }
  if (const auto shape = cnn::parse_shape(lower_case(text))) {
    if (!inputs.given.shape.empty()) {
      return invalid(
          fmt::format("--input {}: several shapes need input names; write NAME={}", text, text));
    }
    inputs.given.shape = *shape;
    return {};
  }
  const std::size_t equals = text.find('=');
  if (equals != std::string::npos && equals > 0) return add_named(text, equals, inputs.given);
  return Error{
      ErrorKind::not_found,
      fmt::format("--input {}: this is neither a file nor a shape such as 1x3x224x224", text)};
}

}  // namespace

Result<Inputs> parse_inputs(const std::vector<std::string>& texts) {
  Inputs inputs;
  for (const std::string& text : texts) HYPS_CHECK(add(text, inputs));
  return inputs;
}

}  // namespace hyps::cli
