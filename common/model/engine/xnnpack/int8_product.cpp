// Products with a constant matrix of int8 numbers. The weights stay 8-bit: each piece widens a
// panel of them and multiplies in float32, so the results are those of a float model.
#include <algorithm>

#include "common/model/engine/executor/bias_row.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/own_convolution.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/onednn/one_thread.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

constexpr std::int64_t kPanelColumns = 64;

class Int8ProductStep : public Step {
 public:
  Int8ProductStep(Builder& builder, const Group& group, bool uses_xnnpack)
      : uses_xnnpack_(uses_xnnpack), lanes_(static_cast<std::size_t>(builder.lanes())) {
    const std::string& input = group.head.inputs[0];
    const std::string& output = group.outputs().front();
    const cnn::Tensor& weights = builder.graph().weights.at(group.head.inputs[1]);
    const Limits none = limits_of({});
    form_.x.width = cnn::element_count(builder.shape(input)) / weights.shape[0];
    form_.inputs = form_.x_stride = weights.shape[0];
    form_.y_stride = weights.shape[1];
    form_.least = none.least;
    form_.most = none.most;
    bias_ = bias_row(builder, group, 1, form_.y_stride).values;
    loaded_bias_ = LoadedWeights::of(std::as_bytes(std::span(bias_)));
    x_ = readable_beyond(builder, input, builder.place_plain(input));
    y_ = builder.define(output, plain_desc(builder.shape(output)));
    scratch_ = builder.scratch(lanes_ * panel_bytes());
    buffers_ = {x_.buffer, y_.buffer, scratch_};
    for (std::int64_t first = 0; first < form_.y_stride; first += kPanelColumns) {
      buffers_.push_back(add_panel(builder, weights, first));
      panels_.push_back(builder.buffers[buffers_.back()].constant);
    }
  }

  [[nodiscard]] const Place& result() const { return y_; }
  [[nodiscard]] const std::vector<BufferId>& buffers() const { return buffers_; }
  [[nodiscard]] std::vector<std::size_t> streams() const override { return panels_; }
  [[nodiscard]] OwnMemory own_memory() const override {
    return {.running = lanes_ * panel_bytes()};
  }

  void list_weights(WeightList& list) const override { list.push_back(loaded_bias_); }

  void run(const Addresses& addresses, Pool& pool, Weights& weights) override {
    pool.run(static_cast<int>(panels_.size()), [&](int piece, int lane) {
      const std::int64_t first = piece * kPanelColumns;
      ConvolutionForm form = form_;
      form.outputs = columns_from(first);
      auto* wide = reinterpret_cast<float*>(addresses[scratch_] +
                                            static_cast<std::size_t>(lane) * panel_bytes());
      const std::vector used{panels_[static_cast<std::size_t>(piece)]};
      weights.before(used);
      std::copy_n(reinterpret_cast<const std::int8_t*>(weights.data(used[0])),
                  form.outputs * form.inputs, wide);
      weights.after(used);
      multiply(form, address_of(x_, addresses), wide,
               bias_.empty() ? nullptr : bias_.data() + first, address_of(y_, addresses) + first);
    });
  }

 private:
  void multiply(const ConvolutionForm& form, const float* x, const float* panel, const float* bias,
                float* y) const {
    if (uses_xnnpack_) {
      Pool this_thread(1);
      return Convolution(form, panel, bias).run(x, y, this_thread);
    }
    for (std::int64_t row = 0; bias != nullptr && row < form.x.width; ++row)
      std::copy_n(bias, form.outputs, y + row * form.y_stride);
    const OneThread one_thread;
    dnnl::error::wrap_c_api(
        dnnl_sgemm('N', 'T', form.x.width, form.outputs, form.inputs, 1, x, form.x_stride, panel,
                   form.inputs, bias != nullptr ? 1 : 0, y, form.y_stride),
        "could not multiply by int8 weights");
  }

  [[nodiscard]] std::size_t panel_bytes() const {
    return static_cast<std::size_t>(kPanelColumns * form_.inputs) * sizeof(float);
  }
  [[nodiscard]] std::int64_t columns_from(std::int64_t first) const {
    return std::min(kPanelColumns, form_.y_stride - first);
  }

  // It holds one column after another.
  BufferId add_panel(Builder& builder, const cnn::Tensor& weights, std::int64_t first) const {
    const std::int64_t columns = columns_from(first);
    return builder.constant(static_cast<std::size_t>(columns * form_.inputs), [&](std::byte* to) {
      for (std::int64_t row = 0; row < form_.inputs; ++row) {
        const std::byte* from = weights.data.data() + row * form_.y_stride + first;
        for (std::int64_t i = 0; i < columns; ++i) to[i * form_.inputs + row] = from[i];
      }
    });
  }

  bool uses_xnnpack_;
  std::size_t lanes_;
  ConvolutionForm form_;
  std::vector<float> bias_;
  LoadedWeights loaded_bias_;
  Place x_;
  Place y_;
  BufferId scratch_ = 0;
  std::vector<BufferId> buffers_;
  std::vector<std::size_t> panels_;  // The numbers of their constants.
};

}  // namespace

bool emit_int8_product(Builder& builder, const Group& group, bool uses_xnnpack) {
  if (!std::holds_alternative<cnn::MatMulKernel>(group.head.kernel) ||
      builder.value(group.head.inputs[1]).type != cnn::DType::i8) {
    return false;
  }
  auto step = std::make_unique<Int8ProductStep>(builder, group, uses_xnnpack);
  const Place y = step->result();
  const std::vector<BufferId> used = step->buffers();
  builder.add(std::move(step), used, "int8 weights");
  add_post_ops(builder, y, group.post);
  return true;
}

}  // namespace hyps::engine
