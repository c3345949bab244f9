// A network that was deployed with --fast, ready to run on this processor (README.md).
#pragma once

#include <mutex>

#include "common/plan/bundle/fast.hpp"
#include "common/vision/answer/answer.hpp"
#include "services/worker/fast/arithmetic.hpp"
#include "services/worker/fast/input_shapes.hpp"

namespace hyps::worker {

// What precedes and follows a network whose input shape depends on the image. Thread-safe.
class ImageStages {
 public:
  ImageStages(const cnn::Graph& network, InputShapes shapes, image::Preprocess settings,
              answer::Reader reader);

  [[nodiscard]] cnn::Value input_for(int width, int height);
  [[nodiscard]] Result<image::Prepared> decode(const Blob& file, std::int64_t image_bytes);
  // The network's outputs, with the shapes that they had in this run.
  [[nodiscard]] std::vector<cnn::Value> outputs_like(const std::vector<cnn::Tensor>& tensors) const;
  [[nodiscard]] Result<std::string> report(const std::vector<cnn::Tensor>& tensors,
                                           const image::Placement& placement, int top) const;

 private:
  const cnn::Value input_;
  const std::vector<cnn::Value> outputs_;
  const image::Preprocess settings_;
  const answer::Reader reader_;
  std::mutex mutex_;  // Guards the shapes.
  InputShapes shapes_;
};

struct Network {
  // It takes an input of the network's own shape, or of any that `stages` chooses.
  std::unique_ptr<engine::Executable> executable;
  std::string arithmetic = {};               // It is empty without --fast.
  std::shared_ptr<ImageStages> stages = {};  // It is null if the input keeps its shape.
  std::string numerics = {};                 // As in protocol::TaskDone, without the shape.
};

// For an uncut network. If the spare memory does not hold the weights for its shapes, it runs as a
// partition does, which can stream them. The engine must outlive the result.
Result<Network> open_fast(const cnn::Graph& network, const bundle::Fast& fast,
                          const image::Preprocess& settings, const answer::Reader& reader,
                          engine::Engine& engine, std::int64_t spare_bytes = image::kNoLimit,
                          const engine::Packing& packing = {});

}  // namespace hyps::worker
