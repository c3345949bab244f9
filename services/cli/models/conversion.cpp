#include "services/cli/models/conversion.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/file.h>
#include <unistd.h>

#include <nlohmann/json.hpp>

#include "common/base/cache_folder.hpp"
#include "common/base/descriptor.hpp"
#include "common/base/digest.hpp"
#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/private_folder.hpp"
#include "common/base/shell_word.hpp"
#include "common/base/text.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/model/pretrained/pretrained.hpp"
#include "services/cli/models/text_encoder.hpp"
#include "services/cli/models/transformers_files.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kMaxJsonBytes = 16U << 20U;

Status write_network(const fs::path& folder, const std::string& config, const cnn::Shape& input,
                     const std::vector<std::string>& classes, const fs::path& file) {
  HYPS_TRY(const std::vector<Blob> weights, map_weights(folder));
  HYPS_TRY(const cnn::Tensor texts,
           classes.empty() ? cnn::Tensor() : embed_classes(folder, classes));
  // The mapping outlives the file's name.
  const auto spill = [path = file.parent_path() / "tensor"](const Blob& bytes) -> Result<Blob> {
    HYPS_CHECK(write_file(path, bytes.bytes()));
    Result<Blob> mapped = map_file(path);
    ::unlink(path.c_str());
    return mapped;
  };
  HYPS_TRY(const cnn::Graph graph, pretrained::build(config, weights, input, spill, texts));
  HYPS_CHECK(onnx::save(graph, file));
  for (const fs::path& written : {file, file.parent_path() / "weights.bin"})
    (void)::fdatasync(Descriptor::for_writing(written, 0, 0).number());
  return {};
}

Descriptor open_folder(const fs::path& folder) {
  return Descriptor(::open(folder.c_str(), O_RDONLY | O_CLOEXEC));
}

// A command reads its conversion several times, so it holds a shared lock until it ends.
bool hold(const fs::path& file) {
  static std::vector<Descriptor> held;
  Descriptor folder = open_folder(file.parent_path());
  std::error_code error;
  if (::flock(folder.number(), LOCK_SH) != 0 || !fs::exists(file, error)) return false;
  held.push_back(std::move(folder));
  return true;
}

void remove_unused_conversions(const fs::path& place) {
  std::error_code error, ignored;
  for (fs::directory_iterator at(place, error), end; !error && at != end; at.increment(error)) {
    const Descriptor folder = open_folder(at->path());
    if (::flock(folder.number(), LOCK_EX | LOCK_NB) == 0) fs::remove_all(at->path(), ignored);
  }
}

// Training saves a folder for each checkpoint, and most of them are deleted later.
void remove_conversions_of_deleted_folders(const fs::path& cache) {
  std::error_code error, ignored;
  for (fs::directory_iterator at(cache, error), end; !error && at != end; at.increment(error)) {
    if (at->path().extension() != ".source") continue;
    const auto source = read_text_file(at->path(), kMaxJsonBytes);
    if (!source || fs::status(*source, ignored).type() != fs::file_type::not_found) continue;
    const fs::path place = fs::path(at->path()).replace_extension();
    const Descriptor lock = Descriptor::for_writing(place.string() + ".lock", O_CREAT, 0666);
    if (::flock(lock.number(), LOCK_EX | LOCK_NB) == 0) remove_unused_conversions(place);
  }
}

// Optimum cannot infer it for a folder.
const char* export_task(const nlohmann::json& config) {
  const std::string name = config.contains("architectures") ? config["architectures"].dump() : "";
  if (name.contains("ForImageClassification")) return "image-classification";
  if (name.contains("ForObjectDetection")) return "object-detection";
  if (name.contains("ForSemanticSegmentation")) return "semantic-segmentation";
  if (name.contains("ForDepthEstimation")) return "depth-estimation";
  return name.empty() ? "auto" : "feature-extraction";
}

// Optimum cannot load a folder of timm.
std::string export_commands(const std::string& origin, const nlohmann::json& config) {
  const std::string word = shell_word(origin);
  if (!config.contains("architecture")) {
    return fmt::format(
        "exporter/bin/pip install 'optimum-onnx[onnxruntime]' timm\n    exporter/bin/optimum-cli "
        "export onnx --model {} --task {} exported",
        word, export_task(config));
  }
  std::error_code ignored;
  return fmt::format(
      "exporter/bin/pip install timm onnxscript\n    exporter/bin/python -c 'import sys, timm, "
      "torch; m = timm.create_model(sys.argv[1], pretrained=True).eval(); timm.models.save_for_hf"
      "(m, \"exported\"); torch.onnx.export(m, torch.zeros(1, *m.pretrained_cfg[\"input_size\"]), "
      "\"exported/model.onnx\", input_names=[\"pixel_values\"])' {}:{}",
      fs::is_directory(origin, ignored) ? "local-dir" : "hf-hub", word);
}

}  // namespace

