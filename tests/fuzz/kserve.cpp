// KServe requests. The first line of the input is the header with the length of the JSON part.
#include "services/gateway/http/kserve.hpp"

#include "common/model/cnn/npy.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  constexpr std::size_t kMaxErrorBytes = 1000;
  DeployedModel model;
  model.inputs = {{"x", cnn::DType::f32, {1, 2}}};
  model.outputs = {{"y", cnn::DType::f32, {1, 1}}};
  const auto [json_length, body] = fuzz::header_and_body(data, size);
  const auto request = gateway::parse_tensor_request(model, body, json_length);
  if (!fuzz::succeeded(request)) {
    fuzz::require(request.error().message.size() <= kMaxErrorBytes, "a long quotation");
    return 0;
  }
  const auto input = cnn::parse_npy(request->payload);
  fuzz::require(input.ok() && input->shape == model.inputs[0].shape, "an input of another shape");
  const std::vector outputs(request->outputs.size(), cnn::Tensor::floats({1, 1}, {0.5F}));
  fuzz::require(gateway::tensor_reply(model, *request, {outputs}).status == 200, "no reply");
  return 0;
}
