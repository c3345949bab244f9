#include "common/model/engine/native/attention.hpp"

#include <algorithm>
#include <cmath>

#include "common/model/cnn/ops/support/position.hpp"
#include "common/model/engine/executor/own_convolution.hpp"
#include "common/model/engine/native/kernels.hpp"

namespace hyps::engine {
namespace {

// The scores of so many queries stay in a core's cache. There are fewer if the keys are very many.
std::int64_t queries_per_block(std::int64_t floats_per_query) {
  constexpr std::int64_t kMaxQueries = 32;
  constexpr std::int64_t kMaxFloats = std::int64_t{128} << 10U;
  return std::clamp<std::int64_t>(kMaxFloats / floats_per_query, 1, kMaxQueries);
}

// The position in a broadcast operand for each index of the axes [begin, end) of `view`.
std::vector<std::int64_t> broadcast_offsets(const cnn::Shape& operand, const cnn::Shape& view,
                                            std::size_t begin, std::size_t end) {
  const cnn::Shape strides = cnn::ops::broadcast_strides(operand, view);
  std::vector<std::int64_t> offsets{0};
  for (std::size_t axis = begin; axis < end; ++axis) {
    std::vector<std::int64_t> finer;
    for (const std::int64_t offset : offsets) {
      for (std::int64_t i = 0; i < view[axis]; ++i) finer.push_back(offset + i * strides[axis]);
    }
    offsets = std::move(finer);
  }
  return offsets;
}

// One row-major matrix for each head.
struct HeadMatrices {
  HeadMatrices(Builder& builder, const cnn::Attention::Matrix& matrix, const cnn::Shape& heads) {
    const cnn::Shape& shape = builder.shape(matrix.name);
    const std::size_t last = shape.size() - 1;
    cnn::Shape strides = strides_of(plain_desc(shape));
    if (matrix.is_transposed) {
      strides[last - 1] = 1;
      strides[last] = shape[last - 1];
    }
    place = matrix.is_transposed ? builder.place_as(matrix.name, strided_desc(shape, strides))
                                 : builder.place_plain(matrix.name);
    columns = shape[matrix.is_transposed ? last - 1 : last];
    offsets = broadcast_offsets({shape.begin(), shape.end() - 2}, heads, 0, heads.size());
    for (std::int64_t& offset : offsets) offset *= shape[last - 1] * shape[last];
  }

  [[nodiscard]] const float* of(const Addresses& addresses, std::int64_t head) const {
    return address_of(place, addresses) + offsets[static_cast<std::size_t>(head)];
  }

  Place place;
  std::int64_t columns = 0;
  std::vector<std::int64_t> offsets;
};

// Scales, biases or masks a row of scores.
class ScoreAdjuster {
 public:
  using Kind = cnn::Attention::Adjustment::Kind;

  ScoreAdjuster(Builder& builder, const cnn::Attention::Adjustment& adjustment, std::int64_t keys)
      : kind_(adjustment.kind),
        filler_(adjustment.filler),
        place_(kind_ >= Kind::fill_if ? Place{builder.bytes_of(adjustment.operand), {}}
                                      : builder.place_plain(adjustment.operand)) {
    const cnn::Shape& view = adjustment.view;
    const cnn::Shape& shape = builder.shape(adjustment.operand);
    std::size_t first_key_axis = view.size();
    for (std::int64_t count = 1; count < keys;) count *= view[--first_key_axis];
    rows_ = broadcast_offsets(shape, view, 0, first_key_axis);
    keys_ = broadcast_offsets(shape, view, first_key_axis, view.size());
  }

  [[nodiscard]] BufferId buffer() const { return place_.buffer; }

  void adjust(const Addresses& addresses, std::int64_t row, float* scores) const {
    const std::int64_t offset = rows_[static_cast<std::size_t>(row)];
    if (kind_ >= Kind::fill_if) {
      const bool fills = kind_ == Kind::fill_if;
      return combine(scores, address_of<std::uint8_t>(place_, addresses) + offset,
                     [=, filler = filler_](float x, std::uint8_t is) {
                       return (is != 0) == fills ? filler : x;
                     });
    }
    const float* operand = address_of(place_, addresses) + offset;
    if (kind_ == Kind::add) return combine(scores, operand, std::plus());
    if (kind_ == Kind::subtract) return combine(scores, operand, std::minus());
    if (kind_ == Kind::multiply) return combine(scores, operand, std::multiplies());
    combine(scores, operand, std::divides());
  }

 private:
  template <typename Element, typename Function>
  void combine(float* scores, const Element* operand, const Function& f) const {
    const std::size_t count = keys_.size();
    if (keys_.back() == 0) {
      const Element only = *operand;
      for (std::size_t i = 0; i < count; ++i) scores[i] = f(scores[i], only);
    } else if (keys_.back() == std::ssize(keys_) - 1) {
      for (std::size_t i = 0; i < count; ++i) scores[i] = f(scores[i], operand[i]);
    } else {
      for (std::size_t i = 0; i < count; ++i) scores[i] = f(scores[i], operand[keys_[i]]);
    }
  }

