#include "services/cli/models/model_source.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <map>
#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/model/pretrained/pretrained.hpp"
#include "services/cli/models/conversion.hpp"
#include "services/cli/models/hugging_face.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kScheme = "hf:";
// timm's repositories name no classes for ImageNet, and this one does.
constexpr const char* kImageNetRepository = "microsoft/resnet-50";
constexpr const char* kImageNetCommit = "34c2154c194f829b11125337b98c8f5f9965ff19";

// Returns the ONNX file to use, or "" if the network is to be built from safetensors.
Result<std::string> choose_file(const std::set<std::string>& files, const std::string& origin) {
  std::vector<std::string> exports;
  for (const char* usual : {"model.onnx", "onnx/model.onnx"}) {
    if (files.contains(usual)) return std::string(usual);
  }
  std::ranges::copy_if(files, std::back_inserter(exports),
                       [](const std::string& file) { return file.ends_with(".onnx"); });
  if (exports.size() == 1) return exports.front();
  if (files.contains(kConfigFile) &&
      (files.contains(kWeightsFile) || files.contains(kWeightsIndex)))
    return std::string();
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
  return with_export_advice({ErrorKind::unsupported,
                             "it has no model.safetensors, and hyps never loads PyTorch's pickles, "
                             "because they can run code"},
                            origin);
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
  return {model_name_of(name + ".onnx"), folder / (file.empty() ? "model.onnx" : file),
          file.empty()};
}

Result<ModelSource> find_in_folder(const fs::path& folder) {
  HYPS_TRY(const std::string file, choose_file(files_in(folder), folder));
  std::error_code error;
  return source_in(folder, file, fs::canonical(folder, error).filename());
}

Status add_imagenet_labels(const fs::path& folder, const std::string& config) {
  const nlohmann::json values = parse_json_or_discard(config);
  const fs::path file = folder / "model.labels.txt";
  if (!values.contains("pretrained_cfg") || !values.contains("num_classes") ||
      values["num_classes"] != 1000 || values.contains("label_names") || fs::exists(file))
    return {};
  HYPS_TRY(const Repository other, Repository::open(kImageNetRepository, kImageNetCommit));
  HYPS_CHECK(other.fetch(kConfigFile));
  std::vector<std::string> ignored;
  const std::string labels = read_transformers_files(other.folder() / "model.onnx", ignored).labels;
  fmt::print(stderr, "the names of ImageNet's classes are from {}\n", kImageNetRepository);
  return labels.empty() ? Status() : write_file(file, labels);
}

// The architecture is checked first, which spares a download that would be of no use.
Status fetch_safetensors(const Repository& repository, const std::string& name) {
  HYPS_TRY(const std::string config, read_config(repository.folder()));
  if (const Status known = pretrained::check_architecture(config); !known)
    return with_export_advice(known.error(), name);
  HYPS_CHECK(
      repository.fetch(repository.files().contains(kWeightsFile) ? kWeightsFile : kWeightsIndex));
  HYPS_TRY(const auto files, weight_files_in(repository.folder()));
  for (const std::string& file : files) HYPS_CHECK(repository.fetch(file));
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
                                       ? choose_file(repository.files(), name)
                                       : Result<std::string>(path.substr(name.size() + 1)));
  for (const fs::path& folder : {fs::path(), fs::path(file).parent_path()}) {
    for (const char* settings : {kConfigFile, kProcessorFile, kCombinedProcessorFile}) {
      if (repository.files().contains(folder / settings))
        HYPS_CHECK(repository.fetch(folder / settings));
    }
  }
  HYPS_CHECK(file.empty() ? fetch_safetensors(repository, name) : fetch_export(repository, file));
  HYPS_CHECK(repository.keep_for_offline_use());
  return source_in(repository.folder(), file, name.substr(name.find('/') + 1));
}

}  // namespace

bool names_repository(const std::string& model) {
  std::error_code error;
  return model.starts_with(kScheme) && !fs::exists(model, error);
}

bool holds_model(const fs::path& folder) {
  const std::set<std::string> files = files_in(folder);
  return !files.contains("plan.json") && std::ranges::any_of(files, [](const std::string& file) {
    return file == kConfigFile || file.ends_with(".onnx");
  });
}

Result<ModelSource> find_model(const std::string& model) {
  static std::map<std::string, ModelSource> downloaded;
  if (downloaded.contains(model)) return downloaded.at(model);
  std::error_code error;
  const bool is_remote = names_repository(model);
  if (!is_remote && !fs::is_directory(model, error))
    return ModelSource{model_name_of(model), model};
  auto source =
      is_remote ? find_in_repository(model.substr(kScheme.size())) : find_in_folder(model);
  if (!source) return source.error().about(model);
  if (is_remote) downloaded[model] = *source;
  return source;
}

}  // namespace hyps::cli
