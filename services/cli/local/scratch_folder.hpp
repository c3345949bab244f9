// A temporary folder for large files. It avoids /tmp, which Debian 13 keeps in memory.
#pragma once

#include <filesystem>
#include <string_view>

#include "common/base/descriptor.hpp"
#include "common/base/file.hpp"
#include "services/cli/local/signal_cleanup.hpp"

namespace hyps::cli {

class ScratchFolder {
 public:
  explicit ScratchFolder(std::string_view prefix);

  [[nodiscard]] const std::filesystem::path& path() const { return folder_.path(); }

 private:
  TemporaryFolder folder_;
  SignalCleanup cleanup_{path()};
  Descriptor lock_;  // systemd-tmpfiles does not delete old files in a folder that is locked.
};

}  // namespace hyps::cli
