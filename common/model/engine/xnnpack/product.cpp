// Matrix products with constant weights. One row (a fully connected layer on one image) takes as
// long as its weights take to be read, so they are read where they lie, once for all images of a
// batch; more rows are a 1x1 convolution of as many pixels.
#include <algorithm>

#include "common/model/engine/executor/bias_row.hpp"
#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/xnnpack/dot.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

struct Neurons {
  std::size_t constant = 0;  // their weights, one neuron's after another's
  cnn::Range range;
};

class NeuronsStep : public Step {
 public:
  NeuronsStep(std::vector<Neurons> pieces, std::int64_t depth, const Place& x, const Place& y,
              std::optional<BufferId> bias)
      : pieces_(std::move(pieces)), depth_(depth), x_(x), y_(y), bias_(bias) {}

  void run(const Addresses& addresses, Pool& pool, Weights& weights) override {
    run_many({addresses}, pool, weights);
  }
  [[nodiscard]] std::vector<std::size_t> streams() const override {
    std::vector<std::size_t> numbers;
    for (const auto& piece : pieces_) numbers.push_back(piece.constant);
    return numbers;
  }
  [[nodiscard]] bool shares_weights() const override { return true; }
  void run_many(const std::vector<Addresses>& images, Pool& pool, Weights& weights) override {
    pool.run(static_cast<int>(pieces_.size()), [&](int number, int /*lane*/) {
      const auto& piece = pieces_[static_cast<std::size_t>(number)];
      const std::vector used{piece.constant};
      weights.before(used);
      for (const auto& image : images) compute(piece, image, weights);
      weights.after(used);
    });
  }

 private:
  void compute(const Neurons& piece, const Addresses& addresses, const Weights& weights) const {
    const auto* x = reinterpret_cast<const float*>(addresses[x_.buffer] + x_.offset);
    auto* y = reinterpret_cast<float*>(addresses[y_.buffer] + y_.offset) + piece.range.begin;
    const auto* w = reinterpret_cast<const float*>(weights.data(piece.constant));
    dot_products(x, w, depth_, piece.range.size(), y);
    if (!bias_) return;
    const auto* bias = reinterpret_cast<const float*>(addresses[*bias_]) + piece.range.begin;
    for (std::int64_t i = 0; i < piece.range.size(); ++i) y[i] += bias[i];
  }

  const std::vector<Neurons> pieces_;
  const std::int64_t depth_;
  const Place x_;
  const Place y_;
  const std::optional<BufferId> bias_;
};

class LastProductEmitter {
 public:
  LastProductEmitter(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel,
                     std::vector<float> bias)
      : builder_(builder),
        group_(group),
        kernel_(kernel),
        weights_(builder.graph().weights.at(group.head.inputs[1])),
        bias_(std::move(bias)),
        depth_(weights_.shape[kernel.transpose_b ? 1 : 0]),
        columns_(weights_.shape[kernel.transpose_b ? 0 : 1]) {}

  void run() {
    const auto& output = group_.outputs().front();
    const auto x = builder_.place_plain(group_.head.inputs[0]);
    const auto rows = cnn::element_count(builder_.shape(output)) / columns_;
    if (rows == 1) {
      const auto y = builder_.define(output, plain_desc(builder_.shape(output)));
      add_neurons(x, y);
      add_post_ops(builder_, y, group_.post);
    } else {
      const auto readable = readable_beyond(builder_, group_.head.inputs[0], x);
      const auto y = builder_.define(output, plain_desc(builder_.shape(output)));
      add_pixels(rows, readable, y);
    }
  }

 private:
  void add_neurons(const Place& x, const Place& y) {
    std::vector<Neurons> pieces;
    std::vector<BufferId> used{x.buffer, y.buffer};
    for (const auto& range : split_weights(columns_, 16, depth_ * std::int64_t{sizeof(float)})) {
      const auto buffer = neurons(range);
      used.push_back(buffer);
      pieces.push_back({builder_.buffers[buffer].constant, range});
    }
    std::optional<BufferId> bias;
    if (!bias_.empty()) used.push_back(bias.emplace(builder_.constant(bias_)));
    builder_.add(std::make_unique<NeuronsStep>(std::move(pieces), depth_, x, y, bias), used,
                 "loop");
  }

  void add_pixels(std::int64_t rows, const Place& x, const Place& y) {
    const auto limits = limits_of(group_.post);
    ConvolutionForm form;
    form.x.width = rows;
    form.inputs = depth_;
    form.outputs = columns_;
    form.least = limits.least;
    form.most = limits.most;
    const PixelMap to{y.buffer, y.offset, rows, columns_, columns_};
    // A product absorbs no residual.
    auto epilogue = epilogue_of(std::span(group_.post).subspan(limits.absorbed ? 1 : 0), to, {});
    add_convolution(builder_, form, {x.buffer, x.offset, rows, depth_, depth_}, to,
                    neurons({0, columns_}), bias_, std::move(epilogue));
  }

  BufferId neurons(const cnn::Range& range) {
    return pack_neurons(builder_, weights_, kernel_, range);
  }

  Builder& builder_;
  const Group& group_;
  const cnn::MatMulKernel& kernel_;
  const cnn::Tensor& weights_;
  const std::vector<float> bias_;
  const std::int64_t depth_;
  const std::int64_t columns_;
};

}  // namespace

bool emit_last(Builder& builder, const Group& group, const cnn::MatMulKernel& kernel) {
  const auto& inputs = group.head.inputs;
  const auto& y = builder.shape(group.head.outputs[0]);
  const bool fits = !kernel.transpose_a && builder.graph().is_weight(inputs[1]) &&
                    builder.shape(inputs[1]).size() == 2 && builder.shape(inputs[0]).size() >= 2 &&
                    builder.is_floats(group.head.outputs[0]);
  if (!fits) return false;
  auto row = bias_row(builder, group, kernel.beta, y.back());
  if (!row.possible) return false;
  LastProductEmitter(builder, group, kernel, std::move(row.values)).run();
  return true;
}

}  // namespace hyps::engine
