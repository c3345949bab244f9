#include "common/base/cache_folder.hpp"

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

}  // namespace hyps
