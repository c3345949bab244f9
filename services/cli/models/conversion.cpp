#include "services/cli/models/conversion.hpp"

#include <fcntl.h>
#include <fmt/format.h>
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
#include "services/cli/models/transformers_files.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kMaxJsonBytes = 16U << 20U;

Status write_network(const std::string& config, const std::vector<Blob>& weights,
                     const cnn::Shape& input, const fs::path& file) {
  // The mapping outlives the file's name.
  const auto spill = [path = file.parent_path() / "tensor"](const Blob& bytes) -> Result<Blob> {
    HYPS_CHECK(write_file(path, bytes.bytes()));
    Result<Blob> mapped = map_file(path);
    ::unlink(path.c_str());
    return mapped;
  };
  HYPS_TRY(const cnn::Graph graph, pretrained::build(config, weights, input, spill));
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

}  // namespace

Error with_export_advice(Error error, const std::string& origin) {
  if (error.kind != ErrorKind::unsupported) return error;
  error.message += fmt::format(
      ". Export it on a PC with `pip install 'optimum-onnx[onnxruntime]' timm` and `optimum-cli "
      "export onnx --model {} exported`, and give hyps the folder `exported`",
      shell_word(origin));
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

Result<fs::path> convert(const fs::path& folder, const cnn::Shape& input) {
  HYPS_TRY(const std::string config, read_config(folder));
  HYPS_TRY(const auto files, weight_files_in(folder));
  std::error_code error;
  std::vector<Blob> weights;
  std::string stamp = HYPS_VERSION + cnn::to_string(input) + config;
  for (const std::string& file : files) {
    HYPS_TRY(weights.emplace_back(), map_file(folder / file));
    stamp += fmt::format("{} {} {}", file, weights.back().size(),
                         fs::last_write_time(folder / file, error).time_since_epoch().count());
  }
  stamp = digest_of(stamp).hex();
  const fs::path place =
      cache_folder("converted") / digest_of(fs::canonical(folder, error).native()).hex();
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
  (void)write_file(place.string() + ".source", fs::canonical(folder, error).string());
  remove_conversions_of_deleted_folders(place.parent_path());
  const fs::path partial = place / "partial";
  fs::create_directories(partial, error);
  const Status written = write_network(config, weights, input, partial / "model.onnx");
  if (written) fs::rename(partial, file.parent_path(), error);
  if (written && !error && hold(file)) return file;
  const Error failure = written ? Error{ErrorKind::io, error.message()} : written.error();
  fs::remove_all(partial, error);
  return with_export_advice(failure, folder);
}

}  // namespace hyps::cli
