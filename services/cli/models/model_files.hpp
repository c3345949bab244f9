// A model on disk with what belongs to it: MODEL.onnx, MODEL.yaml (preprocessing) and
// MODEL.labels.txt beside it, unless others are named.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "common/base/arguments/arguments.hpp"
#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/vision/answer/resolve.hpp"
#include "common/vision/image/image.hpp"
#include "services/cli/models/transformers_files.hpp"

namespace hyps::cli {

struct ModelFiles {
  std::string model;                // path as given
  std::string labels;               // path; empty: beside the model if there
  std::string preprocess;           // path; empty: beside the model if there, else ImageNet's usual
  std::vector<std::string> inputs;  // as given (inputs.hpp)
  std::string weights = "full";     // or "half"
  std::string precision = "fp32";   // or "fp16" or "int8"
  bool as_sent = false;             // what an input's shape leaves open is as in what to run on
  // As release 0.4.0 reads them: with widened int8 weights, and without the task of config.json.
  bool as_of_0_4_0 = false;

  // Every file that loading the model may read, in addition to `more`.
  [[nodiscard]] std::vector<std::string> paths(std::vector<std::string> more = {}) const;
  void add_options(const Arguments& verb);  // labels, preprocessing
  // What is said of inputs and weights; `what`: what to run on, where the verb takes that too.
  void add_input(const Arguments& verb, const std::string& what = "");
};

struct Model {
  std::string name;  // from the file name, made valid
  std::filesystem::path file;
  cnn::Graph graph;           // as it is computed
  bool half_weights = false;  // rounded: the file has others
  bool is_rewritten = false;  // The graph is not the file's, for example in its input size.
  onnx::Rounding rounding = onnx::Rounding::reproducible;
  onnx::Int8Weights int8 = onnx::Int8Weights::kept;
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
  std::string labels_source;
  std::vector<std::string> guessed;  // The keys whose values are guesses.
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
// The file of a deployed model that holds this notice.
inline constexpr const char* kGuessesFile = "guesses.txt";
// Where pictures are to be read, and nobody has said how: says what is assumed.
void tell_assumed(const Model& model);
// For commands that concern only the network.
void warn_of_unused_windows(const Model& model);
// How pictures and outputs are read, whole, as the YAML beside a model.
std::string reading_of(const Model& model);
// Of verbs that run nothing. Error: invalid, if there is something to run on.
Status check_no_payload(const Model& model);

// "my net.onnx" → "my_net"
std::string model_name_of(const std::filesystem::path& file);

// How to cut, as options of plan, partition, run and verify.
struct CutOptions {
  std::string threshold;  // "30M" parameters
  std::string memory;     // "64M" a device
  int workers = 0;        // as many devices of that memory
  std::string cut_after;  // "pool1,pool2"
  std::string slices;     // "fc6=4,conv5_1=2"
  std::string tiles;      // "conv1_1..pool1=4"
  std::string plan_file;  // JSON
  std::string objective;  // Empty: latency, but a deployed model follows its load.
  std::string strategy = "auto";
  std::string pins;                       // "conv1=w1,fc6=w3"
  std::string forbidden;                  // "w1:w3"
  std::string tiers;                      // "w1,w2"
  std::vector<planning::Device> devices;  // the cluster's; empty: those that `workers` says

  void add_options(const Arguments& verb, bool several_thresholds);
  [[nodiscard]] bool given() const { return !memory.empty() || workers > 0 || !is_automatic(); }
  // Whether the planner is free to choose the cuts.
  [[nodiscard]] bool is_automatic() const {
    return threshold.empty() && cut_after.empty() && slices.empty() && tiles.empty() &&
           plan_file.empty() && !names_workers();
  }
  // Whether its partitions are for certain workers.
  [[nodiscard]] bool names_workers() const {
    return strategy != "auto" || !pins.empty() || !forbidden.empty() || !tiers.empty();
  }
};
// The model as the options' plan file knows it, which an earlier release may have written.
Result<Model> load_model(ModelFiles files, const CutOptions& cut);
// Whether releases before 0.5.0 would make another graph of the file.
bool keeps_int8_weights(const Model& model);
// What they say of pins, links and tiers.
Result<planning::Wishes> wishes_of(const CutOptions& options);
// The devices that a plan is made for: empty without `devices` and `workers`.
Result<std::vector<planning::Device>> devices_for(const CutOptions& options);
// The plan these options ask for; without any, one V-partition.
Result<partition::Plan> plan_with(const Model& model, const CutOptions& options);

// The model's inputs, made of what a user would send.
Result<image::Ingested> load_inputs(const std::string& path, const Model& model);

}  // namespace hyps::cli
