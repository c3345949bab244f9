// Runs variants of a model's network on sample images, within this machine's memory, and measures
// how far they differ.
#pragma once

#include <span>
#include <vector>

#include "common/model/engine/engine.hpp"
#include "common/model/onnx/quantise.hpp"
#include "common/vision/types/image_result.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

using Images = std::span<const Blob>;

// Overlapping discs of all sizes, whose edges and contrasts resemble those of photos.
std::vector<Blob> generated_scenes(int count);

// The part of a network up to the layers that no other follows. It ends before anything is sorted,
// because a detector may order its boxes by scores that differ in the last digit.
Result<cnn::Graph> up_to_last_layers(const cnn::Graph& graph);

// The confident boxes in these results, or the number of results if they have no boxes.
double objects_in(std::span<const ImageResult> results);

// From 0 to 1. Each object counts by how little its score and its box have moved.
double agreement_of(std::span<const ImageResult> expected, std::span<const ImageResult> found);

class Comparison {
 public:
  using Outputs = std::vector<std::vector<cnn::Tensor>>;  // By image.

  // Borrows the engine.
  Comparison(const Model& model, engine::Engine& engine);

  [[nodiscard]] Result<Outputs> outputs(const cnn::Graph& graph, Images images) const;
  // The root mean square of the errors, each relative to the standard deviation of its output.
  [[nodiscard]] Result<double> error(const cnn::Graph& graph, Images images,
                                     const Outputs& expected) const;
  [[nodiscard]] Result<std::vector<ImageResult>> results(const cnn::Graph& graph,
                                                         Images images) const;
  [[nodiscard]] Result<onnx::ValueRanges> ranges(const cnn::Graph& graph, Images images) const;
  [[nodiscard]] Result<cnn::InputMeans> input_means(const cnn::Graph& graph, Images images) const;

 private:
  using Visit = std::function<Status(const std::vector<cnn::Tensor>&, const image::Prepared&)>;
  [[nodiscard]] Status each_run(const cnn::Graph& graph, Images images, const Visit& visit) const;

  image::Preprocess settings_;
  answer::Reader reader_;
  engine::Engine& engine_;
};

}  // namespace hyps::cli
