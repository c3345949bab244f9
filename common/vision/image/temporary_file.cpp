#include "common/vision/image/temporary_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "common/base/child_process.hpp"

namespace hyps::image {

std::string temporary_folder() { return environment("TMPDIR", "/var/tmp"); }

Result<Descriptor> open_temporary_file(std::int64_t bytes) {
  constexpr std::uint64_t kLeftFree = 64'000'000;
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(temporary_folder(), error);
  if (error) return Error{ErrorKind::io, error.message()};
  if (space.available < static_cast<std::uint64_t>(bytes) + kLeftFree) {
    return Error{ErrorKind::io, fmt::format("{:.1f} MB are free, and {:.1f} MB must stay free",
                                            static_cast<double>(space.available) / 1e6,
                                            static_cast<double>(kLeftFree) / 1e6)};
  }
  std::string name = temporary_folder() + "/hyps-XXXXXX";
  const int file = ::mkostemp(name.data(), O_CLOEXEC);
  if (file < 0) return Error{ErrorKind::io, std::generic_category().message(errno)};
  ::unlink(name.c_str());
  return Descriptor(file);
}

}  // namespace hyps::image
