// A TCP connection, optionally with TLS, whose calls share one deadline.
#pragma once

#include <openssl/types.h>

#include <chrono>
#include <span>

#include "common/cluster/http/server.hpp"

namespace hyps::http {

// A client's order of preference. A Raspberry Pi 4 has no AES instructions.
inline constexpr const char* kCiphers =
    "TLS_CHACHA20_POLY1305_SHA256:TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256";

// It accepts any server with a certificate of the identity's authority, whatever its name.
Result<std::shared_ptr<SSL_CTX>> client_context(const Identity& identity);

class Socket {
 public:
  explicit Socket(int fd);  // Takes over a non-blocking descriptor.
  ~Socket();
  Socket(const Socket&) = delete;
  Socket& operator=(const Socket&) = delete;

  static std::unique_ptr<Socket> connect(const Address& address, Milliseconds timeout);  // Or null.
  void accept_tls(SSL_CTX* context);   // The first read performs the handshake.
  void connect_tls(SSL_CTX* context);  // The first write performs the handshake.
  bool handshake();                    // Performs it now.
  [[nodiscard]] SSL* tls() const { return tls_; }
  // Waits for the first byte, and leaves it unread.
  [[nodiscard]] bool begins_with_plain_http() const;
  [[nodiscard]] std::string peer() const;  // Its IP address.

  void expire_after(Milliseconds timeout) { deadline_ = Clock::now() + timeout; }
  [[nodiscard]] bool has_expired() const { return Clock::now() >= deadline_; }

  // Returns 0 at the end of the stream, after an error and after the deadline.
  std::size_t read(std::span<char> into);
  bool write(std::string_view bytes);
  // Ends the reply and discards further input. Closing with unread input would reset the
  // connection, and the client might never see the reply.
  void linger();
  // Passes the bytes of this socket to `on_own`, and those of `other` to `on_other`, which reply
  // with queue(). Neither direction waits for the other. It ends when one of them returns false, a
  // side closes, or bytes are queued and nothing moves for `timeout`.
  using Sink = std::function<bool(std::string_view bytes)>;
  void relay(Socket& other, Milliseconds timeout, const Sink& on_own, const Sink& on_other);
  void queue(std::string_view bytes) { queued_ += bytes; }
  void flush(Milliseconds timeout);
  void shut_down() const;  // Thread-safe. It makes all calls return.

 private:
  using Clock = std::chrono::steady_clock;
  long read_once(std::span<char> into);
  long write_once(std::string_view bytes);
  // After a failed read or write, this is the event to wait for, or 0 if the connection has ended.
  [[nodiscard]] short awaited_after(long result, short events) const;
  bool send_queued();  // It does not wait.
  bool pass_input(const Sink& sink);
  [[nodiscard]] bool wait_for(short events) const;
  // Called after a failed read or write. Returns true when it is worth repeating.
  [[nodiscard]] bool wait_after(long result, short events) const;

  const int fd_;
  SSL* tls_ = nullptr;
  Clock::time_point deadline_;
  std::string queued_;
  short queue_awaits_ = 0;
};

}  // namespace hyps::http
