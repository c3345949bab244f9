#pragma once

#include <sys/types.h>

#include <array>
#include <filesystem>
#include <string>
#include <utility>

namespace hyps {

// An open file or pipe, which is closed when this is destroyed.
class Descriptor {
 public:
  explicit Descriptor(int number = -1) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  Descriptor& operator=(Descriptor other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  ~Descriptor();
  [[nodiscard]] int number() const { return number_; }

  // Each of these is -1 if the system refuses it.
  static Descriptor in_memory(std::string_view content = {});
  static Descriptor for_writing(const std::filesystem::path& file, int flags, mode_t mode);
  static std::array<Descriptor, 2> pipe();  // The end to read from comes first.
  // The file's last bytes.
  [[nodiscard]] std::string tail(std::size_t max_bytes) const;

 private:
  int number_;
};

}  // namespace hyps
