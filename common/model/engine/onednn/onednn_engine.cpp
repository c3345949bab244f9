#include "common/model/engine/onednn/onednn_engine.hpp"

#include <fmt/format.h>

#include <cstdlib>
#include <string_view>

#include "common/model/engine/adaptive.hpp"
#include "common/model/engine/arithmetic.hpp"
#include "common/model/engine/executor/executable.hpp"
#include "common/model/engine/fp16/emitter.hpp"
#include "common/model/engine/fusion.hpp"
#include "common/model/engine/integer/emitter.hpp"
#include "common/model/engine/measured.hpp"
#include "common/model/engine/native/attention.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/onednn/kernels.hpp"
#include "common/model/engine/onednn/one_thread.hpp"
#include "common/model/engine/program.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

#if defined(__aarch64__)
#include <fmt/ranges.h>
#include <sys/auxv.h>
#endif

namespace hyps::engine {
namespace {

// Rises whenever the same graph is packed otherwise than before.
constexpr int kLayoutVersion = 14;

Kernels requested(Kernels kernels) {
  const char* name = std::getenv("HYPS_ENGINE");  // NOLINT(concurrency-mt-unsafe): nobody sets it
  return kernels == Kernels::automatic && name != nullptr ? kernels_named(name) : kernels;
}

bool chooses_xnnpack(Kernels kernels) {
  if (kernels != Kernels::automatic) return kernels == Kernels::xnnpack;
#if defined(__aarch64__)
  return (::getauxval(AT_HWCAP) & HWCAP_SVE) == 0;
#else
  return !kHasSoundConvolutions;
#endif
}

// On x86, fp16 is no faster than fp32. Naming XNNPACK enables it there, for trying its accuracy.
bool offers_fp16(Kernels kernels) {
#if defined(__aarch64__)
  return chooses_xnnpack(kernels) && (::getauxval(AT_HWCAP) & HWCAP_ASIMDHP) != 0 &&
         Convolution::has_fp16();
#else
  return kernels == Kernels::xnnpack && Convolution::has_fp16();
#endif
}

bool emit_fast(Builder& builder, const Group& group, bool xnnpack) {
  try {
    return std::visit(
        [&](const auto& kernel) {
          return (xnnpack && emit_last(builder, group, kernel)) ||
                 emit_native(builder, group, kernel) || emit(builder, group, kernel);
        },
        group.head.kernel);
  } catch (const dnnl::error& error) {
    if (error.status == dnnl_out_of_memory) throw;
    return false;  // not implemented for these shapes: the reference form is
  }
}

void emit_group(Builder& builder, const Group& group, bool xnnpack) {
  builder.label = builder.graph().nodes[group.head.node].name;
  if (emit_int8_product(builder, group, xnnpack) || emit_fast(builder, group, xnnpack)) return;
  if (!xnnpack && emit_fast(builder, group, true)) return;  // oneDNN has declined it.
  if (group.absorbed.empty()) {
    emit_native(builder, group, cnn::ReferenceKernel{});
    return;
  }
  emit_group(builder, {group.head, {}, {}, {}}, xnnpack);
  for (const auto& operation : group.absorbed) {
    emit_group(builder, {operation, {}, {}, {}}, xnnpack);
  }
}

// The names of the weights that a group's constants are made from.
std::vector<std::string> sources_of(const cnn::Graph& graph, const Group& group) {
  std::vector<std::string> names = group.head.inputs;
  for (const auto& operation : group.absorbed)
    names.insert(names.end(), operation.inputs.begin(), operation.inputs.end());
  std::erase_if(names, [&](const std::string& name) { return !graph.is_weight(name); });
  return names;
}

// A worn card may have changed a weight since it was verified.
Status verify_source(const KnownConstants& known, const std::string& name, const Blob& weight) {
  const auto found = known.sources.find(name);
  if (found == known.sources.end() || found->second == digest_of(weight.bytes())) return {};
  return Error{ErrorKind::corrupt, "its weights have changed on the disk"};
}

class OneDnnEngine : public Engine {
 public:
  explicit OneDnnEngine(const OneDnnOptions& options)
      : options_(options),
        xnnpack_(chooses_xnnpack(requested(options.kernels))),
        fp16_(offers_fp16(requested(options.kernels))),
        shared_(std::make_shared<Shared>(options.threads > 0 ? options.threads : usable_cpus())),
        engine_(dnnl::engine::kind::cpu, 0) {}

