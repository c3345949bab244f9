#include "services/worker/region_runners.hpp"

#include <charconv>
#include <utility>

#include "common/cluster/protocol/refs.hpp"
#include "common/plan/partition/regions.hpp"
#include "common/vision/image/payload.hpp"
#include "common/vision/image/region.hpp"
#include "common/vision/regions/jpeg_hints.hpp"
#include "common/vision/regions/table.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps::worker {

namespace {

// A classifier's raw scores would be most of the bytes that a crop causes.
Result<ImageResult> region_result(const std::vector<cnn::Value>& outputs,
                                  const std::vector<cnn::Tensor>& tensors,
                                  const answer::Reader& reader, const image::Placement& placement) {
  HYPS_TRY(ImageResult result,
           answer::postprocess(outputs, tensors, reader, kTopLabels, placement));
  if (!result.is(ImageResult::Kind::tensors)) result.outputs.reset();
  return result;
}

Result<ImageResult> result_in(const Blob& text) {
  auto result = parse_result(text.text());
  if (!result) return regions::malformed(result.error().message);
  return result;
}

class RegionRunner final : public Runner {
 public:
  RegionRunner(bundle::Bundle bundle, Network network, std::int64_t image_bytes,
               image::KeptImages* kept)
      : inputs_(std::move(bundle.manifest.inputs)),
        outputs_(std::move(bundle.manifest.outputs)),
        network_input_(std::get<cnn::Graph>(bundle.content).inputs.front()),
        network_outputs_(std::get<cnn::Graph>(bundle.content).outputs),
        settings_(bundle.reading.value_or(image::Preprocess())),
        reader_(std::move(bundle.reader)),
        executable_(std::move(network.executable)),
        arithmetic_(std::move(network.arithmetic)),
        numerics_(std::move(network.numerics)),
        stages_(std::move(network.stages)),
        image_bytes_(image_bytes),
        kept_(kept) {
    inputs_.push_back({partition::kNumberTensor, cnn::DType::u8, {}});
  }

  Result<std::vector<Blob>> run(const std::vector<Blob>& given) override {
    HYPS_TRY(auto outputs, run_many({given}));
    return std::move(outputs.front());
  }
  Result<std::vector<std::vector<Blob>>> run_many(
      const std::vector<std::vector<Blob>>& batch) override {
    std::vector<std::vector<cnn::Tensor>> inputs;
    std::vector<image::Placement> placements;
    shapes_.clear();
    for (const std::vector<Blob>& given : batch) {
      HYPS_TRY(image::Prepared region, decode(given));
      if (stages_) shapes_ += " " + cnn::to_string(region.tensor.shape);
      inputs.push_back({std::move(region.tensor)});
      placements.push_back(region.placement);
    }
    const auto tensors = executable_->run_many(inputs);
    if (!tensors) return not_of_the_inputs(tensors.error());
    std::vector<std::vector<Blob>> outputs;
    for (std::size_t i = 0; i < batch.size(); ++i) {
      HYPS_TRY(outputs.emplace_back(), outputs_of((*tensors)[i], placements[i]));
    }
    return outputs;
  }

  [[nodiscard]] engine::Footprint footprint() const override {
    engine::Footprint bytes = executable_->footprint();
    // The network's input and outputs are not among the task's, so nothing else accounts for them.
    auto own = static_cast<std::size_t>(network_input_.bytes());
    for (const cnn::Value& output : network_outputs_)
      own += static_cast<std::size_t>(output.bytes());
    bytes.activations += own;
    bytes.further_image += own;
    return bytes;
  }
  [[nodiscard]] bool gains_from_batches() const override {
    return executable_->gains_from_batches();
  }
  void keep_weights(std::size_t bytes) override { executable_->keep_weights(bytes); }
  void prefetch() override { executable_->prefetch(); }
  void set_image_bytes(std::int64_t bytes) override { image_bytes_ = bytes; }
  void list_weights(engine::WeightList& list) const override { executable_->list_weights(list); }
  [[nodiscard]] std::string arithmetic() const override { return arithmetic_; }
  [[nodiscard]] std::string numerics() const override { return numerics_ + shapes_; }
  [[nodiscard]] const std::vector<cnn::Value>& inputs() const override { return inputs_; }
  [[nodiscard]] const std::vector<cnn::Value>& outputs() const override { return outputs_; }

 private:
  [[nodiscard]] Result<image::Prepared> decode(const std::vector<Blob>& given) const {
    if (given.size() != 3) return invalid("a region needs an image, a list and a number");
    const std::string_view digits = given[2].text();
    std::size_t number = SIZE_MAX;
    std::from_chars(digits.data(), digits.data() + digits.size(), number);
    HYPS_TRY(const auto rows, regions::rows_of(given[1]));
    if (number >= rows.size()) return invalid("the list of regions lacks this task's number");
    const image::Rect& region = rows[number];
    return image::preprocess_region(
        image::without_base64(given[0]), region, settings_,
        stages_ ? stages_->input_for(region.width, region.height) : network_input_, image_bytes_,
        kept_);
  }

  [[nodiscard]] Result<std::vector<Blob>> outputs_of(const std::vector<cnn::Tensor>& tensors,
                                                     const image::Placement& placement) const {
    if (outputs_.size() == 1) {
      const auto values = stages_ ? stages_->outputs_like(tensors) : network_outputs_;
      HYPS_TRY(const auto result, region_result(values, tensors, reader_, placement));
      return std::vector{Blob::of(to_json_text(result))};
    }
    std::vector<Blob> outputs;
    outputs.reserve(tensors.size() + 1);
    for (const cnn::Tensor& tensor : tensors) outputs.push_back(tensor.data);
    outputs.push_back(image::to_tensor(placement).data);
    return outputs;
  }

