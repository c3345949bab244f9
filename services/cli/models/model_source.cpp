#include "services/cli/models/model_source.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <nlohmann/json.hpp>
#include <regex>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/model/pretrained/pretrained.hpp"
#include "services/cli/models/conversion.hpp"
#include "services/cli/models/hugging_face.hpp"
#include "services/cli/models/model_files.hpp"
#include "services/cli/models/text_encoder.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kScheme = "hf:";
// timm's repositories name no classes for ImageNet, and this one does.
constexpr const char* kImageNetRepository = "microsoft/resnet-50";
constexpr const char* kImageNetCommit = "34c2154c194f829b11125337b98c8f5f9965ff19";

constexpr const char* kAdapterFile = "adapter_config.json";

bool is_safetensors(const std::string& file) {
  return file == kWeightsFile || file == kWeightsIndex;
}

// Returns "" unless there is a config.json with one of these files.
std::string weights_among(const std::set<std::string>& files,
                          std::initializer_list<const char*> names) {
  for (const char* name : names) {
    if (files.contains(kConfigFile) && files.contains(name)) return name;
  }
  return "";
}

std::string safetensors_among(const std::set<std::string>& files) {
  return weights_among(files, {kWeightsFile, kWeightsIndex});
}

// Prefers the usual ONNX file to the safetensors, and those to a variant such as model_q4.onnx.
Result<std::string> choose_file(const std::set<std::string>& files) {
  const std::string safetensors = safetensors_among(files);
  if (files.contains(kAdapterFile)) {
    return invalid(fmt::format(
        "it has an adapter, such as LoRA, which hyps does not apply. Merge that into its base "
        "model with PEFT's `model.merge_and_unload().save_pretrained(\"merged\")`, save the image "
        "processor there too, and give hyps that folder{}",
        safetensors.empty() ? "" : ". For the base model alone, append /" + safetensors));
  }
  for (const char* usual : {"model.onnx", "onnx/model.onnx"}) {
    if (files.contains(usual)) return std::string(usual);
  }
  std::vector<std::string> exports;
  std::ranges::copy_if(files, std::back_inserter(exports),
                       [](const std::string& file) { return file.ends_with(".onnx"); });
  if (exports.size() == 1 &&
      (safetensors.empty() || !fs::path(exports[0]).filename().string().starts_with("model_")))
    return exports[0];
  if (!safetensors.empty()) return safetensors;
  if (!exports.empty())
    return invalid(
        fmt::format("it has several ONNX files; append one of /{}", fmt::join(exports, ", /")));
  if (files.contains("saved_model.pb")) {
    return invalid(
        "this is a TensorFlow SavedModel. Convert it to ONNX with `pip install tensorflow tf2onnx` "
        "and `python3 -m tf2onnx.convert --saved-model FOLDER --output model.onnx`");
  }
  if (!files.contains(kConfigFile))
    return invalid("it has neither an ONNX file, nor config.json with model.safetensors");
  return Error{
      ErrorKind::unsupported,
      "it has no model.safetensors, and hyps never loads PyTorch's pickles, because they can run "
      "code. If a pull request on Hugging Face adds that file, append @refs/pr/NUMBER"};
}

Error with_advice_for(const Error& error, const std::string& origin, const fs::path& folder) {
  const auto config = read_config(folder);
  return with_export_advice(error, origin, config ? *config : "");
}

// Returns "" unless a training has saved its steps in this folder.
std::string latest_checkpoint(const std::set<std::string>& files) {
  std::string latest;
  for (const std::string& file : files) {
    if (file.starts_with("checkpoint-") && file.size() >= latest.size()) latest = file;
  }
  return latest;
}

