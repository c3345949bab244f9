#include "services/hub/storage/outgoing_backup.hpp"

#include <fstream>

#include "common/base/file_digest.hpp"
#include "common/cluster/protocol/file_parts.hpp"

namespace hyps::hub {

namespace fs = std::filesystem;

fs::path outgoing_backup_folder(const Config& config) {
  return fs::absolute(config.data_folder) / "outgoing-backup";
}

Result<std::vector<protocol::FileRef>> list_backup_files(const fs::path& folder) try {
  std::vector<protocol::FileRef> files;
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(folder)) {
    if (!entry.is_regular_file()) continue;
    HYPS_TRY(const Digest digest, FileDigester(entry.path()).whole());
    files.push_back({entry.path().lexically_relative(folder), entry.file_size(), digest});
  }
  return files;
} catch (const fs::filesystem_error& error) {
  return Error{ErrorKind::io, error.what()};
}

Result<Blob> read_backup_part(const fs::path& file, std::uint64_t offset) {
  std::string part(protocol::kPartBytes, '\0');
  std::ifstream in(file, std::ios::binary);
  in.seekg(static_cast<std::streamoff>(offset));
  in.read(part.data(), std::ssize(part));
  if (!in && !in.eof()) return Error{ErrorKind::io, "cannot read " + file.string()};
  part.resize(static_cast<std::size_t>(in.gcount()));
  return Blob::of(std::move(part));
}

}  // namespace hyps::hub
