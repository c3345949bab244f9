#include "services/cli/models/model_files.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>
#include <cstdio>
#include <optional>
#include <utility>

#include "common/base/file.hpp"
#include "common/base/ids.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/base/units.hpp"
#include "common/base/yaml_spaces.hpp"
#include "common/model/cnn/round_weights.hpp"
#include "common/model/onnx/metadata.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/vision/answer/labels.hpp"
#include "common/vision/answer/stated_keys.hpp"
#include "common/vision/image/payload.hpp"
#include "common/vision/image/yaml.hpp"
#include "common/vision/regions/regions.hpp"
#include "common/vision/types/groups.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/models/inputs.hpp"
#include "services/cli/models/other_size.hpp"
#include "services/cli/models/sent_shape.hpp"
#include "services/cli/models/size_inputs.hpp"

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

Result<std::map<std::string, int>> parse_slices(const std::string& text) {
  std::map<std::string, int> slices;
  for (const std::string& item : split(text, ',')) {
    const std::size_t equals = item.find('=');
    int count = 0;
    const char* end = item.data() + item.size();
    if (equals == std::string::npos ||
        std::from_chars(item.data() + equals + 1, end, count).ptr != end || count < 1) {
      return Error{ErrorKind::invalid, "'" + item + "' has no count; write LAYER=COUNT"};
    }
    slices[item.substr(0, equals)] = count;
  }
  return slices;
}

// "4", or "2x3": rows of so many tiles each.
std::optional<std::pair<int, int>> parse_grid(std::string_view text) {
  const std::size_t times = std::min(text.find_first_of("xX"), text.size());
  const auto number = [](std::string_view digits) {
    int value = 0;
    const char* const end = digits.data() + digits.size();
    const auto parsed = std::from_chars(digits.data(), end, value);
    return parsed.ec == std::errc() && parsed.ptr == end && value <= 1024 ? value : 0;
  };
  const int rows = number(text.substr(0, times));
  const int columns = times == text.size() ? 1 : number(text.substr(times + 1));
  if (rows < 1 || columns < 1) return std::nullopt;
  return std::pair{rows, columns};
}