// People paste a model's address, or its name as other programs write it.
Error no_such_model(const std::string& model) {
  static const std::regex kName(
      R"((?:(?:https?://)?(?:huggingface|hf)\.co/|hf[-_]hub:)?(\w[\w.-]*/\w[\w.-]*)(?:/(?:tree|blob)/.*|/)?)");
  constexpr std::size_t kMaxLength = 300;
  std::smatch name;
  const bool is_name = model.size() <= kMaxLength && !model.ends_with(".onnx") &&
                       std::regex_match(model, name, kName);
  return {ErrorKind::not_found,
          fmt::format("there is no file '{}'{}", model,
                      is_name ? "; for the model on Hugging Face, write hf:" + name.str(1) : "")};
}

std::set<std::string> files_in(const fs::path& folder) {
  std::set<std::string> files;
  for (const char* part : {"", "onnx/"}) {
    std::error_code error;
    for (fs::directory_iterator at(folder / part, error), end; !error && at != end;
         at.increment(error))
      files.insert(part + at->path().filename().string());
  }
  return files;
}

ModelSource source_in(const fs::path& folder, const std::string& file, const std::string& name) {
  const bool is_built = is_safetensors(file);
  return {model_name_of(name + ".onnx"), folder / (is_built ? "model.onnx" : file), is_built};
}

ModelSource source_in(const fs::path& folder, const std::string& file) {
  std::error_code error;
  return source_in(folder, file, fs::canonical(folder, error).filename());
}

// Training leaves an old export in place, and nothing shows whether the two still agree. A copy
// loses the files' times.
Result<ModelSource> find_in_folder(const fs::path& folder) {
  const std::set<std::string> files = files_in(folder);
  const auto chosen = choose_file(files);
  if (const std::string latest = latest_checkpoint(files); !chosen && !latest.empty()) {
    return invalid("this is a training's folder; name one of its checkpoints, such as " +
                   (folder / latest).string());
  }
  if (!chosen) return with_advice_for(chosen.error(), folder, folder);
  const std::string& file = *chosen;
  const std::string weights =
      weights_among(files, {kWeightsFile, kWeightsIndex, "pytorch_model.bin"});
  if (is_safetensors(file) || weights.empty()) return source_in(folder, file);
  return invalid(fmt::format(
      "it has both {0} and {1}, and that export may be older than those weights. Name {2}{3}",
      weights, file, is_safetensors(weights) ? (folder / weights).string() + " or " : "",
      (folder / file).string()));
}

Status add_imagenet_labels(const fs::path& folder, const std::string& config) {
  const nlohmann::json values = parse_json_or_discard(config);
  const fs::path file = folder / "model.labels.txt";
  if (!values.contains("architecture") || !values.contains("num_classes") ||
      values["num_classes"] != 1000 || values.contains("label_names") || fs::exists(file) ||
      !read_transformers_files(folder / "model.onnx").labels.empty())
    return {};
  HYPS_TRY(const Repository other, Repository::open(kImageNetRepository, kImageNetCommit));
  HYPS_CHECK(other.fetch(kConfigFile));
  const std::string labels = read_transformers_files(other.folder() / "model.onnx").labels;
  fmt::print(stderr, "the names of ImageNet's classes are from {}\n", kImageNetRepository);
  return labels.empty() ? Status() : write_file(file, labels);
}

// The architecture is checked first, which spares a download that would be of no use.
Status fetch_safetensors(const Repository& repository, const std::string& name) {
  HYPS_TRY(const std::string config, read_config(repository.folder()));
  if (const Status known = pretrained::check_architecture(config); !known)
    return with_export_advice(known.error(), name, config);
  HYPS_CHECK(
      repository.fetch(repository.files().contains(kWeightsFile) ? kWeightsFile : kWeightsIndex));
  HYPS_TRY(const auto files, weight_files_in(repository.folder()));
  for (const std::string& file : files) HYPS_CHECK(repository.fetch(file));
  if (repository.files().contains(kTokenizerFile)) HYPS_CHECK(repository.fetch(kTokenizerFile));
  if (const Status added = add_imagenet_labels(repository.folder(), config); !added)
    fmt::print(stderr, "the classes have no names: {}\n", added.error().message);
  return {};
}

