// Looks up host names without depending on a responsive DNS server (README.md, "Host names").
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/base/time.hpp"

namespace hyps::bus {

// Thread-safe.
class Resolver {
 public:
  using Addresses = Result<std::vector<std::string>>;  // Numeric, with IPv4 first.
  using Lookup = std::function<Addresses(const std::string& host)>;

  explicit Resolver(Lookup lookup) : lookup_(std::move(lookup)) {}
  // The process's resolver, which asks the operating system.
  static Resolver& shared();

  // Returns the last good addresses. Only without any does it wait as long as `timeout`.
  Addresses resolve(const std::string& host, Milliseconds timeout);

 private:
  struct Name;

  const Lookup lookup_;
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<Name>> names_;
};

}  // namespace hyps::bus
