// Handshake: two ends with certificates of one authority agree on keys that nobody else knows. It
// is TLS 1.3's own, by OpenSSL, of which the bytes are handed in and out here; what it ends in are
// keys by its exporter (RFC 8446, 7.5) instead of records. No input or output.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "common/base/result.hpp"
#include "common/cluster/security/channel.hpp"

namespace hyps::seal {

// Files in PEM.
struct Identity {
  std::string authority;
  std::string certificate;
  std::string key;
};

// What a certificate says of who has it.
struct Holder {
  std::string name;
  std::string kind;  // "worker"; empty: it is of a release that did not say so
};
// Where kinds are not said, names count: `hyps certs init` makes a hub and an operator who are
// called so.
bool is_a(const char* kind, const Holder& holder);

class Credentials {
 public:
  // Errors: invalid.
  static Result<std::shared_ptr<const Credentials>> load(const Identity& identity);
  ~Credentials();
  Credentials(const Credentials&) = delete;
  Credentials& operator=(const Credentials&) = delete;

  [[nodiscard]] Holder holder() const;

 private:
  friend class Handshake;
  struct Context;
  explicit Credentials(std::unique_ptr<Context> context);
  std::unique_ptr<Context> context_;
};

class Handshake {
 public:
  enum class Side { begins, answers };
  Handshake(std::shared_ptr<const Credentials> own, Side side);
  ~Handshake();
  Handshake(const Handshake&) = delete;
  Handshake& operator=(const Handshake&) = delete;

  // Takes what came (whoever begins: nothing at first) and gives what is to be sent. Errors:
  // unsupported, with the reason; it is over then.
  Result<std::string> step(std::string_view came);
  [[nodiscard]] bool is_done() const;
  // REQUIRES: is_done()
  [[nodiscard]] Holder other() const;
  [[nodiscard]] Result<std::shared_ptr<Channel>> channel(std::uint64_t id) const;

 private:
  struct State;
  const Side side_;
  const std::shared_ptr<const Credentials> own_;
  const std::unique_ptr<State> state_;
};

}  // namespace hyps::seal