  std::vector<cnn::Value> inputs_;
  const std::vector<cnn::Value> outputs_;
  const cnn::Value network_input_;
  const std::vector<cnn::Value> network_outputs_;
  const image::Preprocess settings_;
  const answer::Reader reader_;
  const std::unique_ptr<engine::Executable> executable_;
  const std::string arithmetic_;
  const std::string numerics_;
  std::string shapes_;  // The input shapes that --fast has chosen in the latest run.
  const std::shared_ptr<ImageStages> stages_;
  std::int64_t image_bytes_;
  image::KeptImages* const kept_;
};

class StepRunner final : public Runner {
 public:
  StepRunner(bundle::Manifest manifest, bundle::Step step)
      : inputs_(std::move(manifest.inputs)),
        outputs_(std::move(manifest.outputs)),
        step_(std::move(step)) {
    if (inputs_.size() <= kProgressTensors) return;
    joined_.assign(inputs_.begin() + kProgressTensors, inputs_.end());
    inputs_.resize(kProgressTensors);
  }

  Result<std::vector<Blob>> run(const std::vector<Blob>& given) override {
    if (step_.selects_windows && given.size() == 1) {
      const Blob file = image::without_base64(given[0]);
      const regions::Windows& windows = *step_.selects_windows;
      HYPS_TRY(const image::Rect whole, image::bounds_of(file, windows.upright));
      return blobs_of(regions::select_windows(whole, regions::hints_of(file), windows));
    }
    HYPS_TRY(ImageResult found, join(given));
    if (step_.selects_crops) {
      return blobs_of(regions::select_crops(std::move(found), *step_.selects_crops));
    }
    found.known.clear();
    HYPS_TRY(Blob result, blob_of(found));
    return std::vector{std::move(result)};
  }

  [[nodiscard]] engine::Footprint footprint() const override { return {sizeof(*this), 0, 0, 0}; }
  [[nodiscard]] const std::vector<cnn::Value>& inputs() const override { return inputs_; }
  [[nodiscard]] const std::vector<cnn::Value>& outputs() const override { return outputs_; }
  [[nodiscard]] std::vector<cnn::Value> optional_inputs() const override {
    std::vector<cnn::Value> all;
    for (int number = 0; number < step_.max_regions; ++number) {
      for (const cnn::Value& value : joined_) {
        all.emplace_back(value).name = protocol::numbered(value.name, number);
      }
    }
    return all;
  }

 private:
  static constexpr std::size_t kProgressTensors = 2;

  [[nodiscard]] Result<Blob> blob_of(const ImageResult& found) const {
    constexpr std::size_t kMaxBytes = 8U << 20U;  // Half of what the broker accepts.
    Blob text = Blob::of(to_json_text(found));
    if (!step_.attaches || text.size() <= kMaxBytes) return text;
    return invalid("with " + step_.attaches->model +
                   ", the result would exceed 8 MB; lower --max-crops");
  }

  [[nodiscard]] Result<std::vector<Blob>> blobs_of(
      const Result<regions::Progress>& progress) const {
    if (!progress) return progress.error();
    HYPS_TRY(Blob found, blob_of(progress->found));
    return std::vector{std::move(found), regions::table_of(progress->regions)};
  }

  [[nodiscard]] Result<ImageResult> join(std::span<const Blob> given) const {
    if (joined_.empty() || given.size() < kProgressTensors ||
        (given.size() - kProgressTensors) % joined_.size() != 0) {
      return invalid("a join needs all outputs of each region");
    }
    std::vector<ImageResult> results;
    for (std::size_t at = kProgressTensors; at < given.size(); at += joined_.size()) {
      HYPS_TRY(results.emplace_back(), result_of(given.subspan(at, joined_.size())));
    }
    regions::Progress progress;
    HYPS_TRY(progress.found, result_in(given[0]));
    if (!progress.found.is(ImageResult::Kind::boxes)) return regions::malformed("it has no boxes");
    HYPS_TRY(progress.regions, regions::rows_of(given[1]));
    if (step_.attaches)
      return attach_crops(std::move(progress), std::move(results), *step_.attaches);
    return merge_windows(std::move(progress), std::move(results),
                         step_.merges_windows.value_or(regions::Merging()));
  }

  [[nodiscard]] Result<ImageResult> result_of(std::span<const Blob> region) const {
    if (!step_.reader) return result_in(region.front());
    std::vector<cnn::Value> outputs = joined_;
    std::vector<cnn::Tensor> tensors;
    for (std::size_t i = 0; i < outputs.size(); ++i) {
      outputs[i].name = partition::network_output_name(outputs[i].name);
      HYPS_TRY(tensors.emplace_back(), tensor_of(outputs[i], region[i]));
    }
    const image::Placement placement = image::placement_of(tensors.back());
    outputs.pop_back();
    tensors.pop_back();
    return region_result(outputs, tensors, *step_.reader, placement);
  }

  std::vector<cnn::Value> inputs_;
  const std::vector<cnn::Value> outputs_;
  std::vector<cnn::Value> joined_;  // The outputs of each numbered task.
  const bundle::Step step_;
};

}  // namespace

std::unique_ptr<Runner> open_region(bundle::Bundle bundle, Network network,
                                    std::int64_t image_bytes, image::KeptImages* kept) {
  return std::make_unique<RegionRunner>(std::move(bundle), std::move(network), image_bytes, kept);
}

std::unique_ptr<Runner> open_step(bundle::Manifest manifest, bundle::Step step) {
  return std::make_unique<StepRunner>(std::move(manifest), std::move(step));
}

}  // namespace hyps::worker
