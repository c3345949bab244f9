#include "common/base/cache_folder.hpp"

#include <unistd.h>

#include "common/base/child_process.hpp"

namespace hyps {

std::optional<std::filesystem::path> user_cache_folder() {
  const std::string home = environment("HOME", "/");
  const std::string cache = environment("XDG_CACHE_HOME", home == "/" ? "" : home + "/.cache");
  return cache.empty() ? std::nullopt : std::optional(std::filesystem::path(cache) / "hyps");
}

std::filesystem::path cache_folder(const std::string& name) {
  return user_cache_folder().value_or(environment("TMPDIR", "/tmp") + "/hyps") / name;
}

std::filesystem::path scratch_root() {
  for (const std::string& folder :
       {environment("TMPDIR"), std::string("/var/tmp"), environment("XDG_CACHE_HOME")}) {
    if (::access(folder.c_str(), W_OK) == 0) return std::filesystem::absolute(folder);
  }
  return "/tmp";
}

}  // namespace hyps
