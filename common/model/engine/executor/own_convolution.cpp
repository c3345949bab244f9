#include "common/model/engine/executor/own_convolution.hpp"

namespace hyps::engine {
namespace {

class OwnConvolutionStep : public Step {
 public:
  OwnConvolutionStep(OwnConvolution conv, std::vector<std::size_t> streamed)
      : conv_(std::move(conv)), streamed_(std::move(streamed)) {}

  void run(const Addresses& addresses, Pool& pool, Weights& weights) override {
    const auto floats = [&](BufferId id) { return reinterpret_cast<float*>(addresses[id]); };
    const ConvMemory memory{
        .x = address_of(conv_.x, addresses),
        .weights = floats(conv_.weights),
        .bias = floats(conv_.bias),
        .residual = conv_.addends.empty() ? nullptr : address_of(conv_.addends[0], addresses),
        .y = address_of(conv_.y, addresses),
        .scratch = conv_.scratch ? floats(*conv_.scratch) : nullptr};
    weights.before(streamed_);
    conv_.run(memory, addresses, pool);
    weights.after(streamed_);
  }
  [[nodiscard]] std::vector<std::size_t> streams() const override { return streamed_; }

 private:
  const OwnConvolution conv_;
  const std::vector<std::size_t> streamed_;
};

}  // namespace

void add_own_convolution(Builder& builder, OwnConvolution conv, const std::string& name) {
  std::vector<BufferId> used{conv.x.buffer, conv.y.buffer, conv.weights, conv.bias};
  for (const Place& addend : conv.addends) used.push_back(addend.buffer);
  if (conv.scratch) used.push_back(*conv.scratch);
  std::vector<std::size_t> streamed;
  if (conv.streams_weights) streamed.push_back(builder.buffers[conv.weights].constant);
  builder.add(std::make_unique<OwnConvolutionStep>(std::move(conv), std::move(streamed)), used,
              name);
}

}  // namespace hyps::engine
