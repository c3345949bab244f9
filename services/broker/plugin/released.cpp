#include "services/broker/plugin/released.hpp"

#include <dlfcn.h>

#include <atomic>
#include <cstdlib>
#include <unordered_map>
#include <utility>

namespace hyps::broker {
namespace {

struct Watch {
  std::unordered_map<const void*, std::int64_t> numbers;
  std::vector<std::int64_t> released;
};

// It is null on other threads, and while it is being changed, because that calls free() too. The
// compiler does not expect free() to read it, hence volatile.
[[gnu::tls_model("initial-exec")]] thread_local Watch* volatile watch = nullptr;

template <typename Change>
void change_watch(Change change) {
  // It is never destroyed, because Mosquitto frees messages until it exits.
  Watch* const current = watch == nullptr ? new Watch : watch;
  watch = nullptr;
  change(*current);
  watch = current;
}

}  // namespace

void watch_payload(const void* payload, std::int64_t number) {
  change_watch([&](Watch& all) { all.numbers[payload] = number; });
}

std::vector<std::int64_t> take_released() {
  std::vector<std::int64_t> numbers;
  change_watch([&](Watch& all) { numbers.swap(all.released); });
  return numbers;
}

}  // namespace hyps::broker

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): that is a reserved name.
extern "C" [[gnu::visibility("default")]] void free(void* memory) noexcept {
  using hyps::broker::watch;
  static constinit std::atomic<void (*)(void*)> next{nullptr};
  if (next == nullptr) next = reinterpret_cast<void (*)(void*)>(::dlsym(RTLD_NEXT, "free"));
  if (watch != nullptr && watch->numbers.contains(memory)) {
    hyps::broker::change_watch(
        [&](auto& all) { all.released.push_back(all.numbers.extract(memory).mapped()); });
  }
  next.load()(memory);
}
