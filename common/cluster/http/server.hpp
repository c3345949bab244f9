// An HTTP/1.1 server with a thread per connection, and limits on everything that a client controls.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/base/time.hpp"

namespace hyps::http {

struct Request {
  std::string method;                          // HEAD arrives as GET.
  std::string path;                            // Without the query, and with single slashes.
  std::string query = {};                      // It is not decoded.
  std::map<std::string, std::string> headers;  // With names in lower case.
  std::string peer = {};                       // The client's IP address.
  // A handler can refuse a request before it calls this. If it fails, the server replies with the
  // reason, whatever the handler returns. `may_hold` gets the Content-Length, or a chunked body's
  // size as it grows. If it refuses, the body is missing and the handler's reply is sent.
  using MayHold = std::function<bool(std::size_t bytes)>;
  std::function<std::optional<Blob>(const MayHold& may_hold)> read_body;
  // An alternative for a body with a Content-Length, to which `max_body_bytes` does not apply. It
  // passes the next `bytes` to `sink`, and stops if that returns false. Each megabyte must arrive
  // within the timeout. The connection closes after the reply.
  using Sink = std::function<bool(std::string_view part)>;
  std::function<bool(std::size_t bytes, const Sink& sink)> stream_body;

  [[nodiscard]] std::string header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? "" : found->second;
  }
};

struct Address {
  std::string host;
  int port = 0;
};

struct Identity {  // PEM files.
  std::string authority;
  std::string certificate;
  std::string key;
};

struct Tunnel {
  Address server;
  Identity identity = {};  // If it is set, the connection to the server uses TLS.
  // If it is set, a WebSocket's payload passes only while it returns true.
  std::function<bool()> is_allowed = {};
};

struct Reply {
  int status = 200;
  std::string text;
  std::string type = "text/plain; charset=utf-8";
  std::map<std::string, std::string> headers = {};
  // If set, the request and its connection are relayed there, and `headers` replace the request's.
  // An empty value removes one. With status 101, only a WebSocket's payload is relayed.
  std::optional<Tunnel> tunnel = {};
  std::shared_ptr<void> reservation = {};  // It is released once the reply has been sent.
};

struct Options {
  Address address;            // IPv4.
  int listening_socket = -1;  // If set, the server takes it over, and ignores `address`.
  std::size_t max_connections = 16;
  std::size_t max_body_bytes = 4096;
  // Applies separately to a request's head, its body and the reply, each as a whole.
  Milliseconds timeout{2000};
  bool keep_alive = false;
  std::string certificate = {};  // PEM files. If set, plain HTTP is redirected to HTTPS.
  std::string key = {};
  std::string authority = {};  // If set, clients need a certificate that it has signed.
  std::function<Reply(int status, const std::string& why)> error = [](int status,
                                                                      const std::string& why) {
    return Reply{status, why + "\n"};
  };
};

class Server {
 public:
  // Both are called on threads of the server, several at a time.
  using Handler = std::function<Reply(const Request&)>;
  using Answer = std::function<Reply(const std::string& path)>;

  // Errors: io, if the port is taken or the address is not this machine's; invalid, for TLS files.
  static Result<std::unique_ptr<Server>> listen(Options options, Handler handler);
  // Serves only GET, with the default options.
  static Result<std::unique_ptr<Server>> listen(const std::string& address, int port,
                                                Answer answer);
  virtual ~Server() = default;  // Closes all connections, and waits for running handlers.
};

}  // namespace hyps::http
