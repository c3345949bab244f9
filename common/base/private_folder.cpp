#include "common/base/private_folder.hpp"

#include <sys/stat.h>

namespace hyps {

std::error_code create_private_folder(const std::filesystem::path& folder) {
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (!error) make_private(folder);
  return error;
}

bool make_private(const std::filesystem::path& folder) {
  constexpr mode_t kOthers = S_IRWXG | S_IRWXO;
  struct stat info {};
  const auto is_open = [&] {
    return ::stat(folder.c_str(), &info) == 0 && (info.st_mode & kOthers) != 0;
  };
  if (is_open() && (info.st_mode & S_ISVTX) == 0) ::chmod(folder.c_str(), info.st_mode & ~kOthers);
  return !is_open();
}

}  // namespace hyps
