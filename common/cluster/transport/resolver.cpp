#include "common/cluster/transport/resolver.hpp"

#include <netdb.h>

#include <algorithm>
#include <array>
#include <condition_variable>
#include <thread>

namespace hyps::bus {
namespace {

constexpr Milliseconds kFirstLookupPause{250};
constexpr Milliseconds kLongestLookupPause{5000};
constexpr Milliseconds kRefreshWait{100};

Resolver::Addresses ask_system(const std::string& host, int flags) {
  addrinfo hints{};
  hints.ai_flags = flags;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int code = ::getaddrinfo(host.c_str(), nullptr, &hints, &found); code != 0) {
    return Error{ErrorKind::disconnected, "cannot find " + host + ": " + ::gai_strerror(code)};
  }
  std::vector<std::string> addresses;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> text{};
    if (::getnameinfo(one->ai_addr, one->ai_addrlen, text.data(), text.size(), nullptr, 0,
                      NI_NUMERICHOST) == 0) {
      addresses.emplace_back(text.data());
    }
  }
  ::freeaddrinfo(found);
  std::stable_partition(addresses.begin(), addresses.end(),
                        [](const std::string& one) { return one.find(':') == std::string::npos; });
  return addresses;
}

}  // namespace

// A lookup cannot be cancelled, so its thread shares this and may outlive the resolver.
struct Resolver::Name {
  std::mutex mutex;
  std::condition_variable finished;
  Addresses addresses = Error();
  bool is_looking = false;
  std::chrono::steady_clock::time_point next_lookup;
  Milliseconds pause{0};

  void look_up(const Lookup& lookup, const std::string& host) {
    Addresses found = lookup(host);
    const std::lock_guard lock(mutex);
    if (found || !addresses) addresses = std::move(found);
    is_looking = false;
    next_lookup = std::chrono::steady_clock::now() + pause;
    finished.notify_all();
  }
};

Resolver& Resolver::shared() {
  static Resolver resolver([](const std::string& host) { return ask_system(host, 0); });
  return resolver;
}

Resolver::Addresses Resolver::resolve(const std::string& host, Milliseconds timeout) {
  if (Addresses numeric = ask_system(host, AI_NUMERICHOST)) return numeric;
  std::unique_lock names_lock(mutex_);
  const auto name = names_.try_emplace(host, std::make_shared<Name>()).first->second;
  names_lock.unlock();

  std::unique_lock lock(name->mutex);
  const auto overdue = std::chrono::steady_clock::now() - name->next_lookup;
  const bool starts = !name->is_looking && overdue >= Milliseconds(0);
  if (starts) {
    const bool is_repeated = overdue < kLongestLookupPause;
    name->pause = is_repeated ? std::clamp(2 * name->pause, kFirstLookupPause, kLongestLookupPause)
                              : kFirstLookupPause;
    name->is_looking = true;
    std::thread(&Name::look_up, name, lookup_, host).detach();
  }
  const Milliseconds wait = !name->addresses ? timeout : starts ? kRefreshWait : Milliseconds(0);
  name->finished.wait_for(lock, wait, [&] { return !name->is_looking; });
  if (name->addresses || !name->is_looking) return name->addresses;
  return Error{ErrorKind::disconnected,
               "cannot find " + host +
                   ": the DNS server does not reply; check the router, or use "
                   "the machine's address"};
}

}  // namespace hyps::bus
