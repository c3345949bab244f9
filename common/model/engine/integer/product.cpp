#include "common/model/engine/integer/product.hpp"

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <numeric>

#include "common/model/engine/arena.hpp"
#include "common/model/engine/executor/pieces.hpp"
#include "common/model/engine/integer/multiplier.hpp"

namespace hyps::engine {
namespace {

constexpr std::int64_t kPanelUnit = 64;  // oneDNN computes 6 rows and 64 columns in registers.
constexpr std::int64_t kBandUnit = 6;
constexpr std::int64_t kDepthUnit = 4;
constexpr std::int64_t kStepBytes = 2 << 20;

std::int64_t parts_of(std::int64_t count, std::int64_t unit) { return (count + unit - 1) / unit; }
std::size_t aligned_bytes(std::int64_t count) { return round_up(static_cast<std::size_t>(count)); }

std::int64_t depth_of(const cnn::Tensor& weights) {
  return cnn::element_count(weights.shape) / weights.shape[0];
}

// Writes one output channel in the order [tap][input].
void order_by_tap(const cnn::Tensor& weights, std::int64_t output, std::int8_t* to) {
  const std::int64_t inputs = weights.shape[1];
  const std::int64_t taps = depth_of(weights) / inputs;
  const std::int8_t* filter = weights.values<std::int8_t>().data() + output * inputs * taps;
  for (std::int64_t tap = 0; tap < taps; ++tap) {
    for (std::int64_t c = 0; c < inputs; ++c) *to++ = filter[c * taps + tap];
  }
}

class ProductStep final : public Step {
 public:
  ProductStep(Builder& builder, Int8Library library, Windows windows, const cnn::Tensor& weights,
              const cnn::Range& outputs, FinishPatch finish)
      : windows_(std::move(windows)),
        finish_(std::move(finish)),
        depth_(parts_of(windows_.depth, kDepthUnit) * kDepthUnit) {
    constexpr std::int64_t kPanelBytes = 256 << 10;
    const std::int64_t width = std::min(std::clamp(kPanelBytes / depth_ / kPanelUnit * kPanelUnit,
                                                   kPanelUnit, PatchSums::kMaxChannels),
                                        outputs.size());
    divide_work(builder.lanes(), width, outputs.size());
    std::size_t bytes = 0;
    for (std::int64_t first = outputs.begin; first < outputs.end; first += width) {
      const Multiplier::Sizes sizes{band_, depth_, std::min(width, outputs.end - first)};
      if (multipliers_.empty() || sizes.columns < width) {
        multipliers_.push_back(library == Int8Library::onednn ? onednn_multiplier(builder, sizes)
                                                              : float_multiplier(sizes));
      }
      Multiplier& multiplier = *multipliers_.back();
      const std::size_t sums = bytes + round_up(multiplier.packed_bytes());
      panels_.push_back({{first, first + sizes.columns}, &multiplier, bytes, sums});
      bytes = sums + aligned_bytes(sizes.columns * kSumBytes);
      lane_bytes_ = std::max(lane_bytes_, round_up(multiplier.scratch_bytes()));
    }
    weights_ = builder.constant(bytes, [&](std::byte* to) {
      std::fill_n(to, bytes, std::byte{0});
      for (const Panel& panel : panels_) pack(weights, panel, to);
    });
    streamed_ = {builder.buffers[weights_].constant};
    const auto reserve = [&](std::int64_t count) {
      return std::exchange(lane_bytes_, lane_bytes_ + aligned_bytes(count));
    };
    rows_at_ = reserve(band_ * depth_ + ByteRows::kSlack);
    sums_at_ = reserve(band_ * width * kSumBytes);
    scales_at_ = reserve(band_ * std::int64_t{sizeof(RowScale)});
    scratch_ = builder.scratch(static_cast<std::size_t>(builder.lanes()) * lane_bytes_);
  }

  [[nodiscard]] std::vector<BufferId> buffers() const {
    return {windows_.source, weights_, scratch_};
  }
  [[nodiscard]] std::vector<std::size_t> streams() const override { return streamed_; }

  void run(const Addresses& addresses, Pool& pool, Weights& weights) override {
    weights.before(streamed_);
    const std::int64_t shares = std::ssize(shares_);
    pool.run(static_cast<int>(parts_of(windows_.count, band_) * shares), [&](int piece, int lane) {
      const std::int64_t first = piece / shares * band_;
      compute(addresses, {first, std::min(first + band_, windows_.count)},
              shares_[static_cast<std::size_t>(piece % shares)], lane);
    });
    weights.after(streamed_);
  }

 private:
  static constexpr std::int64_t kSumBytes = sizeof(std::int32_t);

  struct Panel {
    cnn::Range outputs;
    Multiplier* multiplier = nullptr;
    std::size_t weights_at = 0;
    std::size_t sums_at = 0;
  };

  // A band and its sums stay in a core's cache. Each sum is computed by one call, so the division
  // may depend on the threads.
  void divide_work(std::int64_t lanes, std::int64_t width, std::int64_t columns) {
    constexpr std::int64_t kBandBytes = 320 << 10;
    constexpr std::int64_t kMaxRows = 264;
    constexpr std::int64_t kMinSharedRows = 24;
    const std::int64_t count = windows_.count;
    const std::int64_t panels = parts_of(columns, width);
    const double flops = 2 * static_cast<double>(count * depth_) * static_cast<double>(columns);
    const std::int64_t pieces = lanes == 1 ? 1 : std::min(2 * lanes, piece_count(flops / 4));
    const std::int64_t most =
        std::clamp(kBandBytes / (depth_ + width * kSumBytes), kBandUnit, kMaxRows);
    const std::int64_t bands =
        std::max(parts_of(count, most), std::min(pieces, count / kMinSharedRows));
    band_ = bands == 1 ? count : parts_of(parts_of(count, bands), kBandUnit) * kBandUnit;
    shares_ = ranges_of(panels, 1,
                        std::min(panels, parts_of(count < kMinSharedRows ? lanes : pieces, bands)));
  }

