// Mosquitto 2.0.21 times keepalives by the wall clock, so it drops its clients when NTP sets that.
// The launcher preloads this replacement. Certificates and expiry use time(), which stays true.
#include <dlfcn.h>

#include <ctime>

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): those are reserved names.
extern "C" [[gnu::visibility("default")]] int clock_gettime(clockid_t clock,
                                                            timespec* time) noexcept {
  static const auto read =
      reinterpret_cast<decltype(&clock_gettime)>(::dlsym(RTLD_NEXT, "clock_gettime"));
  if (clock != CLOCK_REALTIME) return read(clock, time);
  static const std::time_t offset = [] {
    timespec steady{};
    read(CLOCK_MONOTONIC, &steady);
    return std::time(nullptr) - steady.tv_sec;
  }();
  const int result = read(CLOCK_MONOTONIC, time);
  time->tv_sec += offset;
  return result;
}
