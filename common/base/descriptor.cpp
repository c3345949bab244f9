#include "common/base/descriptor.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

namespace hyps {

Descriptor::~Descriptor() {
  if (number_ >= 0) ::close(number_);
}

Descriptor Descriptor::in_memory(std::string_view content) {
  Descriptor file(::memfd_create("hyps", MFD_CLOEXEC));
  const bool is_filled =
      ::pwrite(file.number_, content.data(), content.size(), 0) == std::ssize(content);
  return is_filled ? std::move(file) : Descriptor();
}

Descriptor Descriptor::for_writing(const std::filesystem::path& file, int flags, mode_t mode) {
  return Descriptor(::open(file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | flags, mode));
}

std::array<Descriptor, 2> Descriptor::pipe() {
  std::array ends{-1, -1};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) ends.fill(-1);
  return {Descriptor(ends[0]), Descriptor(ends[1])};
}

std::string Descriptor::tail(std::size_t max_bytes) const {
  const off_t size = std::max<off_t>(::lseek(number_, 0, SEEK_END), 0);
  std::string text(std::min(static_cast<std::size_t>(size), max_bytes), '\0');
  const ssize_t count = ::pread(number_, text.data(), text.size(), size - std::ssize(text));
  return count == std::ssize(text) ? text : "";
}

}  // namespace hyps
