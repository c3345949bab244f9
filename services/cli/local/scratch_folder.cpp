#include "services/cli/local/scratch_folder.hpp"

#include <fcntl.h>
#include <sys/file.h>

#include "common/base/cache_folder.hpp"

namespace hyps::cli {

// An absolute prefix overrides TemporaryFolder's choice of the parent folder.
ScratchFolder::ScratchFolder(std::string_view prefix)
    : folder_((scratch_root() / prefix).string()),
      lock_(::open(path().c_str(), O_RDONLY | O_CLOEXEC)) {
  ::flock(lock_.number(), LOCK_SH);
}

}  // namespace hyps::cli
