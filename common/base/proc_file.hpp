// Reads files of /proc and /sys, which have no size and can fail between open and read.
#pragma once

#include <cstdint>
#include <cstdlib>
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

// Identifies this boot of the kernel, so the containers of one machine share it.
inline std::string machine_id() {
  const std::string text = read_proc_file("/proc/sys/kernel/random/boot_id").value_or("");
  return text.substr(0, text.find('\n'));
}

// Returns the bytes that a process ("self" or a PID) has caused to be written to disks, or 0.
inline std::int64_t disk_bytes_written(const std::string& process) {
  const std::string text = read_proc_file("/proc/" + process + "/io").value_or("");
  const auto field = [&](const std::string& key) -> std::int64_t {
    const std::size_t at = text.find(key);
    return at == std::string::npos ? 0 : std::strtoll(&text[at + key.size()], nullptr, 10);
  };
  return field("\nwrite_bytes:") - field("\ncancelled_write_bytes:");
}

}  // namespace hyps
