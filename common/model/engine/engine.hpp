// Engine: the port behind which a graph is made to run fast. Two implementations: oneDNN and the
// scalar reference. Promise 2 stands on this port: the same graph on the same input gives the same
// bits on every run, with any number of threads, in any process of the same arithmetic().
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/engine/loaded_weights.hpp"
#include "common/model/engine/packed_file.hpp"

namespace hyps::engine {

// What an Executable needs of memory. Bytes.
struct Footprint {
  std::size_t weights = 0;        // constants, packed
  std::size_t streamable = 0;     // of them, what need not stay resident
  std::size_t filed = 0;          // with so much of that resident, none is read from the disk again
  std::size_t shared = 0;         // of that, what all have in common whose Packing::shared is one
  std::size_t window = 0;         // what is resident of streamed ones at a time, at most
  std::size_t activations = 0;    // during a run, its outputs and scratch included, its inputs not
  std::size_t further_image = 0;  // and as much more for each further image of a batch, at most
  bool rereads_graph = false;     // It may read the graph's own weights again at any run.
};

// A graph ready to run. Not thread-safe: one run at a time; distinct Executables are independent.
class Executable {
 public:
  virtual ~Executable() = default;
  // inputs and outputs in the order of the graph's; shapes are checked (ErrorKind::invalid).
  virtual Result<std::vector<cnn::Tensor>> run(const std::vector<cnn::Tensor>& inputs) = 0;
  // A batch: the inputs of several runs; their outputs in the same order, each the very bits of a
  // run of its own. Fails as a whole. Faster than one run after another where layers are limited by
  // reading their weights: these are read once for all.
  virtual Result<std::vector<std::vector<cnn::Tensor>>> run_many(
      const std::vector<std::vector<cnn::Tensor>>& batch);
  [[nodiscard]] virtual bool gains_from_batches() const { return false; }
  [[nodiscard]] virtual Footprint footprint() const = 0;
  // Of the streamable weights, up to `bytes` stay resident from now on (all, if it is never
  // called); the others are read ahead of their use and given back after it.
  virtual void keep_weights(std::size_t /*bytes*/) {}
  // Begins reading the weights that a run needs first, without waiting.
  virtual void prefetch() {}
  // Appends the weights that stay in memory between runs. They are valid until the next call.
  virtual void list_weights(WeightList& /*list*/) const {}

  [[nodiscard]] std::size_t resident_bytes() const {
    return footprint().weights + footprint().activations;
  }
};

struct KnownConstants;

// Where the packed weights of a graph are kept between processes. None of it: in memory only.
struct Packing {
  std::filesystem::path file;               // packed into it, and used from there; or
  Digest key;                               // (by which PackedFile::open knows it)
  std::shared_ptr<const PackedFile> ready;  // used instead of the graph's, which are not read
  // Of several graphs that have most of their weights in common: the first one packs its large
  // constants there, and compile() leaves them `ready` for the others. Where those have the same,
  // there is no second copy.
  std::shared_ptr<Packing> shared = {};
  // The first compile() enters its constants here, and those of the same network for smaller
  // images take them from here.
  std::shared_ptr<KnownConstants> known = {};
};

class Engine {
 public:
  virtual ~Engine() = default;
  // REQUIRES: infer_shapes succeeded on the graph. Weights are copied or packed as needed; the
  // graph (and a file mapped behind it) may go away afterwards unless footprint() counts it.
  // Errors, besides those of the graph: io (the file cannot be written), corrupt (`ready` is of
  // another graph or another version of this code): without them it may go.
  virtual Result<std::unique_ptr<Executable>> compile(const cnn::Graph& graph,
                                                      const Packing& packing) = 0;
  Result<std::unique_ptr<Executable>> compile(const cnn::Graph& graph) {
    return compile(graph, {});
  }
  [[nodiscard]] virtual std::string isa() const = 0;  // "avx512_core_vnni", "asimd", "scalar"
  // Whose results are equal bit for bit: "avx2 oneDNN 2.6.3 … r1".
  [[nodiscard]] virtual std::string arithmetic() const = 0;
  // What packs alike: ISA, library and its version. Part of the key of packed weights.
  [[nodiscard]] virtual std::string packer() const = 0;
  // Whether it computes a graph of Precision::fp16 in fp16. Otherwise it uses fp32.
  [[nodiscard]] virtual bool has_fp16() const { return false; }
  // While the result exists, a run leaves half of the threads' cores to the caller's other work.
  [[nodiscard]] virtual std::shared_ptr<void> claim_cores() { return nullptr; }
};

// What computes convolutions, products and what lies between them; oneDNN does the rest.
enum class Kernels {
  automatic,  // what the environment's HYPS_ENGINE names, or what this processor is fastest with
  onednn,
  xnnpack,  // on ARM processors without SVE, for which oneDNN has no fast convolution
};
// As users name them: "auto", "onednn", "xnnpack".
const std::vector<std::string>& kernel_names();
Kernels kernels_named(std::string_view name);  // automatic, where there is no such name

// `threads` 0: as many as the cgroup's CPU quota and the affinity mask allow.
std::unique_ptr<Engine> make_onednn_engine(int threads, Kernels kernels = Kernels::automatic);
std::unique_ptr<Engine> make_reference_engine();

// The number of CPUs this process may really use: affinity mask and cgroup (v1 and v2) quota,
// rounded up, at least 1.
int usable_cpus();
// The same, not rounded: 0.3 where a quota leaves that.
double allowed_cpus();

}  // namespace hyps::engine
