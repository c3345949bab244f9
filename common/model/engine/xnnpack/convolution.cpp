#include "common/model/engine/xnnpack/convolution.hpp"

#include <fmt/format.h>
#include <xnnpack.h>

#include <algorithm>
#include <cstdlib>
#include <exception>
#include <mutex>
#include <new>
#include <stdexcept>

#include "common/model/engine/xnnpack/loops.hpp"

// Debian 13's release has this flag; a shape and a place are told to it by two calls instead of
// one.
#ifdef XNN_FLAG_TRANSIENT_INDIRECTION_BUFFER
#define HYPS_XNNPACK_2024
#endif

namespace hyps::engine {
namespace {

void require_success(xnn_status status, const char* what) {
  if (status == xnn_status_success) return;
  if (status == xnn_status_out_of_memory) throw std::bad_alloc();
  throw std::runtime_error(fmt::format("XNNPACK could not {} a convolution (status {})", what,
                                       static_cast<int>(status)));
}

// XNNPACK does not say where it packs the weights, so its allocations are recorded meanwhile.
using Allocations = std::vector<std::span<const std::byte>>;
thread_local Allocations* recorded_allocations = nullptr;

void* allocate_aligned(void* /*context*/, std::size_t alignment, std::size_t bytes) {
  void* memory = nullptr;
  if (::posix_memalign(&memory, std::max(alignment, sizeof(void*)), bytes) != 0) return nullptr;
  // An exception must not pass through XNNPACK, so the record does not grow.
  if (recorded_allocations != nullptr &&
      recorded_allocations->size() < recorded_allocations->capacity())
    recorded_allocations->emplace_back(static_cast<const std::byte*>(memory), bytes);
  return memory;
}

void deallocate(void* /*context*/, void* memory) {
  if (recorded_allocations != nullptr)
    std::erase_if(*recorded_allocations, [&](const auto& one) { return one.data() == memory; });
  std::free(memory);
}

void start_library() {
  static const xnn_allocator kAllocator{
      nullptr,
      [](void*, std::size_t bytes) { return std::malloc(bytes); },
      [](void*, void* memory, std::size_t bytes) { return std::realloc(memory, bytes); },
      deallocate,
      allocate_aligned,
      deallocate};
  static const xnn_status started = xnn_initialize(&kAllocator);
  require_success(started, "be started for");
}

std::uint32_t narrow(std::int64_t value) { return static_cast<std::uint32_t>(value); }
std::size_t size(std::int64_t value) { return static_cast<std::size_t>(value); }

// Calls make(&made), and sets `packed` to where the operator has put its weights.
template <typename Make>
xnn_operator_t recorded(std::span<const std::byte>& packed, const Make& make) {
  constexpr std::size_t kMaxAllocations = 16;
  start_library();
  xnn_operator_t made = nullptr;
  Allocations allocations;
  allocations.reserve(kMaxAllocations);
  recorded_allocations = &allocations;
  const xnn_status status = make(&made);
  recorded_allocations = nullptr;
  require_success(status, "make");
  // Apart from the operator and its weights, there is at most a row of zeros for the padding.
  for (const auto& one : allocations) {
    if (one.data() != reinterpret_cast<const std::byte*>(made) && one.size() > packed.size())
      packed = one;
  }
  return made;
}

// The functions for each element type take the same arguments before and after their own.
template <typename Create, typename... Own>
xnn_operator_t create(std::span<const std::byte>& packed, Create* function,
                      const ConvolutionForm& form, Own... own) {
  const std::uint32_t flags = form.is_half ? XNN_FLAG_FP32_STATIC_WEIGHTS : 0;
  return recorded(packed, [&](xnn_operator_t* made) {
    return function(
        narrow(form.pads_begin.height), narrow(form.pads_end.width), narrow(form.pads_end.height),
        narrow(form.pads_begin.width), narrow(form.kernel.height), narrow(form.kernel.width),
        narrow(form.strides.height), narrow(form.strides.width), narrow(form.dilations.height),
        narrow(form.dilations.width), narrow(form.groups), size(form.inputs), size(form.outputs),
        size(form.x_stride), size(form.y_stride), own..., flags,
#ifdef HYPS_XNNPACK_2024
        nullptr, nullptr,
#endif
        made);
  });
}

// Per-channel scales, because only those kernels round alike on all processors.
#ifdef HYPS_XNNPACK_2024
constexpr auto* kCreateInteger = xnn_create_convolution2d_nhwc_qs8_qc8w;
constexpr auto* kSetUpInteger = xnn_setup_convolution2d_nhwc_qs8_qc8w;
#else
constexpr auto* kCreateInteger = xnn_create_convolution2d_nhwc_qc8;
constexpr auto* kSetUpInteger = xnn_setup_convolution2d_nhwc_qc8;
#endif

}  // namespace

ConvolutionForm::Plane ConvolutionForm::y() const {
  const auto along = [&](std::int64_t Plane::*axis) {
    const auto reach = (kernel.*axis - 1) * dilations.*axis + 1;
    return (x.*axis + pads_begin.*axis + pads_end.*axis - reach) / strides.*axis + 1;
  };
  return {along(&Plane::height), along(&Plane::width)};
}

bool ConvolutionForm::reads_pixels_as_they_lie() const {
  return kernel.height * kernel.width * strides.height * strides.width == 1 &&
         pads_begin.height + pads_begin.width + pads_end.height + pads_end.width == 0;
}

void Convolution::Delete::operator()(xnn_operator* op) const { (void)xnn_delete_operator(op); }

Convolution::Convolution(const ConvolutionForm& form, const float* weights, const float* bias)
    : form_(form),
      operator_(form.is_half ? create(packed_weights_, xnn_create_convolution2d_nhwc_f16, form,
                                      weights, bias, form.least, form.most)
                             : create(packed_weights_, xnn_create_convolution2d_nhwc_f32, form,
                                      weights, bias, form.least, form.most)) {}

Convolution::Convolution(const ConvolutionForm& form, const std::int8_t* weights,
                         const Requantisation& with)
    : form_(form),
      is_integer_(true),
      operator_(create(packed_weights_, kCreateInteger, form,
                       static_cast<std::int8_t>(with.input_zero_point), 1.0F,
                       with.multipliers.data(), weights, with.biases.data(),
                       static_cast<std::int8_t>(with.output_zero_point), 1.0F,
                       std::int8_t{INT8_MIN}, std::int8_t{INT8_MAX})) {}

Convolution::Convolution(const ConvolutionForm& form, [[maybe_unused]] const std::int8_t* weights,
                         [[maybe_unused]] const float* biases, [[maybe_unused]] const float* scales)
    : form_(form),
      is_integer_(true),
      is_dynamic_(true),
      operator_(recorded(packed_weights_, [&]([[maybe_unused]] xnn_operator_t* made) {
#ifdef HYPS_XNNPACK_2024
        static_assert(sizeof(RowScale) == sizeof(xnn_quantization_params) &&
                      RowScale::kSpare >= XNN_EXTRA_QUANTIZATION_PARAMS);
        return xnn_create_fully_connected_nc_qd8_f32_qc8w(
            size(form.inputs), size(form.outputs), size(form.x_stride), size(form.y_stride), scales,
            weights, biases, form.least, form.most, 0, nullptr, nullptr, made);
#else
        return xnn_status_unsupported_parameter;
#endif
      })) {
}

// Tells the operator where its maps are and makes the table for them.
void Convolution::shape(const ConvolutionForm::Plane& x, std::int64_t images, const void* from,
                        void* to) {
  const auto threads = LoopsOn::threads();
#ifdef HYPS_XNNPACK_2024
  if (is_dynamic_) {
    require_success(
        xnn_reshape_fully_connected_nc_qd8_f32_qc8w(operator_.get(), size(x.width), threads),
        "shape");
    return require_success(
        xnn_setup_fully_connected_nc_qd8_f32_qc8w(
            operator_.get(), static_cast<const std::int8_t*>(from), static_cast<float*>(to),
            reinterpret_cast<const xnn_quantization_params*>(row_scales_)),
        "place");
  }
  std::size_t bytes = 0;
  std::size_t alignment = 1;
  const auto reshape = is_integer_     ? xnn_reshape_convolution2d_nhwc_qs8_qc8w
                       : form_.is_half ? xnn_reshape_convolution2d_nhwc_f16
                                       : xnn_reshape_convolution2d_nhwc_f32;
  require_success(reshape(operator_.get(), size(images), size(x.height), size(x.width), &bytes,
                          &alignment, nullptr, nullptr, threads),
                  "shape");
  workspace_.resize(bytes + alignment);
  void* workspace = workspace_.data();
  auto room = workspace_.size();
  std::align(alignment, bytes, workspace, room);
  const auto set_up = [&](auto* function, auto* input, auto* output) {
    return function(operator_.get(), workspace, input, output);
  };
#else
  const auto set_up = [&](auto* function, auto* input, auto* output) {
    return function(operator_.get(), size(images), size(x.height), size(x.width), input, output,
                    threads);
  };
#endif
  require_success(is_integer_ ? set_up(kSetUpInteger, static_cast<const std::int8_t*>(from),
                                       static_cast<std::int8_t*>(to))
                  : form_.is_half
                      ? set_up(xnn_setup_convolution2d_nhwc_f16, from, to)
                      : set_up(xnn_setup_convolution2d_nhwc_f32, static_cast<const float*>(from),
                               static_cast<float*>(to)),
                  "place");
}

// XNNPACK reads all weights for every few pixels. Weights that exceed a core's share of a Pi's
// cache are therefore used block by block, on a band of inputs that stays in the cache.
Blocking Convolution::blocking(const Finish& finish) const {
  constexpr std::int64_t kCachedWeights = 96 << 10;
  constexpr std::int64_t kBlockWeights = 48 << 10;
  constexpr std::int64_t kBandInputs = 112 << 10;
  constexpr std::int64_t kBandOutputs = 8 << 10;  // These stay in the first-level cache.
  const std::int64_t element = is_integer_ ? 1 : form_.is_half ? 2 : 4;
  const auto [height, width] = form_.y();
  const std::int64_t pixels = form_.images * height * width;
  const std::int64_t channels = form_.groups * form_.outputs;
  const std::int64_t filter = form_.kernel.height * form_.kernel.width * form_.inputs * element;
  const auto fitting = [](std::int64_t bytes, std::int64_t each) {
    return std::max<std::int64_t>(bytes / each, 1);
  };
  if (filter * form_.outputs <= kCachedWeights) {
    return {pixels,   channels,
            width,    fitting(kBandOutputs, channels * (is_dynamic_ ? 4 : element)),
            channels, finish};
  }
  const std::int64_t advance = form_.strides.height * form_.strides.width * form_.inputs * element;
  const std::int64_t bands = (pixels - 1) / fitting(kBandInputs, std::min(advance, filter)) + 1;
  const std::int64_t units = fitting(kBlockWeights, filter * Blocking::kBlockUnit);
  return {pixels, channels, width, (pixels - 1) / bands + 1, units * Blocking::kBlockUnit, finish};
}

void Convolution::run(const void* x, void* y, Pool& pool, const Finish& finish) {
  const LoopsOn loops(pool);
  shape(form_.x, form_.images, x, y);
  // Exceptions must not pass through XNNPACK, which is written in C.
  std::once_flag has_failed;
  std::exception_ptr failure;
  const Finish guarded = [&](const cnn::Range& pixels, const cnn::Range& channels) {
    try {
      finish(pixels, channels);
    } catch (...) {
      std::call_once(has_failed, [&] { failure = std::current_exception(); });
    }
  };
  LoopsOn::run(blocking(guarded), [&] {
    require_success(xnn_run_operator(operator_.get(), LoopsOn::threads()), "run");
  });
  if (failure) std::rethrow_exception(failure);
  if (keeps_table(form_)) return;
  const auto extent = [](std::int64_t kernel, std::int64_t dilation) {
    return (kernel - 1) * dilation + 1;
  };
  // The table of an image of one window is as small as one can be.
  shape({extent(form_.kernel.height, form_.dilations.height),
         extent(form_.kernel.width, form_.dilations.width)},
        1, x, y);
}

std::size_t Convolution::table_bytes(const ConvolutionForm& form) {
  if (form.reads_pixels_as_they_lie()) return 0;
  const auto [height, width] = form.y();
  return size(height * width * form.kernel.height * form.kernel.width) * sizeof(void*);
}

bool Convolution::keeps_table(const ConvolutionForm& form) {
  // fp16 spends the memory that its smaller maps save on time.
  const std::size_t small = std::size_t{form.is_half ? 2048U : 64U} << 10U;
  const auto map = size(form.x.height * form.x.width * form.groups * form.inputs) * sizeof(float);
  return table_bytes(form) <= std::max(small, map / 4);
}

bool Convolution::has_fp16() {
  static const bool kHasKernels = [] {
    try {
      ConvolutionForm form;
      form.most = 1;
      form.is_half = true;
      const float weight = 1;
      const Convolution trial(form, &weight, nullptr);
      return true;
    } catch (const std::runtime_error&) {
      return false;
    }
  }();
  return kHasKernels;
}

bool Convolution::has_dynamic() {
#ifdef HYPS_XNNPACK_2024
  return true;
#else
  return false;
#endif
}

std::string Convolution::library() {
#ifdef HYPS_XNNPACK_2024
  return "XNNPACK 2024";
#else
  return "XNNPACK 2022";
#endif
}

}  // namespace hyps::engine
