#include "services/worker/runner.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "common/model/onnx/onnx.hpp"
#include "common/plan/bundle/read.hpp"
#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/kind_names.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/image/image.hpp"
#include "services/worker/fast/part.hpp"
#include "services/worker/numerics.hpp"
#include "services/worker/process_memory.hpp"
#include "services/worker/region_runners.hpp"

namespace hyps::worker {

namespace {

constexpr std::size_t kAlignment = 16;  // of any element type

class ManifestRunner : public Runner {
 public:
  explicit ManifestRunner(bundle::Manifest manifest) : manifest_(std::move(manifest)) {}
  [[nodiscard]] const std::vector<cnn::Value>& inputs() const override { return manifest_.inputs; }
  [[nodiscard]] const std::vector<cnn::Value>& outputs() const override {
    return manifest_.outputs;
  }

 protected:
  [[nodiscard]] Status check_count(const std::vector<Blob>& given) const {
    if (given.size() == manifest_.inputs.size()) return {};
    return Error{ErrorKind::invalid, manifest_.partition + " takes " +
                                         std::to_string(manifest_.inputs.size()) +
                                         " inputs and was given " + std::to_string(given.size())};
  }
  const bundle::Manifest manifest_;
};

// REQUIRES: as many as `values`.
Result<std::vector<cnn::Tensor>> tensors_of(const std::vector<cnn::Value>& values,
                                            const std::vector<Blob>& given) {
  std::vector<cnn::Tensor> tensors;
  for (std::size_t i = 0; i < given.size(); ++i) {
    HYPS_TRY(auto tensor, tensor_of(values[i], given[i]));
    tensors.push_back(std::move(tensor));
  }
  return tensors;
}

std::vector<Blob> data_of(const std::vector<cnn::Tensor>& tensors) {
  std::vector<Blob> blobs;
  blobs.reserve(tensors.size());
  for (const cnn::Tensor& tensor : tensors) blobs.push_back(tensor.data);
  return blobs;
}

// How a tile makes what it needs of the picture.
struct Reading {
  image::Preprocess settings;
  cnn::Value network_input;
  cnn::Region part;  // of it
  std::int64_t image_bytes = 0;
};

Reading reading_of(const bundle::Bundle& bundle, std::int64_t image_bytes) {
  const cnn::Value& whole = *bundle.manifest.network_input;
  cnn::Region part = cnn::whole_region(whole.shape);
  if (const auto band = partition::band_of(std::get<cnn::Graph>(bundle.content).inputs[0])) {
    part.at(0) = band->rows;
    if (band->columns.size() > 0) part.at(1) = band->columns;
  }
  return {*bundle.reading, whole, std::move(part), image_bytes};
}

// Vertical and horizontal partitions and tiles: a compiled ONNX graph.
class GraphRunner final : public ManifestRunner {
 public:
  GraphRunner(bundle::Manifest manifest, std::optional<Reading> reading, Network network)
      : ManifestRunner(std::move(manifest)),
        reading_(std::move(reading)),
        executable_(std::move(network.executable)),
        arithmetic_(std::move(network.arithmetic)),
        numerics_(std::move(network.numerics)),
        stages_(std::move(network.stages)) {}

