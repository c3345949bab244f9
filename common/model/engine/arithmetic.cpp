#include "common/model/engine/arithmetic.hpp"

#include <fmt/format.h>
#include <gnu/libc-version.h>

#include <fstream>
#include <set>

namespace hyps::engine {

namespace {

// Rises whenever anything here gives other bits than before: kernels, fusion, pieces, the
// reference. Workers of one arithmetic that differ in a bit are taken for liars.
constexpr int kRevision = 12;

// Libraries choose kernels and blocks by it: "AuthenticAMD 26 2", of a Raspberry Pi 4 "0x41 0xd08".
std::string processor() {
  static const std::set<std::string> kFields{"vendor_id", "cpu family", "model", "CPU implementer",
                                             "CPU part"};
  std::ifstream file("/proc/cpuinfo");
  std::string text;
  for (std::string line; std::getline(file, line) && !line.empty();) {
    const bool tells = kFields.contains(line.substr(0, line.find_first_of("\t:")));
    if (tells) text += line.substr(line.find(':') + 1);
  }
  return text;
}

}  // namespace

std::string arithmetic_of(const std::string& isa, const std::string& library) {
  return fmt::format("{} {} cc {} libc {} cpu{} r{}", isa, library, __VERSION__,
                     gnu_get_libc_version(), processor(), kRevision);
}

}  // namespace hyps::engine
