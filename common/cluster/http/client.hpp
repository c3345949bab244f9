// An HTTP client over libcurl, which keeps its connection between calls.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "common/cluster/http/server.hpp"

namespace hyps::http {

// One thread at a time may make calls.
class Client {
 public:
  // Calls any URL. It trusts the system's authorities, and uses the environment's proxy for
  // hosts other than this one.
  Client() = default;
  // Calls paths of one server, never through a proxy. Given an identity, it uses mutual TLS, and
  // accepts any server with a certificate of the identity's authority, whatever its name.
  Client(Address server, Identity identity);

  // Receives as much of a successful reply's body as has arrived, and may remove what it has used.
  // If it returns false, the connection is closed, and the reply ends there.
  using OnBody = std::function<bool(std::string&)>;

  enum class Method { get, head, post };
  struct Call {
    Method method = Method::get;
    std::string target;                     // A URL, or a path of the client's server.
    std::vector<std::string> headers = {};  // "Name: value"
    std::vector<std::string_view> body = {};
    std::uint64_t max_reply_bytes = 1U << 30U;  // What `on_body` has removed does not count.
    Milliseconds timeout{0};                    // With 0, only a minute of silence ends the call.
    bool follows_redirects = false;             // Other hosts do not get the Authorization header.
    std::uint64_t resume_from = 0;
    OnBody on_body = {};
  };

  // A body is never sent twice. The reply has the headers of its redirects too, with names in lower
  // case. From status 400 on, it is returned even if it is incomplete. No error quotes the target.
  // Errors: disconnected, if the request may or may not have been executed; unsupported, if the
  // server cannot resume; invalid, for the identity's files; io, if libcurl is missing.
  Result<Reply> call(const Call& call);
  Result<Reply> post(const std::string& path, std::string_view body, Milliseconds timeout,
                     const OnBody& on_body = {});
  // Whether the server broke the connection during the last call.
  [[nodiscard]] bool was_reset() const { return was_reset_; }
  // Whether the last call failed because of the server's certificate.
  [[nodiscard]] bool was_untrusted() const { return was_untrusted_; }
  // Makes the running call and all later ones fail. It is thread-safe.
  void cancel() { stop_.request_stop(); }

 private:
  std::optional<Address> server_;
  Identity identity_;
  std::shared_ptr<void> connections_;  // libcurl's multi handle.
  std::stop_source stop_;
  bool was_reset_ = false;
  bool was_untrusted_ = false;
};

// Escapes all but letters, digits, -._~ and the characters in `kept`. Both throw without libcurl.
std::string percent_encoded(std::string_view text, std::string_view kept = {});
std::string percent_decoded(const std::string& text);

}  // namespace hyps::http