  Kind kind_;
  float filler_;
  Place place_;
  std::vector<std::int64_t> rows_;
  std::vector<std::int64_t> keys_;
};

class AttentionStep : public Step {
 public:
  AttentionStep(Builder& builder, const cnn::Attention& attention)
      : heads_(attention.scores.begin(), attention.scores.end() - 2),
        query_count_(attention.scores[heads_.size()]),
        queries_(builder, attention.queries, heads_),
        keys_(builder, attention.keys, heads_),
        values_(builder, attention.values, heads_),
        block_(queries_per_block(keys_.columns + values_.columns)),
        clears_nan_(attention.clears_nan),
        transposes_(attention.result.is_transposed) {
    for (const auto& adjustment : attention.adjustments)
      adjusters_.emplace_back(builder, adjustment, keys_.columns);
    const std::string& result = attention.result.name;
    result_ = builder.define(result, plain_desc(builder.shape(result)));
    const auto floats = static_cast<std::size_t>(builder.lanes() * floats_per_lane());
    scratch_.buffer = builder.scratch(floats * sizeof(float));
  }

  [[nodiscard]] std::vector<BufferId> buffers() const {
    std::vector<BufferId> used{queries_.place.buffer, keys_.place.buffer, values_.place.buffer,
                               result_.buffer, scratch_.buffer};
    for (const ScoreAdjuster& adjuster : adjusters_) used.push_back(adjuster.buffer());
    return used;
  }

  void run(const Addresses& addresses, Pool& pool, Weights& /*weights*/) override {
    const std::int64_t blocks = (query_count_ + block_ - 1) / block_;
    pool.run(static_cast<int>(cnn::element_count(heads_) * blocks), [&](int piece, int lane) {
      const std::int64_t first = piece % blocks * block_;
      compute(addresses, piece / blocks, {first, std::min(first + block_, query_count_)},
              address_of(scratch_, addresses) + lane * floats_per_lane());
    });
  }

 private:
  [[nodiscard]] std::int64_t floats_per_lane() const {
    return block_ * (keys_.columns + values_.columns);
  }

  void compute(const Addresses& addresses, std::int64_t head, cnn::Range rows,
               float* scores) const {
    const std::int64_t count = rows.size();
    const std::int64_t keys = keys_.columns;
    const std::int64_t width = values_.columns;
    multiply_matrices(count, queries_.columns, keys, scores,
                      queries_.of(addresses, head) + rows.begin * queries_.columns,
                      keys_.of(addresses, head));
    for (std::int64_t i = 0; i < count; ++i) {
      for (const ScoreAdjuster& adjuster : adjusters_)
        adjuster.adjust(addresses, head * query_count_ + rows.begin + i, scores + i * keys);
    }
    softmax_rows(scores, count, keys);
    if (clears_nan_) {
      for (float& x : std::span(scores, static_cast<std::size_t>(count * keys)))
        x = std::isnan(x) ? 0 : x;
    }
    float* result = address_of(result_, addresses) + head * query_count_ * width;
    float* block = transposes_ ? scores + block_ * keys : result + rows.begin * width;
    multiply_matrices(count, keys, width, block, scores, values_.of(addresses, head));
    for (std::int64_t j = 0; transposes_ && j < width; ++j) {
      for (std::int64_t i = 0; i < count; ++i)
        result[j * query_count_ + rows.begin + i] = block[i * width + j];
    }
  }

  cnn::Shape heads_;  // All axes before those of the queries and the keys.
  std::int64_t query_count_;
  HeadMatrices queries_;
  HeadMatrices keys_;
  HeadMatrices values_;
  std::int64_t block_;  // In queries.
  bool clears_nan_;
  bool transposes_;
  std::vector<ScoreAdjuster> adjusters_;
  Place result_;
  Place scratch_;
};

}  // namespace

Attentions take_attentions(const cnn::Graph& graph, Program& program) {
  Attentions attentions;
  for (cnn::Attention& attention : cnn::find_attentions(graph)) {
    Operation& last = program[attention.nodes.back()].head;
    last.kernel = cnn::ReferenceKernel{};  // Nothing is fused with that.
    last.inputs = attention.inputs();
    attentions.emplace(last.node, std::move(attention));
  }
  return attentions;
}

void emit_attention(Builder& builder, const cnn::Attention& attention) {
  auto step = std::make_unique<AttentionStep>(builder, attention);
  const std::vector<BufferId> used = step->buffers();
  builder.add(std::move(step), used, "attention");
}

}  // namespace hyps::engine