  Result<std::vector<Blob>> run(const std::vector<Blob>& given) override {
    HYPS_TRY(const auto tensors, inputs_of(given));
    const auto results = executable_->run(tensors);
    if (!results) return not_of_the_inputs(results.error());
    return data_of(*results);
  }
  Result<std::vector<std::vector<Blob>>> run_many(
      const std::vector<std::vector<Blob>>& batch) override {
    std::vector<std::vector<cnn::Tensor>> inputs;
    for (const auto& given : batch) {
      HYPS_TRY(inputs.emplace_back(), inputs_of(given));
    }
    const auto results = executable_->run_many(inputs);
    if (!results) return not_of_the_inputs(results.error());
    std::vector<std::vector<Blob>> outputs;
    for (const auto& result : *results) outputs.push_back(data_of(result));
    return outputs;
  }
  [[nodiscard]] bool gains_from_batches() const override {
    return executable_->gains_from_batches();
  }
  [[nodiscard]] engine::Footprint footprint() const override { return executable_->footprint(); }
  void keep_weights(std::size_t bytes) override { executable_->keep_weights(bytes); }
  void prefetch() override { executable_->prefetch(); }
  void set_image_bytes(std::int64_t bytes) override {
    if (reading_) reading_->image_bytes = bytes;
  }
  void list_weights(engine::WeightList& list) const override { executable_->list_weights(list); }
  [[nodiscard]] std::string arithmetic() const override { return arithmetic_; }
  [[nodiscard]] std::string numerics() const override { return numerics_; }
  [[nodiscard]] std::shared_ptr<ImageStages> image_stages() const override { return stages_; }
  Result<std::vector<cnn::Tensor>> run_shaped(const cnn::Tensor& input) override {
    auto results = executable_->run({input});
    if (!results) return not_of_the_inputs(results.error());
    return results;
  }

 private:
  Result<std::vector<cnn::Tensor>> inputs_of(const std::vector<Blob>& given) const {
    HYPS_CHECK(check_count(given));
    if (!reading_) return tensors_of(manifest_.inputs, given);
    const auto& [settings, whole, part, image_bytes] = *reading_;
    HYPS_TRY(auto read,
             image::ingest_part(given[0], settings, whole, part, &onnx::parse_tensor, image_bytes));
    std::vector<cnn::Tensor> tensors{std::move(read)};
    for (std::size_t i = 1; i < given.size(); ++i) {
      HYPS_TRY(tensors.emplace_back(), tensor_of(manifest_.inputs[i], given[i]));
    }
    return tensors;
  }

  std::optional<Reading> reading_;
  std::unique_ptr<engine::Executable> executable_;
  const std::string arithmetic_;
  const std::string numerics_;
  const std::shared_ptr<ImageStages> stages_;
};

// A tile that has one graph to compute its overlaps, and one to take them as inputs.
class ReusingRunner final : public Runner {
 public:
  ReusingRunner(std::unique_ptr<Runner> plain, std::unique_ptr<Runner> reusing)
      : plain_(std::move(plain)), reusing_(std::move(reusing)) {}

  Result<std::vector<Blob>> run(const std::vector<Blob>& given) override {
    return (given.size() > inputs().size() ? reusing_ : plain_)->run(given);
  }
  [[nodiscard]] engine::Footprint footprint() const override {
    engine::Footprint bytes = plain_->footprint();
    const engine::Footprint more = reusing_->footprint();
    bytes.weights += more.weights - std::min(more.shared, bytes.shared);
    bytes.activations = std::max(bytes.activations, more.activations);
    return bytes;
  }
  void keep_weights(std::size_t bytes) override {
    plain_->keep_weights(bytes);
    reusing_->keep_weights(bytes);
  }
  void prefetch() override { reusing_->prefetch(); }
  void set_image_bytes(std::int64_t bytes) override {
    plain_->set_image_bytes(bytes);
    reusing_->set_image_bytes(bytes);
  }
  void list_weights(engine::WeightList& list) const override {
    plain_->list_weights(list);
    reusing_->list_weights(list);
  }
  [[nodiscard]] const std::vector<cnn::Value>& inputs() const override { return plain_->inputs(); }
  [[nodiscard]] const std::vector<cnn::Value>& outputs() const override {
    return plain_->outputs();
  }
  [[nodiscard]] std::string numerics() const override { return plain_->numerics(); }
  [[nodiscard]] std::vector<cnn::Value> optional_inputs() const override {
    return {reusing_->inputs().begin() + std::ssize(inputs()), reusing_->inputs().end()};
  }

