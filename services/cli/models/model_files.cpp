#include "services/cli/models/model_files.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <optional>
#include <utility>

#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/base/yaml_spaces.hpp"
#include "common/model/cnn/round_weights.hpp"
#include "common/model/onnx/metadata.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/answer/stated_keys.hpp"
#include "common/vision/image/kinds.hpp"
#include "common/vision/image/payload.hpp"
#include "common/vision/image/yaml.hpp"
#include "common/vision/regions/regions.hpp"
#include "services/cli/models/conversion.hpp"
#include "services/cli/models/inputs.hpp"
#include "services/cli/models/model_source.hpp"
#include "services/cli/models/other_size.hpp"
#include "services/cli/models/sent_shape.hpp"
#include "services/cli/models/size_inputs.hpp"
#include "services/cli/models/text_encoder.hpp"

namespace hyps::cli {

namespace {

constexpr std::size_t kMaxTextBytes = 4U << 20U;
constexpr std::size_t kMaxInputBytes = 256U << 20U;

// The file named, or the one beside the model if it is there; "" if neither.
Result<std::string> text_of(const std::string& given, const std::filesystem::path& beside) {
  if (given.empty() && !std::filesystem::exists(beside)) return std::string();
  return read_text_file(given.empty() ? beside : std::filesystem::path(given), kMaxTextBytes);
}

bool is_blank(const std::string& text) {
  return text.find_first_not_of(" \t\r\n") == std::string::npos;
}

// Open extents are those of the payload, if `as_sent`, or else those in the metadata or in the
// files of Transformers.
Result<cnn::Graph> load_graph(Model& model, bool as_sent) {
  Blob payload;
  if (as_sent && !model.payload.empty()) {
    HYPS_TRY(payload, read_file(model.payload, kMaxInputBytes));
  }
  const onnx::GivenInputs given = model.given;
  auto graph = onnx::load(
      model.file, given,
      [&](const cnn::Value& open) {
        auto shape = payload.empty() ? std::nullopt
                                     : shape_sent(image::without_base64(payload), model.yaml, open);
        if (shape) return shape;
        // A mask of ones means the same at any size.
        if (open.name == kPixelMask) return std::optional(cnn::Shape{1, 64, 64});
        shape = answer::input_shape(model.metadata, open.shape);
        if (!shape) shape = model.transformers.shape_of(open);
        if (shape) model.given.shapes[open.name] = *shape;  // The manager reads no metadata.
        return shape;
      },
      model.rounding, model.int8);
  if (graph) return graph;
  return load_at_other_size(model, graph.error());
}

Status read_labels_file(const std::string& given, const std::string& stem, Model& model) {
  model.labels_path = given.empty() ? stem + ".labels.txt" : given;
  HYPS_TRY(const std::string text, text_of(given, model.labels_path));
  if (is_blank(text) && std::filesystem::exists(model.labels_path)) {
    return invalid(model.labels_path + " has no names; add one per line, or remove the file");
  }
  auto plain = answer::plain_labels(text);
  if (!plain) return plain.error().about(model.labels_path);
  model.labels_text = std::move(*plain);
  return {};
}

// The file that --preprocess names, or "" if it names a kind or nothing.
std::string given_yaml(const ModelFiles& files) {
  return image::find_preprocess_kind(files.preprocess) == nullptr ? files.preprocess : "";
}

Status read_yaml_file(const ModelFiles& files, const std::string& stem, Model& model) {
  const std::string given = given_yaml(files);
  if (given.empty()) model.kind = files.preprocess;
  if (!given.empty() && !std::filesystem::exists(given)) {
    return Error{ErrorKind::not_found,
                 fmt::format("--preprocess {} is neither a file nor one of {}", given,
                             fmt::join(image::preprocess_kind_names(), ", "))};
  }
  model.yaml_path = given.empty() ? stem + ".yaml" : given;
  if (given.empty() && std::filesystem::exists(stem + ".yml")) {
    if (std::filesystem::exists(model.yaml_path))
      return invalid(fmt::format("both {0}.yaml and {0}.yml exist; remove one", stem));
    model.yaml_path = stem + ".yml";
  }
  model.yaml_name =
      given.empty() ? std::filesystem::path(model.yaml_path).filename().string() : given;
  HYPS_TRY(const std::string text, text_of(given, model.yaml_path));
  model.yaml = with_plain_spaces(text);
  return {};
}

// The keys that stand for options, which override them.
Status read_option_keys(Model& model) {
  return image::parse_yaml(model.yaml, [&](const YAML::Node& root) -> Status {
    if (const YAML::Node node = root["windows"];
        node.IsDefined() && lower_case(node.Scalar()) != "none") {
      model.windows = lower_case(node.Scalar());
      if (model.windows.empty())
        return image::wrong("windows", node, "a grid such as 3x2, auto or none");
      HYPS_CHECK(regions::max_regions(model.windows));
    }
    if (const YAML::Node node = root["input"]; node.IsDefined() && model.given.empty()) {
      const auto inputs = parse_inputs({node.Scalar()});
      if (!inputs || inputs->given.shape.empty()) {
        return image::wrong("input", node, "a shape such as 1x3x224x224");
      }
      model.given = inputs->given;
    }
    return {};
  });
}

// The network is built for one shape, so nothing remains to be said about its input.
Status build_from_safetensors(const ModelSource& source, const std::vector<std::string>& classes,
                              Model& model) {
  const onnx::GivenInputs given = std::exchange(model.given, {});
  if (!given.constants.empty() || given.shapes.size() > given.shapes.count("pixel_values"))
    return invalid("its only input is the image, pixel_values; give --input only a shape");
  HYPS_TRY(const answer::StatedKeys stated, answer::stated_keys(model.yaml));
  if (model.transformers.model_type == "detr" && model.transformers.max_side > 0 &&
      model.kind.empty() && stated.kind.empty() && !stated.names.contains("resize") &&
      !stated.names.contains("size"))
    model.transformers.keep_proportions();
  cnn::Shape shape = given.shapes.empty() ? given.shape : given.shapes.begin()->second;
  if (shape.empty())
    shape = model.transformers.shape_of({.name = "", .shape = {1, 3, -1, -1}}).value_or(shape);
  HYPS_TRY(model.file, convert(source, shape, classes));
  if (classes.empty()) return {};
  model.transformers.task = {{"task", "classify"}, {"probability", "sigmoid"}};
  model.transformers.labels = fmt::format("{}\n", fmt::join(classes, "\n"));
  return {};
}

}  // namespace

std::vector<std::string> ModelFiles::paths(std::vector<std::string> more) const {
  const auto source = names_repository(model) ? invalid("") : find_model(model);
  const std::filesystem::path file = source ? source->file : std::filesystem::path(model);
  if (file != model) more.push_back(file);
  if (source && source->has_safetensors) more.push_back(file.parent_path() / kWeightsFile);
  const std::string stem = file.parent_path() / file.stem();
  const std::string yaml = given_yaml(*this);
  more.insert(more.end(),
              {model, labels.empty() ? stem + ".labels.txt" : labels,
               yaml.empty() ? stem + ".yaml" : yaml, yaml.empty() ? stem + ".yml" : ""});
  for (const char* name : {kProcessorFile, kCombinedProcessorFile, kConfigFile})
    more.push_back(file.parent_path() / name);
  for (const std::string& input : inputs) {
    more.insert(more.end(), {input, input.substr(input.find('=') + 1)});
  }
  if (const auto names = onnx::external_files(file)) {
    for (const std::string& name : *names) more.push_back(file.parent_path() / name);
  }
  return more;
}

std::string model_name_of(const std::filesystem::path& file) {
  std::string name = file.stem().string().substr(0, 64);
  for (char& c : name) {
    if (!is_valid_name(std::string("x") + c)) c = '_';
  }
  return is_valid_name(name) ? name : "model";
}

bool keeps_int8_weights(const Model& model) {
  return std::ranges::count(model.graph.nodes, "Int8MatMul", &cnn::Node::op) > 0;
}

Result<Model> load_network(const ModelFiles& files) {
  Model model;
  HYPS_TRY(Inputs inputs, parse_inputs(files.inputs));
  HYPS_TRY(const ModelSource source, find_model(files.model));
  model.file = source.file;
  model.name = source.name;
  model.payload = std::move(inputs.payload);
  model.given = std::move(inputs.given);
  const std::filesystem::path stem = model.file.parent_path() / model.file.stem();
  HYPS_CHECK(read_labels_file(files.labels, stem, model));
  HYPS_CHECK(read_yaml_file(files, stem, model));
  if (const Status read = read_option_keys(model); !read)
    return read.error().about(model.yaml_path);
  model.transformers = read_transformers_files(model.file);
  HYPS_TRY(const auto classes, parse_classes(files.classes));
  if (!classes.empty() && !source.has_safetensors)
    return invalid("--classes needs SigLIP's safetensors; to name other classes, use --labels");
  if (source.has_safetensors) {
    if (const Status built = build_from_safetensors(source, classes, model); !built)
      return built.error().about(files.model);
  }
  model.metadata = answer::parse_metadata(onnx::read_metadata(model.file));
  if (files.precision == "int8" || files.is_fast) model.rounding = onnx::Rounding::all;
  if (files.widens_int8) model.int8 = onnx::Int8Weights::widened;
  model.is_fast = files.is_fast;
  HYPS_TRY(model.graph, load_graph(model, files.as_sent));
  HYPS_CHECK(fill_size_inputs(model));
  model.is_rewritten |= keeps_int8_weights(model);
  if (files.precision == "int8") {
    if (std::ranges::count(model.graph.nodes, "IntegerConv", &cnn::Node::op) == 0) {
      return invalid(
          "--precision int8 needs layers with quantised inputs, weights and results; "
          "quantise the model with ONNX Runtime's quantize_static, or omit --precision");
    }
    model.is_rewritten = true;
  }
  if (files.precision == "fp16") model.graph.precision = cnn::Precision::fp16;
  model.half_weights = files.weights == "half";
  if (model.half_weights) HYPS_CHECK(cnn::round_weights(model.graph));
  if (!model.given.empty()) {
    model.given.shape.clear();
    for (const cnn::Value& input : model.graph.inputs) model.given.shapes[input.name] = input.shape;
  }
  return model;
}

std::string guess_notice(const Model& model) {
  if (model.guessed.empty()) return "";
  return fmt::format(
      "these settings are a guess: {}. Set them in {}; {}", fmt::join(model.guessed, ", "),
      std::filesystem::path(model.yaml_name).filename().string(), answer::kSearchAdvice);
}

std::string unknown_preprocessing_notice() {
  std::string text =
      "The model's preprocessing is unknown, so it takes tensors and refuses images. State how it "
      "was trained, with --preprocess and a YAML file or one of these kinds:";
  for (const image::PreprocessKind& kind : image::preprocess_kinds())
    text += fmt::format("\n  {:<14}{}", kind.name, kind.summary);
  return text;
}

void print_notices(const Model& model) {
  if (model.recognised && model.reader.detector) {
    fmt::print(stderr, "recognised a detector ({}, task {}); `hyps inspect` shows its settings\n",
               answer::to_string(model.reader.detector->family),
               answer::to_string(model.reader.detector->task));
  }
  if (!model.guessed.empty()) fmt::print(stderr, "{}\n", guess_notice(model));
  for (const std::string& warning : model.warnings) fmt::print(stderr, "{}\n", printable(warning));
  if (!model.preprocess.is_known) fmt::print(stderr, "{}\n", unknown_preprocessing_notice());
}

Model accepting_images(Model model) {
  model.preprocess.is_known = true;
  return model;
}

void warn_of_unused_windows(const Model& model) {
  if (model.windows.empty()) return;
  fmt::print(stderr, "{} sets windows, which only `hyps deploy` and `hyps run` use\n",
             model.yaml_name);
}

protocol::ModelSpec spec_of(const Model& model) {
  return {.reading = image::to_yaml(model.preprocess) + answer::to_yaml(model.reader),
          .guesses = guess_notice(model),
          .weights = model.half_weights ? "half" : "full",
          .precision = model.graph.precision == cnn::Precision::fp16 ? "fp16" : "fp32"};
}

Status check_no_payload(const Model& model) {
  if (model.payload.empty()) return {};
  return Error{ErrorKind::invalid,
               fmt::format("--input {} is not SHAPE, NAME=SHAPE or NAME=FILE.npy", model.payload)};
}

Result<image::Ingested> load_inputs(const std::string& path, const Model& model) {
  HYPS_TRY(const Blob payload, read_file(path, kMaxInputBytes));
  if (model.reader.detector || image::looks_like_image(image::without_base64(payload)))
    print_notices(model);
  auto made = image::ingest(payload, model.preprocess, model.graph.inputs, &onnx::parse_tensor);
  if (!made) return made.error().about(path);
  return made;
}

}  // namespace hyps::cli
