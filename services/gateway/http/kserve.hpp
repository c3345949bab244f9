// The messages of the KServe v2 REST protocol, with Triton's binary tensors. Pure functions.
#pragma once

#include "common/api/admin/deployed_model.hpp"
#include "common/api/replies/json.hpp"
#include "common/cluster/http/server.hpp"

namespace hyps::gateway {

struct TensorRequest {
  struct Output {
    cnn::Value value;
    bool is_binary = false;
  };
  std::string id;
  Blob payload;  // The inputs, as a .npy or .npz file.
  std::vector<Output> outputs;
};

Json model_metadata(const DeployedModel& model);
Json model_configuration(const DeployedModel& model);  // Triton's extension.

// `json_length` is the header Inference-Header-Content-Length, or empty. Errors: invalid.
Result<TensorRequest> parse_tensor_request(const DeployedModel& model, const Blob& body,
                                           const std::string& json_length);
struct TensorResult {
  std::vector<cnn::Tensor> tensors;
  std::string revision = {};
};
// REQUIRES: one tensor for each of request.outputs.
http::Reply tensor_reply(const DeployedModel& model, const TensorRequest& request,
                         const TensorResult& result);

}  // namespace hyps::gateway
