// hyps run: a model or a folder of bundles in this process; the smallest form of the product.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <limits>
#include <memory>
#include <nlohmann/json.hpp>

#include "common/api/replies/json.hpp"
#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/model/cnn/measured.hpp"
#include "common/model/cnn/npy.hpp"
#include "common/model/npz/npz.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/vision/image/payload.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/drawn.hpp"
#include "services/cli/commands/options.hpp"
#include "services/cli/models/inputs.hpp"
#include "services/cli/models/local_run.hpp"
#include "services/cli/models/model_source.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/table.hpp"
#include "services/worker/fast/network.hpp"

namespace hyps::cli {

namespace {

using Kind = ImageResult::Kind;

constexpr std::size_t kMaxPayloadBytes = 256U << 20U;

struct RunOptions {
  ModelFiles files;
  PipelineOptions pipeline;
  FastOptions fast;
  std::string image;
  std::string output;
  int threads = 0;
  std::string engine = "auto";
  int top = 5;
  std::string draw;
};

Status write_outputs(const std::string& path, const FolderResult& result) {
  const std::string_view name = path;
  if (name.ends_with(".npz")) {
    npz::Arrays arrays;
    for (std::size_t i = 0; i < result.outputs.size(); ++i) {
      arrays.emplace(result.output_values[i].name, result.outputs[i]);
    }
    HYPS_TRY(const std::string archive, npz::to_npz(arrays));
    return write_file(path, archive);
  }
  const bool is_npy = name.ends_with(".npy");
  if (!is_npy && !name.ends_with(".pb")) {
    return Error{ErrorKind::invalid, path + ": write to a file named .npy, .pb or .npz"};
  }
  if (result.outputs.size() > 1) {
    return Error{ErrorKind::invalid,
                 fmt::format("{} holds one tensor and the model has {} outputs: "
                             "write them to a file named .npz",
                             path, result.outputs.size())};
  }
  return write_file(
      path, is_npy ? cnn::to_npy(result.outputs[0])
                   : onnx::to_tensor_proto(result.outputs[0], result.output_values[0].name));
}

Error nothing_to_run_on() {
  return {
      ErrorKind::invalid,
      "an input is required: hyps run MODEL IMAGE, with an image, TensorProto (.pb), .npy or .npz"};
}

Result<FolderResult> run_fast(const Model& model, const bundle::Fast& fast, int top,
                              engine::Engine& engine) {
  HYPS_TRY(image::Ingested input, load_inputs(model.payload, model));
  HYPS_TRY(const worker::Network network,
           worker::open_fast(model.graph, fast, model.preprocess, model.reader, engine));
  HYPS_TRY(const Blob payload, read_file(model.payload, kMaxPayloadBytes));
  const Blob file = image::without_base64(payload);
  if (network.stages && image::looks_like_image(file)) {
    HYPS_TRY(const image::Prepared shaped, network.stages->decode(file, image::kNoLimit));
    input = {{shaped.tensor}, shaped.placement};
  }
  fmt::print(stderr, "{} at {}\n", network.arithmetic, cnn::to_string(input.tensors[0].shape));
  FolderResult result;
  HYPS_TRY(result.outputs, network.executable->run(input.tensors));
  result.output_values =
      network.stages ? network.stages->outputs_like(result.outputs) : model.graph.outputs;
  HYPS_TRY(result.answer, answer::report(result.output_values, result.outputs, model.reader, top,
                                         input.placement));
  return result;
}

Result<FolderResult> run_model(const RunOptions& options, engine::Engine& engine) {
  HYPS_TRY(Model model, load_model(options.files));
  if (model.payload.empty()) return nothing_to_run_on();
  warn_of_missing_fp16(model.graph, engine);
  HYPS_TRY(const auto fast, make_fast(options.fast, model));
  if (options.pipeline.apply_to(model)) {
    if (options.output.empty()) return run_pipeline(options.pipeline, model, fast, engine);
    return invalid("windows and crops have no common tensors; use -o json instead of --output");
  }
  if (fast) return run_fast(model, *fast, options.top, engine);
  HYPS_TRY(const auto made, load_inputs(model.payload, model));
  FolderResult result;
  HYPS_TRY(result.outputs, run_whole(model.graph, made.tensors, engine));
  result.output_values = model.graph.outputs;
  HYPS_TRY(result.answer, answer::report(result.output_values, result.outputs, model.reader,
                                         options.top, made.placement));
  return result;
}

Result<FolderResult> run_bundles(const RunOptions& options, engine::Engine& engine) {
  HYPS_TRY(const Inputs inputs, parse_inputs(options.files.inputs));
  if (!inputs.given.empty()) {
    return Error{
        ErrorKind::invalid,
        "a folder of partitions has fixed inputs; pass shapes and constants to `hyps partition`"};
  }
  if (options.files.weights != "full") {
    return Error{ErrorKind::invalid,
                 "a folder of partitions has fixed weights; pass --weights to `hyps partition`"};
  }
  if (options.files.precision != "fp32") {
    return invalid(
        "a folder of partitions has a fixed precision; pass --precision to `hyps partition`");
  }
  if (!options.files.preprocess.empty() || !options.files.labels.empty() ||
      !options.files.classes.empty()) {
    return invalid(
        "a folder of partitions has fixed settings; pass --preprocess, --labels and --classes to "
        "`hyps "
        "partition`");
  }
  if (!options.pipeline.windows.empty() || !options.pipeline.then.empty()) {
    return invalid("--windows and --then need an ONNX file instead of a folder of partitions");
  }
  if (options.fast.is_on || !options.fast.calibrate.empty()) {
    return invalid("--fast needs an ONNX file instead of a folder of partitions");
  }
  if (inputs.payload.empty()) return nothing_to_run_on();
  HYPS_TRY(const Blob payload, read_file(inputs.payload, kMaxPayloadBytes));
  return run_folder(options.files.model, payload, engine);
}

void print_classes(const std::vector<Detection>& classes, int top) {
  Table table({"score", "probability", "id", "label"});
  int rows = 0;
  for (const Detection& entry : classes) {
    if (rows++ == top) break;
    table.add({fmt::format("{:.6f}", entry.score), probability_of(entry), std::to_string(entry.id),
               entry.label});
  }
  table.drop_if_empty("probability");
  fmt::print("{}", table.text());
}

void print_findings(const ImageResult& answer) {
  Table table({answer.is(Kind::segments) ? "area" : "score",
               answer.is(Kind::text) ? "text" : "label", "box", "then"});
  for (const Finding& found : findings_of(answer, std::numeric_limits<int>::max())) {
    table.add({found.score, found.what, found.box, found.then});
  }
  if (!answer.is(Kind::boxes)) table.drop_if_empty("box");
  table.drop_if_empty("then");
  fmt::print("{}", table.text());
}

// The first values of an output; how many there are is in its shape.
std::string first_values(const Json& values) {
  constexpr std::size_t kShown = 6;
  std::string text;
  for (std::size_t i = 0; i < std::min(values.size(), kShown); ++i) text += values[i].dump() + " ";
  return values.size() > kShown || values.is_null() ? text + "…" : text;
}

void print_outputs(const std::vector<reply::Output>& outputs) {
  Table table({"output", "type", "shape", "values"});
  for (const reply::Output& output : outputs) {
    table.add(
        {output.name, output.type, cnn::to_string(output.shape), first_values(output.values)});
  }
  fmt::print("{}", table.text());
}

void print_answer(const Cli& cli, const RunOptions& options, const std::string& text,
                  const ImageResult& answer) {
  if (cli.json()) {
    fmt::print("{}\n", text);
  } else if (answer.is(Kind::embedding)) {
    fmt::print("{}: {}\n", in_one_line(findings_of(answer, 1)), first_values(answer.embedding));
  } else if (answer.is(Kind::classes)) {
    print_classes(answer.detections, options.top);
  } else if (answer.is(Kind::tensors)) {
    print_outputs(parse_json(text).get<reply::RawResult>().outputs);
  } else {
    print_findings(answer);
  }
  fmt::print(stderr, "{}", limits_notice({answer}));
}

Status draw_answer(const RunOptions& options, const ImageResult& answer) {
  HYPS_TRY(const Inputs inputs, parse_inputs(options.files.inputs));
  HYPS_TRY(const Blob payload, read_file(inputs.payload, kMaxPayloadBytes));
  return write_drawn(payload, answer, drawn_names({inputs.payload}, options.draw)[0]);
}

Status check_run_outputs(const RunOptions& options) {
  if (options.output.empty() && options.draw.empty()) return {};
  HYPS_TRY(const Inputs inputs, parse_inputs(options.files.inputs));
  HYPS_CHECK(check_outputs({options.output}, options.files.paths()));
  if (options.draw.empty()) return {};
  return check_drawn(drawn_names({inputs.payload}, options.draw), options.files.paths());
}

Result<int> run(const Cli& cli, const RunOptions& options) {
  HYPS_CHECK(check_run_outputs(options));
  const auto engine =
      engine::make_onednn_engine(options.threads, engine::kernels_named(options.engine));
  const bool is_folder =
      std::filesystem::is_directory(options.files.model) && !holds_model(options.files.model);
  HYPS_TRY(FolderResult result,
           is_folder ? run_bundles(options, *engine) : run_model(options, *engine));
  for (cnn::Tensor& output : result.outputs) output = cnn::without_filling(output);
  if (!options.output.empty()) HYPS_CHECK(write_outputs(options.output, result));
  HYPS_TRY(const ImageResult answer, parse_result(result.answer));
  print_answer(cli, options, result.answer, answer);
  if (!options.draw.empty()) HYPS_CHECK(draw_answer(options, answer));
  return kOk;
}

}  // namespace

void add_run(Cli& cli) {
  auto options = std::make_shared<RunOptions>();
  const Arguments verb = cli.add_verb("run", "Run a model on an image, without a cluster", true);
  verb.option("model", &options->files.model,
              "MODEL.onnx, a folder with a model or from `hyps partition`, or "
              "hf:OWNER/NAME[@REVISION] from Hugging Face")
      .required();
  verb.option("image", &options->image,
              "An image, TensorProto (.pb), .npy, or .npz with an array for each input")
      .existing_path()
      .check([](const std::string& path) {
        std::error_code ignored;
        return std::filesystem::is_regular_file(path, ignored)
                   ? ""
                   : "this must be one file; `hyps infer` takes folders.";
      });
  add_options(verb, input_settings(options->files, "FILE to run on, in place of IMAGE"));
  verb.option("--output", &options->output,
              "Write the output to this .npy or .pb, or all outputs to this .npz");
  verb.option("--threads", &options->threads, "Number of threads; 0 uses the whole CPU quota")
      .between(0, 256);
  verb.option("--engine", &options->engine,
              "Convolution library; auto picks the fastest for this CPU")
      .one_of(engine::kernel_names())
      .show_default();
  verb.option("--top", &options->top, "How many classes to print").show_default();
  verb.option("--draw", &options->draw,
              "Write an annotated JPEG copy of the image into this folder");
  add_options(verb, settings_of(options->files));
  add_options(verb, settings_of(options->fast));
  add_options(verb, settings_of(options->pipeline));
  options->files.as_sent = true;
  cli.when_given(verb, [&cli, options] {
    options->files.is_fast = options->fast.is_on;
    if (!options->image.empty()) options->files.inputs.push_back(options->image);
    return run(cli, *options);
  });
}

}  // namespace hyps::cli
