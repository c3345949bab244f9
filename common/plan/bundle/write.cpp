#include "common/plan/bundle/write.hpp"

#include <algorithm>
#include <system_error>

#include "common/base/file.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/plan/bundle/manifest.hpp"
#include "common/plan/bundle/spec_file.hpp"
#include "common/plan/partition/overlaps.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/vision/answer/answer.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::bundle {

Result<answer::Reader> reader_of(const cnn::Graph& graph, const Extras& extras) {
  HYPS_TRY(answer::Reader reader, parse_reader(extras.spec, extras.labels, graph.outputs));
  if (reader.detector || reader.task) HYPS_CHECK(answer::check(reader, graph.outputs));
  return reader;
}

Result<image::Preprocess> preprocess_of(const cnn::Graph& graph, const Extras& extras) {
  auto settings =
      image::parse_preprocess(extras.spec.reading, image::usual_preprocess(graph.inputs));
  if (!settings) return settings.error().about(protocol::kSpecFile);
  return settings;
}

// The settings are checked here, so that bad ones are refused at deployment and not at the first
// image. They are also completed, because a worker may not have the network that sets the defaults.
Status write_settings(const cnn::Graph& graph, const Extras& extras, Role role,
                      const std::filesystem::path& dir) {
  HYPS_TRY(const image::Preprocess preprocess, preprocess_of(graph, extras));
  protocol::ModelSpec spec{.reading = image::to_yaml(preprocess)};
  if (role >= Role::reports) {
    HYPS_TRY(const answer::Reader reader, reader_of(graph, extras));
    spec.reading += answer::to_yaml(reader);
    spec.validation = extras.spec.validation;
    std::error_code absent;  // `hyps partition` may write into the folder of an earlier model.
    std::filesystem::remove(dir / "labels.txt", absent);
    // The hub stores no empty files.
    if (!extras.labels.empty()) HYPS_CHECK(write_file(dir / "labels.txt", extras.labels));
  }
  if (role == Role::runs_fast && extras.fast) HYPS_CHECK(write_fast(*extras.fast, dir, spec));
  return write_file(dir / protocol::kSpecFile, protocol::encode_spec(spec));
}

Status write_graph(const cnn::Graph& network, const Extras& extras,
                   const std::filesystem::path& dir) {
  return onnx::save(network, dir / "model.onnx", "weights.bin",
                    extras.spec.has_half_weights() ? onnx::Precision::half : onnx::Precision::full,
                    extras.separate_weights ? onnx::WeightFiles::separate : onnx::WeightFiles::one);
}

namespace {

using partition::Kind;
using partition::Partition;

// The outputs that only later layers read, one per line. The text is never empty.
std::string inner_maps_of(const cnn::Graph& graph, const Partition& part) {
  std::string names = "\n";
  for (const cnn::Value& map : part.outputs) {
    const auto is_result = [&](const cnn::Value& one) {
      return map.name == one.name || map.name.starts_with(one.name + "#");
    };
    if (std::ranges::none_of(graph.outputs, is_result)) names += map.name + "\n";
  }
  return names;
}

Status write_content(const cnn::Graph& graph, const partition::Plan& plan, const Partition& part,
                     const Extras& extras, const std::filesystem::path& dir) {
  switch (part.kind) {
    case Kind::ingest:
      return write_settings(graph, extras, Role::reads_images, dir);
    case Kind::report:
      return write_settings(graph, extras, Role::reports, dir);
    case Kind::region:
    case Kind::join:
      return invalid("a plan with windows or crops needs the files of all its models");
    case Kind::vertical:
    case Kind::horizontal:
    case Kind::tile:
      break;
  }
  if (partition::reads_picture(part))
    HYPS_CHECK(write_settings(graph, extras, Role::reads_images, dir));
  HYPS_TRY(const cnn::Graph piece, partition::extract(graph, plan, part));
  // The tiles of a group recognise each other by their common weights.bin.
  HYPS_CHECK(write_graph(piece,
                         {.spec = {.weights = extras.spec.weights},
                          .separate_weights = extras.separate_weights && part.kind != Kind::tile},
                         dir));
  if (extras.fast && partition::is_fusable(plan) && part.replication.replicas == 1) {
    HYPS_CHECK(write_settings(graph, extras, Role::runs_fast, dir));
  } else if (extras.fast && part.replication.replicas == 1) {
    HYPS_CHECK(write_file(dir / "rounded.txt", inner_maps_of(graph, part)));
  }
  if (!part.overlaps || part.overlaps->takes.empty()) {
    std::error_code absent;  // `hyps partition` may write into the folder of an earlier plan.
    for (const char* name : {"reuse.onnx", "reuse.bin"})
      std::filesystem::remove(dir / name, absent);
    return {};
  }
  HYPS_TRY(const cnn::Graph reusing, partition::extract_reusing(graph, plan, part));
  return onnx::save(reusing, dir / "reuse.onnx", "reuse.bin",
                    extras.spec.has_half_weights() ? onnx::Precision::half : onnx::Precision::full);
}

// Of whoever makes less of the picture than all that the network takes.
std::optional<cnn::Value> network_input_of(const cnn::Graph& graph, const Partition& part) {
  const bool tells_only_where =
      part.kind == Kind::ingest && part.outputs.size() == 1 && partition::has_picture(part);
  if (!partition::reads_picture(part) && !tells_only_where) return std::nullopt;
  return graph.inputs[0];
}

}  // namespace

Result<bool> wants_picture(const cnn::Graph& graph, const Extras& extras) {
  HYPS_TRY(const answer::Reader reader, reader_of(graph, extras));
  HYPS_TRY(const image::Preprocess settings, preprocess_of(graph, extras));
  return reader.detector || reader.task || !image::is_basic(settings);
}

Status write(const cnn::Graph& graph, const partition::Plan& plan, const Partition& part,
             const Extras& extras, const std::filesystem::path& dir) {
  std::error_code error;
  std::filesystem::create_directories(dir, error);
  if (error) {
    return Error{ErrorKind::io, "cannot create " + dir.string() + ": " + error.message()};
  }
  HYPS_CHECK(write_content(graph, plan, part, extras, dir));
  return write_manifest(
      {partition::to_string(part.kind), part.name.text, part.inputs,
       partition::as_task(part, /*reuses=*/false).outputs, part.memory_bytes(),
       network_input_of(graph, part), partition::precision_of(graph, part), graph.adapts},
      dir / "manifest.json");
}

}  // namespace hyps::bundle
