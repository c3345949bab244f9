// Runner: one partition's bundle, opened and ready to compute. What a worker computes with and what
// `hyps run` uses without any cluster: the same bits either way.
#pragma once

#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/engine/engine.hpp"
#include "common/vision/image/region.hpp"

namespace hyps::worker {

class ImageStages;

// Not thread-safe: one run at a time.
class Runner {
 public:
  virtual ~Runner() = default;
  // Raw tensor bytes in and out, in the order of inputs() and outputs(). Errors: invalid is the
  // input's fault (no image, wrong size), anything else is not.
  virtual Result<std::vector<Blob>> run(const std::vector<Blob>& inputs) = 0;
  // Several runs in one go, each with the bits of one of its own. Fails as a whole.
  virtual Result<std::vector<std::vector<Blob>>> run_many(
      const std::vector<std::vector<Blob>>& batch);
  [[nodiscard]] virtual engine::Footprint footprint() const = 0;
  // As of engine::Executable.
  [[nodiscard]] virtual bool gains_from_batches() const { return false; }
  virtual void keep_weights(std::size_t /*bytes*/) {}
  virtual void prefetch() {}
  // Replaces the `image_bytes` that it was opened with.
  virtual void set_image_bytes(std::int64_t /*bytes*/) {}
  virtual void list_weights(engine::WeightList& /*list*/) const {}
  [[nodiscard]] virtual const std::vector<cnn::Value>& inputs() const = 0;
  [[nodiscard]] virtual const std::vector<cnn::Value>& outputs() const = 0;
  // A run may be given these after inputs(): a tile all or none, and a join any first ones.
  [[nodiscard]] virtual std::vector<cnn::Value> optional_inputs() const { return {}; }

  // What a network that was deployed with --fast has chosen. It is empty for others.
  [[nodiscard]] virtual std::string arithmetic() const { return {}; }
  // How the latest run was computed (protocol::TaskDone::numerics).
  [[nodiscard]] virtual std::string numerics() const { return {}; }
  // If it has these, a fused task uses them and run_shaped() instead of its three partitions.
  [[nodiscard]] virtual std::shared_ptr<ImageStages> image_stages() const { return nullptr; }
  virtual Result<std::vector<cnn::Tensor>> run_shaped(const cnn::Tensor& /*input*/) {
    return Error{ErrorKind::io, "the partition has only one input shape"};
  }
};

// Opens a bundle; see bundle::read. `packing`: where packed weights are kept between processes;
// `image_bytes`: of memory, to decode an image in. `kept` outlives the runner.
Result<std::unique_ptr<Runner>> open_bundle(const std::filesystem::path& dir,
                                            const std::string& kind, engine::Engine& engine,
                                            const engine::Packing& packing = {},
                                            std::int64_t image_bytes = image::kNoLimit,
                                            image::KeptImages* kept = nullptr);

}  // namespace hyps::worker