  Result<std::unique_ptr<Executable>> compile(const cnn::Graph& graph,
                                              const Packing& packing) override {
    if (graph.adapts)
      return compile_adaptive(std::make_unique<OneDnnEngine>(*this), graph, packing);
    if (ends_in_measured(graph)) return compile_measured(*this, graph, packing);
    const OneThread one_thread;
    try {
      shared_->arena.trim();  // packing needs memory, and nobody runs
      HYPS_TRY(auto program, lower(graph));
      const Residuals residuals = xnnpack_ ? Residuals::read : Residuals::overwritten;
      Attentions attentions;
      if (options_.fuse) {
        attentions = take_attentions(graph, program);
        program = fuse(graph, std::move(program), residuals);
      }
      Constants constants(packing, xnnpack_);
      Builder builder(graph, engine_, shared_->cores.lanes(), find_joins(graph, program),
                      constants);
      IntegerEmitter integers(builder, program, int8_library(xnnpack_));
      std::optional<Fp16Emitter> halves;
      if (fp16_ && graph.precision == cnn::Precision::fp16) halves.emplace(builder, program);
      for (const auto& group : program) {
        builder.label = graph.nodes[group.head.node].name;
        const std::vector<std::string> sources = sources_of(graph, group);
        constants.begin(fmt::format("{} {}", builder.label, fmt::join(sources, " ")));
        if (const auto attention = attentions.find(group.head.node);
            attention != attentions.end()) {
          emit_attention(builder, attention->second);
          continue;
        }
        const bool is_emitted = (halves && halves->emit(group)) || integers.emit(group);
        if (!is_emitted) emit_group(builder, group, xnnpack_);
        const bool has_reread = constants.has_reread();
        for (const std::string& name : sources) {
          const Blob& weight = graph.weights.at(name).data;
          if (has_reread) HYPS_CHECK(verify_source(*packing.known, name, weight));
          if (has_reread || constants.goes_to_file()) give_back(weight.bytes());
        }
      }
      constants.begin("");
      builder.keep_outputs();
      return std::unique_ptr<Executable>(std::make_unique<OneDnnExecutable>(
          graph, std::move(builder), constants, shared_, options_.after_step));
    } catch (const PackingFailed& failure) {
      return failure.error();
    } catch (const std::exception& error) {
      return translated(error, "compile", graph.name);
    }
  }

  [[nodiscard]] std::string isa() const override { return effective_isa(); }
  [[nodiscard]] std::string arithmetic() const override { return arithmetic_of(isa(), library()); }
  [[nodiscard]] std::string packer() const override {
    return fmt::format("{} {}{} layout {}", isa(), library(), fp16_ ? " fp16" : "", kLayoutVersion);
  }
  [[nodiscard]] bool has_fp16() const override { return fp16_; }
  [[nodiscard]] std::shared_ptr<void> claim_cores() override {
    return std::make_shared<Cores::Claim>(shared_->cores);
  }

 private:
  [[nodiscard]] std::string library() const {
    const auto* version = dnnl::version();
    const auto name =
        fmt::format("oneDNN {}.{}.{}", version->major, version->minor, version->patch);
    return xnnpack_ ? fmt::format("{}, {}", Convolution::library(), name) : name;
  }

  OneDnnOptions options_;
  bool xnnpack_;
  bool fp16_;
  std::shared_ptr<Shared> shared_;
  dnnl::engine engine_;
};

}  // namespace

std::unique_ptr<Engine> make_onednn_engine(const OneDnnOptions& options) {
  return std::make_unique<OneDnnEngine>(options);
}

std::unique_ptr<Engine> make_onednn_engine(int threads, Kernels kernels) {
  OneDnnOptions options;
  options.threads = threads;
  options.kernels = kernels;
  return make_onednn_engine(options);
}

const std::vector<std::string>& kernel_names() {
  static const std::vector<std::string> kNames{"auto", "onednn", "xnnpack"};
  return kNames;
}

Kernels kernels_named(std::string_view name) {
  if (name == "onednn") return Kernels::onednn;
  return name == "xnnpack" ? Kernels::xnnpack : Kernels::automatic;
}

}  // namespace hyps::engine
