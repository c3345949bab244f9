#include "common/plan/bundle/read.hpp"

#include <utility>

#include "common/base/text.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/plan/bundle/spec_file.hpp"
#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/kind_names.hpp"
#include "common/plan/partition/regions.hpp"

namespace hyps::bundle {

namespace {

Status same_values(const std::vector<cnn::Value>& said, const std::vector<cnn::Value>& found) {
  const auto differs = [](const cnn::Value& a, const cnn::Value& b) {
    return a.name != b.name || a.type != b.type || a.shape != b.shape;
  };
  bool same = said.size() == found.size();
  for (std::size_t i = 0; same && i < said.size(); ++i) same = !differs(said[i], found[i]);
  if (same) return {};
  return Error{ErrorKind::corrupt, "manifest.json and model.onnx disagree on inputs or outputs"};
}

bool is_part_of(const cnn::Value& part, const cnn::Value& map) {
  constexpr auto kAxis = static_cast<std::size_t>(partition::kBandAxis);
  if (map.shape.size() <= kAxis) return false;
  cnn::Value whole = part;
  if (const auto band = partition::band_of(part)) {
    if (part.shape.size() != map.shape.size() || band->rows.end > map.shape[kAxis]) return false;
    whole.name = band->whole;
    whole.shape[kAxis] = map.shape[kAxis];
    if (band->columns.size() > 0) {
      if (band->columns.end > map.shape[3]) return false;
      whole.shape[3] = map.shape[3];
    }
  }
  return whole.name == map.name && whole.type == map.type && whole.shape == map.shape;
}

Result<cnn::Graph> read_graph(const std::filesystem::path& dir, const Manifest& manifest,
                              bool keep_fp16) {
  const auto file = dir / "model.onnx";
  HYPS_TRY(cnn::Graph graph, keep_fp16 ? onnx::load_keeping_fp16(file) : onnx::load(file));
  graph.precision = manifest.precision;
  graph.adapts = manifest.adapts;
  std::vector<cnn::Value> inputs = manifest.inputs;
  if (manifest.network_input) {
    if (graph.inputs.empty() || !is_part_of(graph.inputs[0], *manifest.network_input)) {
      return Error{ErrorKind::corrupt,
                   "model.onnx does not read any part of the network_input in manifest.json"};
    }
    inputs[0] = graph.inputs[0];
  }
  HYPS_CHECK(same_values(inputs, graph.inputs));
  HYPS_CHECK(same_values(manifest.outputs, graph.outputs));
  return graph;
}

Result<cnn::Graph> read_reusing(const std::filesystem::path& file, const cnn::Graph& plain,
                                bool keep_fp16) {
  HYPS_TRY(cnn::Graph graph, keep_fp16 ? onnx::load_keeping_fp16(file) : onnx::load(file));
  std::vector<cnn::Value> inputs = graph.inputs;
  inputs.resize(plain.inputs.size());
  if (same_values(plain.inputs, inputs) && same_values(plain.outputs, graph.outputs)) return graph;
  return Error{ErrorKind::corrupt, "reuse.onnx and model.onnx disagree on inputs or outputs"};
}

Result<image::Preprocess> read_preprocess(const protocol::ModelSpec& spec) {
  if (spec.reading.empty()) return Error{ErrorKind::corrupt, "it has no settings for images"};
  return image::parse_preprocess(spec.reading);
}

Result<answer::Reader> read_reader(const std::filesystem::path& dir,
                                   const protocol::ModelSpec& spec,
                                   const std::vector<cnn::Value>& outputs) {
  HYPS_TRY(const std::string labels, text_if_present(dir / "labels.txt"));
  return parse_reader(spec, labels, outputs);
}

// A join has a reader if it gets a network's outputs. They follow the result so far and the list of
// regions, and precede the placement.
Result<Step> read_step_with_reader(const std::filesystem::path& dir,
                                   const protocol::ModelSpec& spec, const Manifest& manifest) {
  HYPS_TRY(Step step, read_step(dir / kStepFile));
  if (manifest.inputs.size() <= 3) return step;
  std::vector<cnn::Value> outputs(manifest.inputs.begin() + 2, manifest.inputs.end() - 1);
  for (cnn::Value& output : outputs) output.name = partition::network_output_name(output.name);
  HYPS_TRY(step.reader, read_reader(dir, spec, outputs));
  return step;
}

Status read_region(const std::filesystem::path& dir, const protocol::ModelSpec& spec,
                   bool keep_fp16, Bundle& bundle) {
  const auto file = dir / "model.onnx";
  HYPS_TRY(cnn::Graph graph, keep_fp16 ? onnx::load_keeping_fp16(file) : onnx::load(file));
  graph.precision = bundle.manifest.precision;
  graph.adapts = bundle.manifest.adapts;
  const std::size_t outputs = bundle.manifest.outputs.size();
  if (graph.inputs.size() != 1 || (outputs != 1 && outputs != graph.outputs.size() + 1)) {
    return Error{ErrorKind::corrupt, "manifest.json and model.onnx disagree on inputs or outputs"};
  }
  HYPS_TRY(bundle.reading, read_preprocess(spec));
  HYPS_TRY(bundle.reader, read_reader(dir, spec, graph.outputs));
  HYPS_TRY(bundle.fast, read_fast(dir, spec, graph));
  bundle.content = std::move(graph);
  return {};
}

Status read_fast_network(const std::filesystem::path& dir, const protocol::ModelSpec& spec,
                         Bundle& bundle) {
  const auto& graph = std::get<cnn::Graph>(bundle.content);
  if (std::filesystem::exists(dir / "rounded.txt")) {
    HYPS_TRY(const std::string names, text_if_present(dir / "rounded.txt"));
    bundle.rounded = split(names, '\n');
  }
  HYPS_TRY(bundle.fast, read_fast(dir, spec, graph));
  if (!bundle.fast) return {};
  HYPS_TRY(bundle.reading, read_preprocess(spec));
  HYPS_TRY(bundle.reader, read_reader(dir, spec, graph.outputs));
  return {};
}

Result<Bundle> read_any(const std::filesystem::path& dir, const std::string& kind, bool keep_fp16) {
  Bundle bundle;
  HYPS_TRY(bundle.manifest, read_manifest(dir / "manifest.json"));
  if (bundle.manifest.kind != kind) {
    return Error{ErrorKind::corrupt,
                 "its manifest says '" + bundle.manifest.kind + "', but expected '" + kind + "'"};
  }
  HYPS_TRY(const protocol::ModelSpec spec, read_spec(dir));
  using partition::Kind;
  const std::optional<Kind> known = partition::kind_named(kind);
  if (std::filesystem::exists(dir / kStepFile)) {
    HYPS_TRY(bundle.content, read_step_with_reader(dir, spec, bundle.manifest));
    if (bundle.manifest.outputs.size() != (known == Kind::report ? 1 : 2)) {
      return Error{ErrorKind::corrupt, "manifest.json and step.json disagree on outputs"};
    }
  } else if (known == Kind::region) {
    HYPS_CHECK(read_region(dir, spec, keep_fp16, bundle));
  } else if (known == Kind::ingest) {
    HYPS_TRY(bundle.content, read_preprocess(spec));
  } else if (known == Kind::report) {
    HYPS_TRY(bundle.content,
             read_reader(dir, spec, partition::joined_bands(bundle.manifest.inputs)));
  } else if (known == Kind::vertical || known == Kind::horizontal || known == Kind::tile) {
    HYPS_TRY(bundle.content, read_graph(dir, bundle.manifest, keep_fp16));
    if (bundle.manifest.network_input) {
      HYPS_TRY(bundle.reading, read_preprocess(spec));
    }
    HYPS_CHECK(read_fast_network(dir, spec, bundle));
    if (const auto file = dir / "reuse.onnx"; std::filesystem::exists(file)) {
      HYPS_TRY(bundle.reusing, read_reusing(file, std::get<cnn::Graph>(bundle.content), keep_fp16));
    }
  } else {
    return Error{ErrorKind::unsupported,
                 "partitions of kind '" + kind + "' are not supported by this release"};
  }
  return bundle;
}

}  // namespace

Result<Bundle> read(const std::filesystem::path& dir, const std::string& kind, bool keep_fp16) {
  auto bundle = read_any(dir, kind, keep_fp16);
  if (!bundle) return bundle.error().about("bundle " + dir.string());
  return bundle;
}

}  // namespace hyps::bundle