 private:
  std::unique_ptr<Runner> plain_;
  std::unique_ptr<Runner> reusing_;
};

// The memory for decoding an image is a fixed share of the worker's, and so is that for --fast.
Result<Network> open_network(const bundle::Bundle& bundle, engine::Engine& engine,
                             const engine::Packing& packing, std::int64_t image_bytes) {
  const auto& graph = std::get<cnn::Graph>(bundle.content);
  if (bundle.rounded) return open_fast_part(graph, *bundle.rounded, engine, packing);
  if (bundle.fast && bundle.reading) {
    return open_fast(graph, *bundle.fast, *bundle.reading, bundle.reader, engine, image_bytes,
                     packing);
  }
  HYPS_TRY(auto executable, engine.compile(graph, packing));
  return Network{std::move(executable)};
}

Result<std::unique_ptr<Runner>> open_graphs(bundle::Bundle bundle, Network network,
                                            engine::Engine& engine, const engine::Packing& packing,
                                            std::int64_t image_bytes) {
  const auto& graph = std::get<cnn::Graph>(bundle.content);
  std::optional<Reading> reading;
  if (bundle.manifest.network_input) reading = reading_of(bundle, image_bytes);
  std::unique_ptr<Runner> plain =
      std::make_unique<GraphRunner>(bundle.manifest, reading, std::move(network));
  if (!bundle.reusing) return plain;
  // The second graph finds its large weights in the group's file, so its own is small and not
  // reused.
  engine::Packing second{.file = {},
                         .key = digest_of(packing.key.hex() + " reusing"),
                         .ready = {},
                         .shared = packing.shared};
  if (!packing.file.empty()) second.file = packing.file.parent_path() / second.key.hex();
  HYPS_TRY(auto executable, engine.compile(*bundle.reusing, second));
  const auto& inputs = bundle.reusing->inputs;
  bundle.manifest.inputs.insert(bundle.manifest.inputs.end(),
                                inputs.begin() + std::ssize(graph.inputs), inputs.end());
  auto reusing = std::make_unique<GraphRunner>(std::move(bundle.manifest), std::move(reading),
                                               Network{std::move(executable)});
  return std::unique_ptr<Runner>(
      std::make_unique<ReusingRunner>(std::move(plain), std::move(reusing)));
}

bool has_picture(const std::vector<cnn::Value>& values) {
  return !values.empty() && values.back().name == partition::kPictureTensor;
}

// Those of the model.
std::vector<cnn::Value> without_picture(std::vector<cnn::Value> values) {
  if (has_picture(values)) values.pop_back();
  return values;
}

class IngestRunner final : public ManifestRunner {
 public:
  IngestRunner(bundle::Manifest manifest, image::Preprocess settings, std::int64_t image_bytes)
      : ManifestRunner(std::move(manifest)),
        settings_(std::move(settings)),
        image_bytes_(image_bytes) {}

  Result<std::vector<Blob>> run(const std::vector<Blob>& given) override {
    HYPS_CHECK(check_count(given));
    if (manifest_.network_input) {
      HYPS_TRY(const auto placement,
               image::find_picture(given[0], settings_, *manifest_.network_input,
                                   &onnx::parse_tensor, image_bytes_));
      return std::vector<Blob>{image::to_tensor(placement).data};
    }
    const std::vector<cnn::Value> outputs = without_picture(manifest_.outputs);
    HYPS_TRY(auto made, image::ingest(given[0], settings_, partition::joined_bands(outputs),
                                      &onnx::parse_tensor, image_bytes_));
    made.tensors = partition::cut_into_bands(outputs, made.tensors);
    if (has_picture(manifest_.outputs)) made.tensors.push_back(image::to_tensor(made.placement));
    return data_of(made.tensors);
  }
  [[nodiscard]] engine::Footprint footprint() const override { return {sizeof(*this), 0, 0, 0}; }
  void set_image_bytes(std::int64_t bytes) override { image_bytes_ = bytes; }

 private:
  image::Preprocess settings_;
  std::int64_t image_bytes_;
};

class ReportRunner final : public ManifestRunner {
 public:
  ReportRunner(bundle::Manifest manifest, answer::Reader reader)
      : ManifestRunner(std::move(manifest)), reader_(std::move(reader)) {}

