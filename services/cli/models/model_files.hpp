// A model on disk with what belongs to it: MODEL.onnx, MODEL.yaml (preprocessing) and
// MODEL.labels.txt beside it, unless others are named.
#pragma once

#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/cluster/protocol/model_spec.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/vision/answer/resolve.hpp"
#include "common/vision/image/image.hpp"
#include "services/cli/models/transformers_files.hpp"

namespace hyps::cli {

inline constexpr const char* kModelHelp =
    "MODEL.onnx, a folder with a model, or hf:OWNER/NAME[@REVISION] from Hugging Face";

struct ModelFiles {
  std::string model;       // A file, a folder or hf:OWNER/NAME, as given.
  std::string labels;      // path; empty: beside the model if there
  std::string preprocess;  // A kind, or the path of a YAML file in place of the model's own.
  std::vector<std::string> inputs;  // as given (inputs.hpp)
  std::string weights = "full";     // or "half"
  std::string precision = "fp32";   // or "fp16" or "int8"
  bool as_sent = false;             // what an input's shape leaves open is as in what to run on
  bool is_fast = false;      // JPEGs may be decoded at a reduced size, and all levels are rounded.
  bool widens_int8 = false;  // The plans that releases before 0.5.0 have stored are for that graph.
  std::string classes;       // Their names, separated by commas.

  // Every file that loading the model may read, in addition to `more`.
  [[nodiscard]] std::vector<std::string> paths(std::vector<std::string> more = {}) const;
};

struct Model {
  std::string name;  // from the file name, made valid
  std::filesystem::path file;
  cnn::Graph graph;           // as it is computed
  bool half_weights = false;  // rounded: the file has others
  bool is_rewritten = false;  // The graph is not the file's, for example in its input size.
  onnx::Rounding rounding = onnx::Rounding::reproducible;
  onnx::Int8Weights int8 = onnx::Int8Weights::kept;
  bool is_fast = false;
  bool separates_weights = false;  // It is uploaded with a file for each large weight.
  onnx::GivenInputs given;         // shapes of all inputs by name, if anything was given
  std::string payload;             // path of what to run on; empty: none was given
  std::string labels_text;
  image::Preprocess preprocess;
  answer::Reader reader;  // its labels, and how a detector's outputs are read
  std::string yaml_name;  // the file beside the model that says how pictures and outputs are read
  std::string yaml_path;
  std::string yaml;     // Its text, followed by the inherited keys.
  std::string windows;  // As the YAML says; empty for none.
  std::string labels_path;
  answer::Metadata metadata;
  TransformersFiles transformers;
  std::map<std::string, std::string> inherited;  // The keys from those files, and from which one.
  std::string family;  // Whose defaults apply to the keys that the YAML leaves out.
  std::string kind;    // The kind of preprocessing that the YAML or --preprocess names, if any.
  std::set<std::string> kind_keys;  // The keys whose defaults come from that kind.
  std::string labels_source;
  std::vector<std::string> guessed;  // Those of `detector` and `anchors` that are guesses.
  std::vector<std::string> warnings;
  bool recognised = false;     // The task or detector comes from the model file, not from the YAML.
  bool turns_unasked = false;  // photos upright: the YAML does not say `orientation`
};
Result<Model> load_model(const ModelFiles& files);
// Two of its steps. The first reads the files, and the second interprets `yaml` and `labels_text`.
Result<Model> load_network(const ModelFiles& files);
Status apply_settings(Model& model);
// Says which settings are guesses and how to check them; empty if none are.
std::string guess_notice(const Model& model);
// Says that the model refuses images, and lists the kinds of preprocessing.
std::string unknown_preprocessing_notice();
// Prints what hyps has recognised, what is unknown, and the warnings.
void print_notices(const Model& model);
// For measurements with generated images, for which any preprocessing will do.
Model accepting_images(Model model);
// For commands that concern only the network.
void warn_of_unused_windows(const Model& model);
// The settings that follow from the model and its own files.
protocol::ModelSpec spec_of(const Model& model);
// Of verbs that run nothing. Error: invalid, if there is something to run on.
Status check_no_payload(const Model& model);

// "my net.onnx" → "my_net"
std::string model_name_of(const std::filesystem::path& file);

// Whether releases before 0.5.0 would make another graph of the file.
bool keeps_int8_weights(const Model& model);

// The model's inputs, made of what a user would send.
Result<image::Ingested> load_inputs(const std::string& path, const Model& model);

}  // namespace hyps::cli
