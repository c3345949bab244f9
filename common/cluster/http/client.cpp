#include "common/cluster/http/client.hpp"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <array>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <utility>

#include "common/base/text.hpp"

namespace hyps::http {
namespace {

constexpr Milliseconds kConnectTimeout{1000};
constexpr std::uint64_t kMaxReplyBytes = 1U << 30U;

Error failure(const Address& server, const char* what) {
  return {ErrorKind::disconnected, fmt::format("{}:{} {}", server.host, server.port, what)};
}

}  // namespace

Client::Client(Address server, Identity identity)
    : server_(std::move(server)), identity_(std::move(identity)) {}

void Client::reset(std::unique_ptr<Socket> socket) {
  const std::lock_guard lock(mutex_);
  socket_ = is_cancelled_ ? nullptr : std::move(socket);
}

void Client::cancel() {
  const std::lock_guard lock(mutex_);
  is_cancelled_ = true;
  if (socket_) socket_->shut_down();
}

Status Client::connect(Milliseconds timeout) {
  if (!tls_ && !identity_.certificate.empty()) {
    HYPS_TRY(tls_, client_context(identity_));
  }
  reset(Socket::connect(server_, std::min(timeout, kConnectTimeout)));
  if (!socket_) return failure(server_, "cannot be reached");
  if (tls_) socket_->connect_tls(tls_.get());
  return {};
}

Result<Reply> Client::read_reply(std::uint64_t max_bytes, const OnBody& on_body) {
  namespace beast = boost::beast::http;
  beast::response_parser<beast::string_body> parser;
  parser.body_limit(max_bytes);
  std::string unparsed;
  std::array<char, 16U << 10U> bytes{};
  while (!parser.is_done()) {
    const std::size_t count = socket_->read(bytes);
    if (count == 0) return failure(server_, "did not reply");
    unparsed.append(bytes.data(), count);
    boost::system::error_code error;
    while (!error && !unparsed.empty() && !parser.is_done()) {
      // Boost 1.74 forgets the body's limit if one call parses both the header and the body.
      parser.eager(parser.is_header_done());
      unparsed.erase(
          0, parser.put(boost::asio::const_buffer(unparsed.data(), unparsed.size()), error));
    }
    if (error == beast::error::body_limit || unparsed.size() > bytes.size())
      return failure(server_, "sent an oversized reply");
    if (error && error != beast::error::need_more) return failure(server_, "does not speak HTTP");
    if (on_body && parser.is_header_done() && !on_body(parser.get().body())) break;
  }
  if (!parser.is_done() || !parser.keep_alive()) reset(nullptr);
  Reply reply{static_cast<int>(parser.get().result_int()), std::move(parser.get().body())};
  for (const auto& field : parser.get()) {
    reply.headers[lower_case(std::string(field.name_string()))] = std::string(field.value());
  }
  return reply;
}

Result<Reply> Client::post(const std::string& path, std::string_view body, Milliseconds timeout,
                           const OnBody& on_body) {
  return call({"POST", path, {}, {body}, kMaxReplyBytes}, timeout, on_body);
}

Result<Reply> Client::call(const Call& call, Milliseconds timeout, const OnBody& on_body) {
  ::ERR_clear_error();  // SSL_get_error() would report an earlier failure of this thread.
  if (socket_ && socket_->has_input()) reset(nullptr);  // The server has closed it meanwhile.
  if (!socket_) HYPS_CHECK(connect(timeout));
  socket_->expire_after(timeout);
  std::size_t bytes = 0;
  for (const std::string_view part : call.body) bytes += part.size();
  bool is_sent =
      socket_->write(fmt::format("{} {} HTTP/1.1\r\nHost: {}\r\n{}Content-Length: {}\r\n\r\n",
                                 call.method, call.path, server_.host, call.headers, bytes));
  for (const std::string_view part : call.body) is_sent = is_sent && socket_->write(part);
  auto reply = is_sent ? read_reply(call.max_reply_bytes, on_body)
                       : failure(server_, tls_ ? "did not accept the request or the certificate"
                                               : "did not accept the request");
  if (!reply) reset(nullptr);
  return reply;
}

}  // namespace hyps::http