  Result<std::vector<Blob>> run(const std::vector<Blob>& given) override {
    HYPS_CHECK(check_count(given));
    HYPS_TRY(auto tensors, tensors_of(manifest_.inputs, given));
    image::Placement placement;
    if (has_picture(manifest_.inputs)) {
      placement = image::placement_of(tensors.back());
      tensors.pop_back();
    }
    const std::vector<cnn::Value> outputs = without_picture(manifest_.inputs);
    tensors = partition::join_bands(outputs, tensors);
    HYPS_TRY(std::string told, answer::report(partition::joined_bands(outputs), tensors, reader_,
                                              kTopLabels, placement));
    return std::vector<Blob>{Blob::of(std::move(told))};
  }
  [[nodiscard]] engine::Footprint footprint() const override {
    std::size_t bytes = sizeof(ReportRunner);
    for (const std::string& label : reader_.labels) bytes += sizeof(std::string) + label.size();
    return {bytes, 0, 0, 0};
  }

 private:
  answer::Reader reader_;
};

}  // namespace

Result<cnn::Tensor> tensor_of(const cnn::Value& value, const Blob& bytes) {
  if (std::cmp_not_equal(bytes.size(), value.bytes())) {
    return Error{ErrorKind::invalid,
                 "input '" + value.name + "' has " + std::to_string(bytes.size()) + " bytes; " +
                     cnn::to_string(value.shape) + " needs " + std::to_string(value.bytes())};
  }
  const bool aligned = reinterpret_cast<std::uintptr_t>(bytes.data()) % kAlignment == 0;
  return cnn::Tensor{value.type, value.shape, aligned ? bytes : Blob::copy_of(bytes.bytes())};
}

Error not_of_the_inputs(const Error& error) {
  return error.kind == ErrorKind::invalid ? Error{ErrorKind::io, error.message} : error;
}

Result<std::vector<std::vector<Blob>>> Runner::run_many(
    const std::vector<std::vector<Blob>>& batch) {
  std::vector<std::vector<Blob>> outputs;
  for (const auto& given : batch) {
    HYPS_TRY(outputs.emplace_back(), run(given));
  }
  return outputs;
}

Result<std::unique_ptr<Runner>> open_bundle(const std::filesystem::path& dir,
                                            const std::string& kind, engine::Engine& engine,
                                            const engine::Packing& packing,
                                            std::int64_t image_bytes, image::KeptImages* kept) {
  const bool packs_to_file = packing.ready != nullptr || !packing.file.empty();
  HYPS_TRY(auto bundle, bundle::read(dir, kind, packs_to_file));
  std::unique_ptr<Runner> runner;
  if (auto* settings = std::get_if<image::Preprocess>(&bundle.content)) {
    runner = std::make_unique<IngestRunner>(std::move(bundle.manifest), std::move(*settings),
                                            image_bytes);
  } else if (auto* reader = std::get_if<answer::Reader>(&bundle.content)) {
    runner = std::make_unique<ReportRunner>(std::move(bundle.manifest), std::move(*reader));
  } else if (auto* step = std::get_if<bundle::Step>(&bundle.content)) {
    runner = open_step(std::move(bundle.manifest), std::move(*step));
  } else {
    give_back_unused();  // The pages of the ONNX reader would add to the peak of compiling.
    auto network = open_network(bundle, engine, packing, image_bytes);
    if (!network) return network.error().about("bundle " + dir.string());
    network->numerics = numerics_of(std::get<cnn::Graph>(bundle.content), network->arithmetic);
    if (partition::kind_named(kind) == partition::Kind::region)
      return open_region(std::move(bundle), std::move(*network), image_bytes, kept);
    auto opened = open_graphs(std::move(bundle), std::move(*network), engine, packing, image_bytes);
    if (!opened) return opened.error().about("bundle " + dir.string());
    runner = std::move(*opened);
  }
  return runner;
}

}  // namespace hyps::worker
