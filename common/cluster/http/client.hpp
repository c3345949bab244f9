// An HTTP/1.1 client with one persistent connection and, given an identity, mutual TLS.
#pragma once

#include <openssl/types.h>

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/cluster/http/socket.hpp"

namespace hyps::http {

class Client {
 public:
  // Any server with a certificate of the authority is accepted, whatever its name.
  Client(Address server, Identity identity);

  // Receives the body that has arrived so far, and may remove what it has used. If it returns
  // false, the connection is closed, and the reply ends there.
  using OnBody = std::function<bool(std::string&)>;

  // One thread at a time may call this. Errors: disconnected, if the request may or may not have
  // been executed; invalid, for the identity's files.
  Result<Reply> post(const std::string& path, std::string_view body, Milliseconds timeout,
                     const OnBody& on_body = {});
  struct Call {
    const char* method;
    std::string path;
    std::string headers;  // Each ends with CR LF.
    std::vector<std::string_view> body;
    std::uint64_t max_reply_bytes;
  };
  // The general form of post(). The reply's headers have names in lower case.
  Result<Reply> call(const Call& call, Milliseconds timeout, const OnBody& on_body = {});
  // Makes the running call and all later ones fail. It is thread-safe.
  void cancel();

 private:
  Status connect(Milliseconds timeout);
  Result<Reply> read_reply(std::uint64_t max_bytes, const OnBody& on_body);
  void reset(std::unique_ptr<Socket> socket);

  const Address server_;
  const Identity identity_;
  std::shared_ptr<SSL_CTX> tls_;
  std::mutex mutex_;  // Guards changes of the next two.
  std::unique_ptr<Socket> socket_;
  bool is_cancelled_ = false;
};

}  // namespace hyps::http