Error with_export_advice(Error error, const std::string& origin, const std::string& config) {
  if (error.kind != ErrorKind::unsupported) return error;
  error.message += fmt::format(
      ". Export it on a PC with these commands, and give hyps `exported/model.onnx`:\n    "
      "python3 -m venv exporter\n    {}",
      export_commands(origin, parse_json_or_discard(config)));
  return error;
}

Result<std::string> read_config(const fs::path& folder) {
  return read_text_file(folder / kConfigFile, kMaxJsonBytes);
}

Result<std::set<std::string>> weight_files_in(const fs::path& folder) {
  std::error_code error;
  if (fs::exists(folder / kWeightsFile, error)) return std::set<std::string>{kWeightsFile};
  HYPS_TRY(const std::string text, read_text_file(folder / kWeightsIndex, kMaxJsonBytes));
  const nlohmann::json index = parse_json_or_discard(text);
  const Error malformed =
      invalid(fmt::format("{} does not list files of its own folder", kWeightsIndex));
  if (!index.contains("weight_map")) return malformed;
  std::set<std::string> files;
  for (const nlohmann::json& file : index["weight_map"]) {
    if (!file.is_string() || file.get<std::string>().find('/') != std::string::npos)
      return malformed;
    files.insert(file.get<std::string>());
  }
  return files;
}

Result<std::vector<Blob>> map_weights(const fs::path& folder) {
  HYPS_TRY(const auto files, weight_files_in(folder));
  std::vector<Blob> weights;
  for (const std::string& file : files) {
    HYPS_TRY(weights.emplace_back(), map_file(folder / file));
  }
  return weights;
}

Result<fs::path> convert(const ModelSource& source, const cnn::Shape& input,
                         const std::vector<std::string>& classes) {
  const fs::path folder = source.file.parent_path();
  HYPS_TRY(const std::string config, read_config(folder));
  HYPS_TRY(auto files, weight_files_in(folder));
  if (!classes.empty()) files.insert(kTokenizerFile);
  std::error_code error;
  std::string stamp = fmt::format("{}{}{}{}", HYPS_VERSION, cnn::to_string(input),
                                  digest_of(config).hex(), fmt::join(classes, ","));
  for (const std::string& file : files) {
    stamp += fmt::format("{} {} {}", file, fs::file_size(folder / file, error),
                         fs::last_write_time(folder / file, error).time_since_epoch().count());
  }
  stamp = digest_of(stamp).hex();
  // A repository's commits share their unchanged files, and so their conversion.
  const fs::path owner =
      fs::canonical(source.repository.empty() ? folder : folder.parent_path(), error);
  const fs::path place = cache_folder("converted") / digest_of(owner.native()).hex();
  const fs::path file = place / stamp / "model.onnx";
  error = create_private_folder(place.parent_path());
  if (hold(file)) return file;
  fs::create_directories(place, error);
  const Descriptor lock = Descriptor::for_writing(place.string() + ".lock", O_CREAT, 0666);
  if (::flock(lock.number(), LOCK_EX) != 0) {
    return Error{ErrorKind::io,
                 "cannot write to " + place.string() + "; set XDG_CACHE_HOME to a writable folder"};
  }
  if (hold(file)) return file;
  remove_unused_conversions(place);
  (void)write_file(place.string() + ".source", owner.string());
  remove_conversions_of_deleted_folders(place.parent_path());
  const fs::path partial = place / "partial";
  fs::create_directories(partial, error);
  const Status written = write_network(folder, config, input, classes, partial / "model.onnx");
  if (written) fs::rename(partial, file.parent_path(), error);
  if (written && !error && hold(file)) return file;
  const Error failure = written ? Error{ErrorKind::io, error.message()} : written.error();
  fs::remove_all(partial, error);
  return with_export_advice(
      failure, source.repository.empty() ? folder.string() : source.repository, config);
}

}  // namespace hyps::cli
