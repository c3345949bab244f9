// Reads files of /proc and /sys, which have no size and can fail between open and read.
#pragma once

#include <fstream>
#include <optional>
#include <string>

namespace hyps {

// Returns nullopt if the file cannot be read, for example because its process has just exited.
inline std::optional<std::string> read_proc_file(const std::string& path) {
  std::ifstream file(path);
  std::string text;
  std::getline(file, text, '\0');  // Unlike a stream buffer iterator, this does not throw.
  if (!file.is_open() || file.bad()) return std::nullopt;
  return text;
}

}  // namespace hyps