Status fetch_export(const Repository& repository, const fs::path& file) {
  HYPS_CHECK(repository.fetch(file));
  HYPS_TRY(const auto weights, onnx::external_files(repository.folder() / file));
  for (const std::string& name : weights) HYPS_CHECK(repository.fetch(file.parent_path() / name));
  return {};
}

// The library loads the safetensors, so hyps takes an export only if it cannot build the network.
Result<std::string> choose_in_repository(const Repository& repository, const std::string& name) {
  if (repository.files().contains(kConfigFile)) HYPS_CHECK(repository.fetch(kConfigFile));
  const auto chosen = choose_file(repository.files());
  if (!chosen) return with_advice_for(chosen.error(), name, repository.folder());
  const std::string& file = *chosen;
  const std::string safetensors = safetensors_among(repository.files());
  if (safetensors.empty() || file == safetensors) return file;
  HYPS_TRY(const std::string config, read_config(repository.folder()));
  if (!pretrained::check_architecture(config)) {
    fmt::print(stderr, "using the export {}, because hyps cannot build this network from {}\n",
               file, safetensors);
    return file;
  }
  fmt::print(stderr, "using {}; for the export, append /{}\n", safetensors, file);
  return safetensors;
}

// The reference is OWNER/NAME[/FILE][@REVISION].
Result<ModelSource> find_in_repository(const std::string& reference) {
  const std::size_t at = reference.find('@');
  const std::string path = reference.substr(0, at);
  const std::string name = path.substr(0, path.find('/', path.find('/') + 1));
  HYPS_TRY(const Repository repository,
           Repository::open(name, at == std::string::npos ? "main" : reference.substr(at + 1)));
  fmt::print(stderr, "{} at commit {}; its licence is {}\n", name, repository.commit(),
             repository.licence().empty() ? "not stated" : repository.licence());
  HYPS_TRY(const std::string file, name == path
                                       ? choose_in_repository(repository, name)
                                       : Result<std::string>(path.substr(name.size() + 1)));
  for (const fs::path& folder : {fs::path(), fs::path(file).parent_path()}) {
    for (const char* settings : {kConfigFile, kProcessorFile, kCombinedProcessorFile}) {
      if (repository.files().contains(folder / settings))
        HYPS_CHECK(repository.fetch(folder / settings));
    }
  }
  HYPS_CHECK(is_safetensors(file) ? fetch_safetensors(repository, name)
                                  : fetch_export(repository, file));
  HYPS_CHECK(repository.keep_for_offline_use());
  ModelSource source = source_in(repository.folder(), file, name.substr(name.find('/') + 1));
  source.commit = repository.commit();
  source.repository = name;
  return source;
}

}  // namespace

bool names_repository(const std::string& model) {
  std::error_code error;
  return model.starts_with(kScheme) && !fs::exists(model, error);
}

bool holds_model(const fs::path& folder) {
  const std::set<std::string> files = files_in(folder);
  return !files.contains("plan.json") && std::ranges::any_of(files, [](const std::string& file) {
    return file == kConfigFile || file == kAdapterFile || file.ends_with(".onnx") ||
           file.starts_with("checkpoint-");
  });
}

Result<ModelSource> find_model(const std::string& model) {
  static std::map<std::string, ModelSource> downloaded;
  if (downloaded.contains(model)) return downloaded.at(model);
  std::error_code error;
  const bool is_remote = names_repository(model);
  if (!is_remote && fs::symlink_status(model, error).type() == fs::file_type::not_found)
    return no_such_model(model);
  if (!is_remote && !fs::is_directory(model, error)) {
    const fs::path folder = fs::absolute(model, error).parent_path();
    const std::string file = fs::path(model).filename();
    if (is_safetensors(file) && file == safetensors_among(files_in(folder)))
      return source_in(folder, file);
    return ModelSource{model_name_of(model), model};
  }
  auto source =
      is_remote ? find_in_repository(model.substr(kScheme.size())) : find_in_folder(model);
  if (!source) return source.error().about(model);
  if (is_remote) downloaded[model] = *source;
  return source;
}

}  // namespace hyps::cli
