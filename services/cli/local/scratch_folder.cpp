#include "services/cli/local/scratch_folder.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "services/cli/local/broker_address.hpp"

namespace hyps::cli {

namespace {

std::filesystem::path scratch_root() {
  for (const std::string& folder :
       {environment("TMPDIR"), std::string("/var/tmp"), environment("XDG_CACHE_HOME")}) {
    if (::access(folder.c_str(), W_OK) == 0) return std::filesystem::absolute(folder);
  }
  return "/tmp";
}

}  // namespace

// An absolute prefix overrides TemporaryFolder's choice of the parent folder.
ScratchFolder::ScratchFolder(std::string_view prefix)
    : folder_((scratch_root() / prefix).string()),
      lock_(::open(path().c_str(), O_RDONLY | O_CLOEXEC)) {
  ::flock(lock_.number(), LOCK_SH);
}

}  // namespace hyps::cli
