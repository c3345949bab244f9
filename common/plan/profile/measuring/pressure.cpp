#include "common/plan/profile/measuring/pressure.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <ctime>

namespace hyps::profile {

namespace {

constexpr std::int64_t kPeriodNs = 10'000'000;
constexpr std::size_t kLine = 64;

std::int64_t now_ns() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return std::int64_t{now.tv_sec} * 1'000'000'000 + now.tv_nsec;
}

// In a child of a process that may have had threads: system calls and loops only.
[[noreturn]] void keep_busy(const Pressure& pressure) {
  const std::size_t bytes = std::max(pressure.bytes, kLine);
  void* memory = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (memory == MAP_FAILED) ::_exit(1);
  auto* lines = static_cast<volatile unsigned char*>(memory);
  const auto busy_ns = static_cast<std::int64_t>(static_cast<double>(kPeriodNs) * pressure.busy);
  for (std::size_t at = 0;;) {
    const std::int64_t begun_ns = now_ns();
    while (now_ns() - begun_ns < busy_ns) {
      for (int i = 0; i < 256; ++i, at = (at + kLine) % bytes) {
        lines[at] = static_cast<unsigned char>(lines[at] + 1);
      }
    }
    const timespec rest{0, std::max<std::int64_t>(0, kPeriodNs - busy_ns)};
    if (rest.tv_nsec > 0) ::nanosleep(&rest, nullptr);
  }
}

}  // namespace

Pressure pressure_for(std::uint64_t probe, int processors) {
  if (probe % 2 == 0) return {};
  constexpr std::array<double, 4> kParts{0.25, 0.5, 0.75, 1};  // of all processors
  constexpr std::array<std::size_t, 3> kBytes{std::size_t{64} << 10U, std::size_t{8} << 20U,
                                              std::size_t{64} << 20U};
  const std::uint64_t level = probe / 2;
  const double wanted = kParts[level % kParts.size()] * processors;
  const int processes = std::max(1, static_cast<int>(std::ceil(wanted)));
  return {.processes = processes,
          .busy = wanted / processes,
          .bytes = kBytes[level / kParts.size() % kBytes.size()]};
}

Neighbours::Neighbours(const Pressure& pressure) {
  for (int i = 0; i < pressure.processes; ++i) {
    auto child = ChildProcess::fork([&] { keep_busy(pressure); });
    if (child) processes_.push_back(std::move(*child));
  }
}

}  // namespace hyps::profile
