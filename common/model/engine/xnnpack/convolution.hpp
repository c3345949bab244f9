// XNNPACK's convolution. The only file that knows the library: its calls differ between releases.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "common/model/cnn/region.hpp"
#include "common/model/engine/pool.hpp"

struct xnn_operator;

namespace hyps::engine {

struct Blocking;

// Maps lie with their channels innermost; a stride is the elements from one pixel to the next.
struct ConvolutionForm {
  struct Plane {
    std::int64_t height = 1;
    std::int64_t width = 1;
  };
  std::int64_t images = 1;
  Plane x;
  Plane kernel;
  Plane strides;
  Plane dilations;
  Plane pads_begin{0, 0};
  Plane pads_end{0, 0};
  std::int64_t groups = 1;
  std::int64_t inputs = 1;   // of a group
  std::int64_t outputs = 1;  // of a group
  std::int64_t x_stride = 1;
  std::int64_t y_stride = 1;
  float least = 0;  // results are cut off at
  float most = 0;
  bool is_half = false;  // The maps and the arithmetic are fp16.

  [[nodiscard]] Plane y() const;
  [[nodiscard]] bool reads_pixels_as_they_lie() const;
};

// The parameters of an integer convolution, besides its weights.
struct Requantisation {
  int input_zero_point = 0;
  int output_zero_point = 0;
  std::vector<std::int32_t> biases;
  std::vector<float> multipliers;
};

// What one row of 8-bit levels stands for. XNNPACK has the same layout.
struct RowScale {
  static constexpr std::int64_t kSpare = 16;  // XNNPACK reads up to so many beyond the last.

  std::int32_t zero_point = 0;
  float scale = 1;
};

class Convolution {
 public:
  // Packs the weights, [groups * outputs][kernel][inputs], and the bias, which may be null.
  Convolution(const ConvolutionForm& form, const float* weights, const float* bias);
  // The same between maps of int8 levels (cnn::IntegerConvKernel). The form's limits do not apply.
  Convolution(const ConvolutionForm& form, const std::int8_t* weights, const Requantisation& with);
  // The same from int8 rows to floats (cnn::DynamicKernel). REQUIRES: has_dynamic(), and the form
  // is that of a matrix product.
  Convolution(const ConvolutionForm& form, const std::int8_t* weights, const float* biases,
              const float* scales);
  // Of the rows in the next run.
  void set_row_scales(const RowScale* scales) { row_scales_ = scales; }
  // Reads up to 16 bytes beyond x. Calls `finish` for each part of y while it is in the cache.
  using Finish = std::function<void(const cnn::Range& pixels, const cnn::Range& channels)>;
  void run(
      const void* x, void* y, Pool& pool, const Finish& finish = [](auto&, auto&) {});

  // The library's own copy of the weights and the bias.
  [[nodiscard]] std::span<const std::byte> packed_weights() const { return packed_weights_; }

  // XNNPACK keeps a table of where each output pixel finds its inputs. Those that are large beside
  // the map are made anew for each run: that takes a hundredth of its time, and many layers' would
  // fill a small memory.
  static std::size_t table_bytes(const ConvolutionForm& form);
  static bool keeps_table(const ConvolutionForm& form);
  // The release, as far as results may differ by it.
  static std::string library();
  // Whether it has fp16 kernels for this processor. Those for x86 are no faster than fp32.
  static bool has_fp16();
  // Debian 12's release has no product with a scale for each row.
  static bool has_dynamic();

 private:
  void shape(const ConvolutionForm::Plane& x, std::int64_t images, const void* from, void* to);
  [[nodiscard]] Blocking blocking(const Finish& finish) const;

  struct Delete {
    void operator()(xnn_operator* op) const;
  };
  ConvolutionForm form_;
  bool is_integer_ = false;
  bool is_dynamic_ = false;
  const RowScale* row_scales_ = nullptr;
  std::span<const std::byte> packed_weights_;  // Creating the operator sets it.
  std::unique_ptr<xnn_operator, Delete> operator_;
  std::vector<std::byte> workspace_;  // sums of depthwise windows that take several passes
};

}  // namespace hyps::engine
