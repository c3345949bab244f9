#include "services/cli/output/output_files.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <map>
#include <optional>

#include "common/base/file.hpp"

namespace hyps::cli {

namespace {

using FileId = std::pair<dev_t, ino_t>;

std::optional<FileId> file_id(const std::string& path) {
  // This also resolves "new/../photo.jpg", where the command has yet to create the folder.
  std::error_code error;
  const auto resolved = std::filesystem::weakly_canonical(path, error);
  struct stat info {};
  if (path.empty() || ::stat(resolved.c_str(), &info) != 0) return std::nullopt;
  return FileId(info.st_dev, info.st_ino);
}

}  // namespace

Status check_outputs(const std::vector<std::string>& outputs,
                     const std::vector<std::string>& inputs) {
  std::map<FileId, std::string> existing;
  for (const std::string& output : outputs) {
    if (const auto id = file_id(output)) existing[*id] = output;
  }
  for (const std::string& input : inputs) {
    const auto id = file_id(input);
    if (!id || !existing.contains(*id)) continue;
    return invalid(
        fmt::format("writing {} would overwrite the input {}; choose another output file or folder",
                    existing[*id], input));
  }
  return {};
}

Status check_derived_output(const std::filesystem::path& file, const IsOwnContent& is_own) {
  namespace fs = std::filesystem;
  std::error_code unknown;  // Writing the file reports it.
  const fs::path resolved =
      fs::weakly_canonical(fs::absolute(file, unknown).parent_path(), unknown) / file.filename();
  const fs::file_status status = fs::symlink_status(resolved, unknown);
  if (!fs::exists(status)) return {};
  if (fs::is_regular_file(status)) {
    const auto content = map_file(resolved);
    if (content && (content->text().empty() || (is_own && is_own(content->text())))) return {};
  }
  return invalid(
      fmt::format("{} exists, and is not recognised as an output of hyps; move it away, or write "
                  "somewhere else",
                  file.string()));
}

std::string temporary_beside(const std::filesystem::path& path) {
  return fmt::format("{}.tmp{}", path.string(), ::getpid());
}

Status move_into_place(const std::filesystem::path& temporary, const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::rename(temporary, path, error);
  if (!error) return {};
  return Error{ErrorKind::io, "cannot write " + path.string() + ": " + error.message()};
}

Status make_folder(const std::string& folder) {
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (!error) return {};
  return Error{ErrorKind::io, "cannot create " + folder + ": " + error.message()};
}

Status write_private_file(const std::filesystem::path& path, std::string_view text) {
  const mode_t before = ::umask(027);
  Status written = write_file(path, text);
  ::umask(before);
  return written;
}

}  // namespace hyps::cli
