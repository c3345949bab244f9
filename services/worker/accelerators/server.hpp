// A connection to an inference server. One thread at a time may use it.
#pragma once

#include <memory>

#include "common/base/time.hpp"
#include "common/cluster/protocol/accelerators.hpp"
#include "services/worker/accelerators/network.hpp"

namespace hyps::accelerators {

class Server {
 public:
  virtual ~Server() = default;
  // Asks for the model. It precedes the first image, and the first one after a failure.
  virtual Status open(const Network& network, Milliseconds timeout) = 0;
  // Errors: disconnected, if there is no reply; invalid, if the server does not take such a tensor;
  // corrupt, if the reply is unusable.
  virtual Result<ImageResult> infer(const Network& network, const image::Prepared& input,
                                    Milliseconds timeout) = 0;
  // What the operator could improve. Any thread may ask.
  [[nodiscard]] virtual std::string advice() const { return {}; }
};

std::unique_ptr<Server> make_frigate_server(protocol::ServerAddress address);
std::unique_ptr<Server> make_kserve_server(const protocol::ServerAddress& address);

// The replies, as pure functions. Errors: corrupt.
Result<ImageResult> read_frigate_reply(std::string_view rows, const answer::Reader& reader,
                                       const image::Placement& placement);
// The body's first `json_bytes` are JSON, and binary tensors follow.
Result<std::vector<cnn::Tensor>> read_kserve_reply(std::string_view body, std::size_t json_bytes,
                                                   const std::vector<cnn::Value>& outputs);

}  // namespace hyps::accelerators
