#include "common/base/temporary_file.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "common/base/child_process.hpp"
#include "common/base/units.hpp"

namespace hyps {

std::string temporary_folder() { return environment("TMPDIR", "/var/tmp"); }

Result<Descriptor> open_temporary_file(std::int64_t bytes) {
  constexpr std::uint64_t kLeftFree = 64U << 20U;
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(temporary_folder(), error);
  if (error) return Error{ErrorKind::io, error.message()};
  if (space.available < static_cast<std::uint64_t>(bytes) + kLeftFree) {
    return Error{ErrorKind::io, format_bytes(static_cast<std::int64_t>(space.available)) +
                                    " are free, and " + format_bytes(kLeftFree) +
                                    " must stay free"};
  }
  std::string name = temporary_folder() + "/hyps-XXXXXX";
  const int file = ::mkostemp(name.data(), O_CLOEXEC);
  if (file < 0) return Error{ErrorKind::io, std::generic_category().message(errno)};
  ::unlink(name.c_str());
  return Descriptor(file);
}

Result<Blob> copy_to_disk(std::span<const std::byte> bytes) {
  const auto failure = [] { return Error{ErrorKind::io, std::generic_category().message(errno)}; };
  HYPS_TRY(const Descriptor file, open_temporary_file(std::ssize(bytes)));
  for (auto rest = bytes; !rest.empty();) {
    const ssize_t written = ::write(file.number(), rest.data(), rest.size());
    if (written < 0) return failure();
    rest = rest.subspan(static_cast<std::size_t>(written));
  }
  const std::size_t size = bytes.size();
  void* address = ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file.number(), 0);
  if (address == MAP_FAILED) return failure();
  std::shared_ptr<const void> owner(address, [size](void* start) { ::munmap(start, size); });
  return Blob(std::move(owner), {static_cast<const std::byte*>(address), size});
}

}  // namespace hyps