// "conv1_1..pool1=4": those layers and what is between them, or one layer.
Result<std::vector<partition::Request::Tiles>> parse_tiles(const std::string& text) {
  std::vector<partition::Request::Tiles> tiles;
  for (std::string item : split(text, ',')) {
    constexpr std::string_view kReuse = ":reuse";
    const bool reuse = item.ends_with(kReuse);
    if (reuse) item.resize(item.size() - kReuse.size());
    const std::size_t equals = item.find('=');
    const auto grid = equals == std::string::npos
                          ? std::nullopt
                          : parse_grid(std::string_view(item).substr(equals + 1));
    if (!grid) {
      return Error{ErrorKind::invalid, "'" + item +
                                           "' has no count; write FIRST..LAST=COUNT, or "
                                           "FIRST..LAST=2x3 for a grid"};
    }
    const std::string layers = item.substr(0, equals);
    const std::size_t dots = layers.find("..");
    const bool is_one = dots == std::string::npos;
    tiles.push_back({.first = layers.substr(0, dots),
                     .last = is_one ? layers : layers.substr(dots + 2),
                     .count = grid->first * grid->second,
                     .columns = grid->second,
                     .reuse = reuse});
  }
  return tiles;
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

// Prefers the labels file to the metadata. `labels_text` becomes one plain name per line, which
// workers of every release read alike.
void choose_labels(Model& model) {
  const auto fit = [&model](const std::vector<std::string>& names) {
    answer::Reader reader = model.reader;
    reader.labels = names;
    if (reader.detector) reader.detector->classes.clear();
    return answer::check(reader, model.graph.outputs).ok();
  };
  const auto& detector = model.reader.detector;
  std::vector<std::string> names;
  if (!model.labels_text.empty()) {
    const auto lines = answer::parse_labels(model.labels_text);
    names = answer::numbered_labels(lines);
    // In "1 euro", "2 euros" the numbers are part of the names.
    if (!names.empty() && names[0].empty() && !fit(names)) names.clear();
  } else if (detector && detector->family == answer::Family::yunet) {
    names = {"face"};
    model.labels_source = "yunet defaults";
  } else if (fit(model.metadata.names)) {
    names = model.metadata.names;
    model.labels_source = names.empty() ? "" : "metadata";
  } else {
    model.warnings.emplace_back(
        "the names in the metadata do not match the outputs and are ignored; add a labels file");
    model.labels_source.clear();
  }
  if (!names.empty()) model.labels_text = fmt::format("{}\n", fmt::join(names, "\n"));
  model.reader.labels = answer::parse_labels(model.labels_text);
}

Status read_reading(const std::string& yaml, Model& model) {
  HYPS_TRY(const answer::Resolved resolved,
           answer::resolve(model.graph, model.metadata, yaml,
                           answer::parse_labels(model.labels_text).size()));
  model.reader = resolved.reader;
  if (model.reader.detector) {
    HYPS_CHECK(answer::classes_of(*model.reader.detector, model.graph.outputs));
  }
  model.family = resolved.family;
  model.recognised = resolved.inferred && (model.reader.detector || model.reader.task);
  for (const std::string& key : model.metadata.unreadable) {
    model.warnings.push_back(
        fmt::format("'{}' in the model's metadata is not understood and is ignored", key));
  }
  for (const std::string& warning : resolved.warnings) {
    model.warnings.push_back(model.yaml_name + ": " + warning);
  }
  model.guessed = resolved.guessed;
  image::Preprocess usual = resolved.defaults;
  HYPS_TRY(const image::Preprocess as_stored, image::parse_preprocess(yaml, usual));
  usual.upright = true;
  usual.scales_jpeg = model.reader.detector.has_value();
  HYPS_TRY(model.preprocess, image::parse_preprocess(yaml, usual));
  model.turns_unasked = model.preprocess.upright && !as_stored.upright;
  return {};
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

Status read_yaml_file(const std::string& given, const std::string& stem, Model& model) {
  model.yaml_path = given.empty() ? stem + ".yaml" : given;
  if (given.empty() && std::filesystem::exists(stem + ".yml")) {
    if (std::filesystem::exists(model.yaml_path)) {
      model.warnings.push_back(
          fmt::format("{0}.yml is ignored, because {0}.yaml exists; remove one", stem));
    } else {
      model.yaml_path = stem + ".yml";
    }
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

// Adds the settings from the files of Transformers that the user's own files leave open.
Status inherit_settings(Model& model, bool with_task) {
  const TransformersFiles& files = model.transformers;
  const auto& inputs = model.graph.inputs;
  if (inputs.size() != 1 || inputs[0].shape.size() != 4 || inputs[0].shape[1] != 3 ||
      inputs[0].type != cnn::DType::f32) {
    return {};
  }
  HYPS_TRY(const answer::StatedKeys stated, answer::stated_keys(model.yaml));
  std::string lines;
  const auto inherit = [&](const TransformersFiles::Keys& keys, const char* file,
                           std::initializer_list<const char*> unless) {
    if (std::ranges::any_of(unless, [&](const char* key) { return stated.names.contains(key); }))
      return;
    for (const auto& [key, value] : keys) {
      if (stated.names.contains(key)) continue;
      lines += fmt::format("{}: {}\n", key, value);
      model.inherited[key] = file;
    }
  };
  inherit(files.geometry_for(inputs[0].shape), files.processor_file, {"resize", "size"});
  inherit(files.values, files.processor_file, {});
  if (with_task) inherit(files.task, kConfigFile, {"task", "detector"});
  if (with_task && model.labels_text.empty() && !files.labels.empty()) {
    model.labels_text = files.labels;
    model.labels_path = kConfigFile;
  }
  if (lines.empty()) return {};
  // Appending keeps the line numbers in errors, but only a plain list of keys can be continued.
  const auto appended = answer::stated_keys(model.yaml + "\n" + lines);
  if (!appended || !appended->names.contains(model.inherited.begin()->first)) {
    YAML::Node root = YAML::Load(model.yaml);
    root.SetStyle(YAML::EmitterStyle::Block);
    model.yaml = root.IsMap() ? YAML::Dump(root) : "";
  }
  model.yaml += "\n" + lines;
  return {};
}

Result<Model> with_settings(Model model, bool with_task) {
  if (const Status status = inherit_settings(model, with_task); !status)
    return status.error().about(model.yaml_path);
  HYPS_CHECK(apply_settings(model));
  return model;
}

// Why the files of Transformers describe another model in the same folder, if they do.
std::string why_files_are_foreign(const Model& model, const Result<Model>& with_files) {
  const TransformersFiles& files = model.transformers;
  const auto& inputs = model.graph.inputs;
  // The exporter of Transformers gives the input this name.
  if (files.values.empty() || inputs.size() != 1 || inputs[0].shape.size() != 4 ||
      inputs[0].name == "pixel_values")
    return {};
  Model alone = model;
  if (!apply_settings(alone)) return {};
  const bool config_fits = with_files && !files.model_type.empty();
  const bool is_guess = std::ranges::count(alone.guessed, "detector") > 0;
  if (const auto& detector = alone.reader.detector; detector && !(is_guess && config_fits)) {
    const std::string family = to_string(detector->family);
    const bool fits =
        family.ends_with("detr") ? with_files.ok() : files.model_type.starts_with("yolov");
    if (!fits) return "this one has the outputs of " + family;
  }
  if (config_fits || (inputs[0].shape[2] == files.height && inputs[0].shape[3] == files.width))
    return {};
  return fmt::format("they are for images of {} x {}", files.width, files.height);
}

}  // namespace

std::vector<std::string> ModelFiles::paths(std::vector<std::string> more) const {
  const std::filesystem::path file = model;
  const std::string stem = file.parent_path() / file.stem();
  more.insert(more.end(), {model, labels.empty() ? stem + ".labels.txt" : labels,
                           preprocess.empty() ? stem + ".yaml" : preprocess,
                           preprocess.empty() ? stem + ".yml" : ""});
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

void ModelFiles::add_options(const Arguments& verb) {
  verb.option("--labels", &labels, "File with one class name per line [MODEL.labels.txt]");
  verb.option("--preprocess", &preprocess,
              "YAML file with preprocessing settings [MODEL.yaml or MODEL.yml]");
}

void ModelFiles::add_input(const Arguments& verb, const std::string& what) {
  verb.option("--input", &inputs,
              (what.empty() ? "" : what + "; or ") +
                  "SHAPE (1x3x224x224) or NAME=SHAPE to fix a dynamic input shape or change a "
                  "YOLO's size; NAME=FILE.npy "
                  "to make an input constant (repeatable)")
      .one_at_a_time();
  verb.option("--weights", &weights,
              "Weight precision: full is fp32; half is fp16, which halves storage and transfer")
      .one_of({"full", "half"})
      .show_default();
  verb.option("--precision", &precision,
              "Arithmetic: fp16 is faster on a Raspberry Pi 5, and less exact; other processors "
              "use fp32. With int8, a quantised model returns to integers after a float layer")
      .one_of({"fp32", "fp16", "int8"})
      .show_default();
}

std::string model_name_of(const std::filesystem::path& file) {
  std::string name = file.stem().string().substr(0, 64);
  for (char& c : name) {
    if (!is_valid_name(std::string("x") + c)) c = '_';
  }
  return is_valid_name(name) ? name : "model";
}

Result<Model> load_model(const ModelFiles& files) {
  HYPS_TRY(Model model, load_network(files));
  auto whole = with_settings(model, /*with_task=*/true);
  if (const std::string why = why_files_are_foreign(model, whole); !why.empty()) {
    model.warnings.push_back(
        fmt::format("{} and {} are ignored, because they describe another model: {}",
                    model.transformers.processor_file, kConfigFile, why));
    model.transformers = {};
    return with_settings(std::move(model), /*with_task=*/false);
  }
  if (whole || (model.transformers.task.empty() && model.transformers.labels.empty())) return whole;
  // The folder's config.json may describe another of its models.
  model.warnings.push_back(fmt::format("the task and labels in {} do not fit and are ignored: {}",
                                       kConfigFile, whole.error().message));
  auto without = with_settings(std::move(model), /*with_task=*/false);
  return without ? std::move(without) : std::move(whole);
}

bool keeps_int8_weights(const Model& model) {
  return std::ranges::count(model.graph.nodes, "Int8MatMul", &cnn::Node::op) > 0;
}

Result<Model> load_model(ModelFiles files, const CutOptions& cut) {
  HYPS_TRY(Model model, load_model(files));
  if (cut.plan_file.empty() || !keeps_int8_weights(model)) return model;
  HYPS_TRY(const partition::Plan plan, plan_with(model, cut));
  if (plan.model_digest.high == partition::structure_digest_of(model.graph)) return model;
  files.as_of_0_4_0 = true;
  return load_model(files);
}

Result<Model> load_network(const ModelFiles& files) {
  Model model;
  model.file = files.model;
  model.name = model_name_of(model.file);
  HYPS_TRY(Inputs inputs, parse_inputs(files.inputs));
  model.payload = std::move(inputs.payload);
  model.given = std::move(inputs.given);
  const std::filesystem::path stem = model.file.parent_path() / model.file.stem();
  HYPS_CHECK(read_labels_file(files.labels, stem, model));
  HYPS_CHECK(read_yaml_file(files.preprocess, stem, model));
  if (const Status read = read_option_keys(model); !read)
    return read.error().about(model.yaml_path);
  model.metadata = answer::parse_metadata(onnx::read_metadata(model.file));
  if (files.precision == "int8") model.rounding = onnx::Rounding::all;
  model.transformers = read_transformers_files(model.file, model.warnings);
  if (files.as_of_0_4_0) {
    model.int8 = onnx::Int8Weights::widened;
    model.transformers.task.clear();
  }
  HYPS_TRY(model.graph, load_graph(model, files.as_sent));
  HYPS_CHECK(fill_size_inputs(model));
  model.is_rewritten |= keeps_int8_weights(model);
  if (model.rounding == onnx::Rounding::all) {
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

Status apply_settings(Model& model) {
  if (const Status read = read_reading(model.yaml, model); !read.ok()) {
    return read.error().about(model.yaml_path);
  }
  model.labels_source = std::filesystem::path(model.labels_path).filename().string();
  choose_labels(model);
  if (auto& detector = model.reader.detector)
    detector->classes = expand_groups(detector->classes, model.reader.labels);
  const Status labels = answer::check(model.reader, model.graph.outputs);
  if (labels) return {};
  Error error = labels.error().about(model.labels_path);
  if (std::ranges::count(model.guessed, "detector") > 0) {
    error.message += fmt::format(". The detector is a guess; {}", answer::kSearchAdvice);
  }
  return error;
}

std::string guess_notice(const Model& model) {
  if (model.guessed.empty()) return "";
  return fmt::format("these settings are a guess: {}. Set them in {}{}",
                     fmt::join(model.guessed, ", "),
                     std::filesystem::path(model.yaml_name).filename().string(),
                     model.reader.detector ? fmt::format("; {}", answer::kSearchAdvice) : "");
}

void tell_assumed(const Model& model) {
  if (model.recognised && model.reader.detector) {
    fmt::print(stderr, "recognised a detector ({}, task {}); `hyps inspect` shows its settings\n",
               answer::to_string(model.reader.detector->family),
               answer::to_string(model.reader.detector->task));
  } else if (is_blank(model.yaml)) {
    fmt::print(stderr, "no {}: using the default preprocessing for {}\n", model.yaml_name,
               model.family);
  }
  if (!model.guessed.empty()) fmt::print(stderr, "{}\n", guess_notice(model));
  for (const std::string& warning : model.warnings) fmt::print(stderr, "{}\n", printable(warning));
}

void warn_of_unused_windows(const Model& model) {
  if (model.windows.empty()) return;
  fmt::print(stderr, "{} sets windows, which only `hyps deploy` and `hyps run` use\n",
             model.yaml_name);
}

std::string reading_of(const Model& model) {
  return image::to_yaml(model.preprocess) + answer::to_yaml(model.reader);
}

Status check_no_payload(const Model& model) {
  if (model.payload.empty()) return {};
  return Error{ErrorKind::invalid,
               fmt::format("--input {} is not SHAPE, NAME=SHAPE or NAME=FILE.npy", model.payload)};
}

void CutOptions::add_options(const Arguments& verb, bool several_thresholds) {
  if (!several_thresholds) {
    verb.option("--threshold", &threshold,
                "Maximum parameters per device, such as 30M (HyPS Algorithm 1)");
  }
  verb.option("--memory", &memory, "Memory per device for partitions, such as 64M")
      .check(problem_of_bytes, "BYTES");
  verb.option("--workers", &workers, "Plan for this number of devices, each with --memory")
      .between(1, 1000);
  verb.option("--cut-after", &cut_after, "Cut after exactly these layers: pool1,pool2");
  verb.option("--slices", &slices, "Split layers into H-partitions: fc6=4,conv5_1=2");
  verb.option(
      "--tiles", &tiles,
      "Split a group of layers into bands of rows (conv1_1..pool1=4) or into a grid of "
      "tiles (conv1_1..pool1=2x3). With :reuse appended, tiles reuse their neighbours' overlaps");
  verb.option("--plan", &plan_file, "Use the plan in this JSON file").existing_path();
  verb.option("--objective", &objective,
              "What to optimise: the latency of one image, throughput, memory per device, bytes "
              "transferred, or the number of devices [latency; a deployed model switches to "
              "throughput under load]")
      .one_of(partition::objective_names());
  verb.option("--strategy", &strategy,
              "Partitioning method. auto picks the fastest; whole uses as few partitions as fit; "
              "stages uses one per device; hyps cuts at all split points of Algorithm 1; ftp-* and "
              "modnn use tiles; runs optimises cuts and placement together. For two devices, "
              "end-edge finds the best cut, device and edge use one of them, and neurosurgeon and "
              "dads are baselines")
      .one_of(planning::strategy_names())
      .show_default();
  verb.option("--pin", &pins, "Place layers on specific workers: conv1=w1,fc6=w3");
  verb.option("--forbid", &forbidden,
              "Forbid feature maps from one worker to another: w1:w3,w3:w1");
  verb.option("--tiers", &tiers,
              "End and edge device: w1,w2 [the slowest in the safe zone and the fastest]");
}

Result<planning::Wishes> wishes_of(const CutOptions& options) {
  return planning::parse_wishes(options.pins, options.forbidden, options.tiers);
}

Result<std::vector<planning::Device>> devices_for(const CutOptions& options) {
  if (!options.devices.empty()) return options.devices;
  std::int64_t memory = std::int64_t{1} << 40U;
  if (!options.memory.empty()) {
    HYPS_TRY(memory, parse_bytes(options.memory));
  }
  std::vector<planning::Device> devices;
  for (int i = 1; i <= options.workers; ++i) {
    devices.push_back(
        {.id = WorkerId("w" + std::to_string(i)), .memory_bytes = memory, .safe_zone = true});
  }
  return devices;
}

Result<partition::Plan> plan_with(const Model& model, const CutOptions& options) {
  using partition::Objective;
  HYPS_TRY(const Objective objective,
           partition::objective_named(options.objective.empty() ? "latency" : options.objective));
  if (!options.plan_file.empty()) {
    HYPS_TRY(const std::string text, read_text_file(options.plan_file, kMaxTextBytes));
    auto plan = partition::plan_from_json(text);
    if (!plan) return plan.error().about(options.plan_file);
    HYPS_CHECK(partition::check(*plan));
    return plan;
  }
  std::int64_t memory = 0;
  if (!options.memory.empty()) {
    HYPS_TRY(memory, parse_bytes(options.memory));
  }
  HYPS_TRY(const auto devices, devices_for(options));
  const planning::Strategy strategy = planning::strategy_named(options.strategy);
  const bool by_hand = !options.threshold.empty() || !options.cut_after.empty() ||
                       !options.slices.empty() || !options.tiles.empty();
  HYPS_TRY(const planning::Wishes wishes, wishes_of(options));
  const bool is_for_devices = options.names_workers() || objective > Objective::throughput;
  if (is_for_devices && (by_hand || devices.empty())) {
    return Error{ErrorKind::invalid,
                 by_hand ? "--strategy, --pin, --forbid, --tiers and --objective choose where to "
                           "cut: leave out --threshold, --cut-after, --slices and --tiles"
                         : "--strategy, --pin, --forbid, --tiers and --objective need devices: "
                           "give their number with --workers"};
  }
  if (!devices.empty() && !by_hand) {
    return planning::plan_for(model.graph, model.name, devices, objective, strategy, wishes);
  }
  partition::Request request;
  request.model_name = model.name;
  request.threshold = {partition::Threshold::Unit::bytes,
                       memory > 0 ? memory : (std::int64_t{1} << 40U)};
  if (!options.threshold.empty()) {
    HYPS_TRY(const std::int64_t parameters, parse_count(options.threshold));
    request.threshold = {partition::Threshold::Unit::parameters, parameters};
  }
  request.min_partitions = std::max(1, options.workers);
  request.cut_after = split(options.cut_after, ',');
  HYPS_TRY(request.slices, parse_slices(options.slices));
  HYPS_TRY(request.tiles, parse_tiles(options.tiles));
  HYPS_TRY(auto plan, partition::make_plan(model.graph, request));
  plan.objective = objective;
  return plan;
}

Result<image::Ingested> load_inputs(const std::string& path, const Model& model) {
  HYPS_TRY(const Blob payload, read_file(path, kMaxInputBytes));
  if (model.reader.detector || image::looks_like_image(image::without_base64(payload))) {
    tell_assumed(model);
  }
  auto made = image::ingest(payload, model.preprocess, model.graph.inputs, &onnx::parse_tensor);
  if (!made) return made.error().about(path);
  return made;
}

}  // namespace hyps::cli