  void pack(const cnn::Tensor& weights, const Panel& panel, std::byte* to) const {
    std::vector<std::int8_t> plain(static_cast<std::size_t>(panel.outputs.size() * depth_));
    auto* sums = reinterpret_cast<std::int32_t*>(to + panel.sums_at);
    for (std::int64_t m = 0; m < panel.outputs.size(); ++m) {
      std::int8_t* filter = plain.data() + m * depth_;
      order_by_tap(weights, panel.outputs.begin + m, filter);
      sums[m] = std::accumulate(filter, filter + depth_, 0);
    }
    panel.multiplier->pack(plain, to + panel.weights_at);
  }

  // Rows beyond a short band, and bytes beyond a row, hold leftovers that no result depends on.
  void compute(const Addresses& addresses, const cnn::Range& pixels, const cnn::Range& share,
               int lane) const {
    std::byte* memory = addresses[scratch_] + static_cast<std::size_t>(lane) * lane_bytes_;
    const ByteRows rows{memory + rows_at_, depth_,
                        reinterpret_cast<RowScale*>(memory + scales_at_)};
    auto* sums = reinterpret_cast<std::int32_t*>(memory + sums_at_);
    const std::byte* packed = addresses[weights_];
    windows_.write(addresses, pixels, rows);
    for (std::int64_t i = share.begin; i < share.end; ++i) {
      const Panel& panel = panels_[static_cast<std::size_t>(i)];
      panel.multiplier->multiply(rows.data, packed + panel.weights_at, sums, memory, lane);
      finish_(addresses, {pixels, panel.outputs},
              {sums, reinterpret_cast<const std::int32_t*>(packed + panel.sums_at), rows.scales});
    }
  }

  const Windows windows_;
  const FinishPatch finish_;
  const std::int64_t depth_;
  std::int64_t band_ = 0;           // In rows.
  std::vector<cnn::Range> shares_;  // Of the panels. Each band has a piece for each.
  std::vector<std::unique_ptr<Multiplier>> multipliers_;
  std::vector<Panel> panels_;
  BufferId weights_ = 0;
  std::vector<std::size_t> streamed_;
  // A lane's memory begins with the multiplier's scratch.
  BufferId scratch_ = 0;
  std::size_t lane_bytes_ = 0;
  std::size_t rows_at_ = 0;
  std::size_t sums_at_ = 0;
  std::size_t scales_at_ = 0;
};

std::vector<cnn::Range> ranges_within(const cnn::Tensor& weights, std::int64_t bytes,
                                      std::int64_t unit) {
  const std::int64_t most = std::max(bytes / depth_of(weights) / unit * unit, unit);
  std::vector<cnn::Range> ranges;
  for (std::int64_t begin = 0; begin < weights.shape[0]; begin += most)
    ranges.push_back({begin, std::min(begin + most, weights.shape[0])});
  return ranges;
}

}  // namespace

// The oneDNN that comes with the newer XNNPACK misplaces weights in partial blocks.
Int8Library int8_library([[maybe_unused]] bool prefers_xnnpack) {
  if (Convolution::has_dynamic()) return Int8Library::xnnpack;
#if defined(__x86_64__)
  if (!prefers_xnnpack) return Int8Library::onednn;
#endif
  return Int8Library::floats;
}

bool is_exact_in_onednn(Builder& builder, const cnn::Tensor& weights) {
  constexpr int kLargestPair = INT16_MAX / UINT8_MAX;
  return has_dot_products() || builder.decide([&] {
    std::vector<std::int8_t> filter(static_cast<std::size_t>(depth_of(weights)));
    for (std::int64_t m = 0; m < weights.shape[0]; ++m) {
      order_by_tap(weights, m, filter.data());
      for (std::size_t k = 1; k < filter.size(); k += 2) {
        if (std::abs(filter[k - 1] + filter[k]) > kLargestPair) return false;
      }
    }
    return true;
  });
}

void add_product(Builder& builder, Int8Library library, const Windows& windows,
                 const cnn::Tensor& weights, const FinishPatch& finish,
                 const std::vector<BufferId>& buffers) {
  // Each step lays out the windows again, so a transformer's layers are better left whole.
  const bool is_whole = cnn::element_count(weights.shape) <= 2 * kStepBytes;
  const auto ranges = is_whole ? std::vector{cnn::Range{0, weights.shape[0]}}
                               : ranges_within(weights, kStepBytes, kPanelUnit);
  for (const cnn::Range& outputs : ranges) {
    auto step = std::make_unique<ProductStep>(builder, library, windows, weights, outputs, finish);
    std::vector<BufferId> used = step->buffers();
    used.insert(used.end(), buffers.begin(), buffers.end());
    builder.add(std::move(step), used,
                library == Int8Library::onednn ? "onednn int8" : "int8 as floats");
  }
}

// XNNPACK holds a copy of streamed weights while it runs.
std::vector<cnn::Range> step_ranges(const cnn::Tensor& weights) {
  return ranges_within(weights, kStepBytes, 16);
}

BufferId pack_int8(Builder& builder, const cnn::Tensor& weights, const cnn::Range& outputs) {
  const std::int64_t depth = depth_of(weights);
  return builder.constant(static_cast<std::size_t>(outputs.size() * depth), [&](std::byte* to) {
    for (std::int64_t m = outputs.begin; m < outputs.end; ++m, to += depth)
      order_by_tap(weights, m, reinterpret_cast<std::int8_t*>(to));
  });
}

}  // namespace hyps::engine
