#include "common/model/engine/integer/multiplier.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/auxv.h>

#include <algorithm>
#include <cmath>
#include <stdexcept>

#include "common/model/engine/onednn/one_thread.hpp"
#include "common/model/engine/xnnpack/convolution.hpp"

namespace hyps::engine {
namespace {

bool has_isa(dnnl::cpu_isa set) {
  const auto all = static_cast<unsigned>(dnnl::get_effective_cpu_isa());
  return (all & static_cast<unsigned>(set)) == static_cast<unsigned>(set);
}

class OneDnnMultiplier final : public Multiplier {
 public:
  OneDnnMultiplier(Builder& builder, const Sizes& sizes) : engine_(builder.engine()) {
    using Type = dnnl::memory::data_type;
    using Tag = dnnl::memory::format_tag;
    const auto& [rows, depth, columns] = sizes;
    dnnl::primitive_attr attributes;
    attributes.set_scratchpad_mode(dnnl::scratchpad_mode::user);
    // Only with these instructions does the matrix product keep its weights packed.
    if (has_isa(dnnl::cpu_isa::avx512_core_vnni)) {
      plain_ = Desc({depth, columns}, Type::s8, Tag::ba);
      adopt(builder,
            form_of<dnnl::matmul>(engine_, attributes, Desc({rows, depth}, Type::u8, Tag::ab),
                                  Desc({depth, columns}, Type::s8, Tag::any),
                                  Desc({rows, columns}, Type::s32, Tag::ab)));
    } else {
      plain_ = Desc({columns, depth, 1, 1}, Type::s8, Tag::oihw);
      const dnnl::memory::dims ones{1, 1};
      const dnnl::memory::dims zeros{0, 0};
      adopt(builder,
            form_of<dnnl::convolution_forward>(
                engine_, attributes, dnnl::prop_kind::forward_inference,
                dnnl::algorithm::convolution_direct, Desc({1, depth, 1, rows}, Type::u8, Tag::nhwc),
                Desc({columns, depth, 1, 1}, Type::s8, Tag::any),
                Desc({1, columns, 1, rows}, Type::s32, Tag::nhwc), ones, zeros, zeros));
    }
  }

  [[nodiscard]] std::size_t packed_bytes() const override { return packed_.get_size(); }
  [[nodiscard]] std::size_t scratch_bytes() const override { return scratch_bytes_; }

  void pack(std::span<const std::int8_t> weights, std::byte* to) const override {
    reorder_weights(engine_, weights, plain_, to, packed_);
  }

  void multiply(const std::byte* rows, const std::byte* packed, std::int32_t* sums,
                std::byte* scratch, int lane) override {
    const OneThread one_thread;
    auto& [stream, arguments] = lanes_[static_cast<std::size_t>(lane)];
    arguments[DNNL_ARG_SRC].set_data_handle(const_cast<std::byte*>(rows));
    arguments[DNNL_ARG_WEIGHTS].set_data_handle(const_cast<std::byte*>(packed));
    arguments[DNNL_ARG_DST].set_data_handle(sums);
    arguments[DNNL_ARG_SCRATCHPAD].set_data_handle(scratch);
    primitive_.execute(stream, arguments);
  }

 private:
  struct Lane {
    dnnl::stream stream;
    PrimitiveStep::Arguments arguments;
  };

  template <typename Form>
  void adopt(Builder& builder, const Form& form) {
    if (!form) throw std::runtime_error("oneDNN has no int8 product for this processor");
    primitive_ = dnnl::primitive(form);
    packed_ = form.weights_desc();
    scratch_bytes_ = form.scratchpad_desc().get_size();
    qualify_by_layout(builder, packed_);
    const auto unbound = [&](const Desc& desc) {
      return dnnl::memory(desc, engine_, DNNL_MEMORY_NONE);
    };
    for (int lane = 0; lane < builder.lanes(); ++lane) {
      lanes_.push_back({dnnl::stream(engine_),
                        {{DNNL_ARG_SRC, unbound(form.src_desc())},
                         {DNNL_ARG_WEIGHTS, unbound(packed_)},
                         {DNNL_ARG_DST, unbound(form.dst_desc())},
                         {DNNL_ARG_SCRATCHPAD, unbound(form.scratchpad_desc())}}});
    }
  }

  dnnl::engine engine_;
  dnnl::primitive primitive_;
  Desc plain_;
  Desc packed_;
  std::size_t scratch_bytes_ = 0;
  std::vector<Lane> lanes_;
};

class FloatMultiplier final : public Multiplier {
 public:
  explicit FloatMultiplier(const Sizes& sizes) {
    form_.x.width = sizes.rows;
    form_.inputs = form_.x_stride = sizes.depth;
    form_.outputs = form_.y_stride = sizes.columns;
    form_.least = -INFINITY;
    form_.most = INFINITY;
  }

  [[nodiscard]] std::size_t packed_bytes() const override {
    return static_cast<std::size_t>(form_.inputs * form_.outputs);
  }
  [[nodiscard]] std::size_t scratch_bytes() const override {
    const std::int64_t maps = form_.x.width * (form_.inputs + form_.outputs);
    return (packed_bytes() + static_cast<std::size_t>(maps)) * sizeof(float);
  }

  void pack(std::span<const std::int8_t> weights, std::byte* to) const override {
    std::ranges::copy(std::as_bytes(weights), to);
  }

  void multiply(const std::byte* rows, const std::byte* packed, std::int32_t* sums,
                std::byte* scratch, int /*lane*/) override {
    auto* x = reinterpret_cast<float*>(scratch);
    float* weights =
        std::copy_n(reinterpret_cast<const std::uint8_t*>(rows), form_.x.width * form_.inputs, x);
    float* y = std::copy_n(reinterpret_cast<const std::int8_t*>(packed), packed_bytes(), weights);
    Pool this_thread(1);
    Convolution(form_, weights, nullptr).run(x, y, this_thread);
    std::transform(y, y + form_.x.width * form_.outputs, sums,
                   [](float sum) { return static_cast<std::int32_t>(sum); });
  }

 private:
  ConvolutionForm form_;
};

}  // namespace

void reorder_weights(const dnnl::engine& engine, std::span<const std::int8_t> weights,
                     const Desc& plain, std::byte* to, const Desc& packed) {
  dnnl::memory source(plain, engine, const_cast<std::int8_t*>(weights.data()));
  dnnl::memory target(packed, engine, to);
  dnnl::stream stream(engine);
  dnnl::reorder(source, target).execute(stream, source, target);
  stream.wait();
}

void qualify_by_layout(Builder& builder, const Desc& packed) {
  std::vector<std::int64_t> layout;
  append_layout(packed, layout);
  builder.qualify_constants(fmt::format("{}", fmt::join(layout, " ")));
}

bool has_dot_products() {
#if defined(__aarch64__)
  return (::getauxval(AT_HWCAP) & HWCAP_ASIMDDP) != 0;
#else
  return has_isa(dnnl::cpu_isa::avx512_core_vnni) ||
         dnnl::get_effective_cpu_isa() == dnnl::cpu_isa::avx2_vnni;
#endif
}

std::unique_ptr<Multiplier> onednn_multiplier(Builder& builder, const Multiplier::Sizes& sizes) {
  return std::make_unique<OneDnnMultiplier>(builder, sizes);
}

std::unique_ptr<Multiplier> float_multiplier(const Multiplier::Sizes& sizes) {
  return std::make_unique<FloatMultiplier>(sizes);
}

}  // namespace hyps::engine
