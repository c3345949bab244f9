#include "common/cluster/http/client.hpp"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <array>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <utility>

namespace hyps::http {
namespace {

constexpr Milliseconds kConnectTimeout{1000};
constexpr std::uint64_t kMaxReplyBytes = 1U << 30U;

Error failure(const Address& server, const char* what) {
  return {ErrorKind::disconnected, fmt::format("{}:{} {}", server.host, server.port, what)};
}

}  // namespace

Client::Client(Address server, Identity identity)
    : server_(std::move(server)), identity_(std::move(identity)), tls_(nullptr, ::SSL_CTX_free) {}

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
  if (!tls_) {
    tls_.reset(::SSL_CTX_new(::TLS_client_method()));
    if (!tls_ || ::SSL_CTX_load_verify_file(tls_.get(), identity_.authority.c_str()) != 1 ||
        ::SSL_CTX_use_certificate_chain_file(tls_.get(), identity_.certificate.c_str()) != 1 ||
        ::SSL_CTX_use_PrivateKey_file(tls_.get(), identity_.key.c_str(), SSL_FILETYPE_PEM) != 1) {
      tls_.reset();
      return invalid("cannot read " + identity_.certificate + ", its key or its authority");
    }
    ::SSL_CTX_set_verify(tls_.get(), SSL_VERIFY_PEER, nullptr);
  }
  reset(Socket::connect(server_, std::min(timeout, kConnectTimeout)));
  if (!socket_) return failure(server_, "cannot be reached");
  socket_->connect_tls(tls_.get());
  return {};
}

Result<Reply> Client::read_reply(const OnBody& on_body) {
  namespace beast = boost::beast::http;
  beast::response_parser<beast::string_body> parser;
  parser.body_limit(kMaxReplyBytes);
  parser.eager(true);
  std::string unparsed;
  std::array<char, 16U << 10U> bytes{};
  while (!parser.is_done()) {
    const std::size_t count = socket_->read(bytes);
    if (count == 0) return failure(server_, "did not reply");
    unparsed.append(bytes.data(), count);
    boost::system::error_code error;
    unparsed.erase(0,
                   parser.put(boost::asio::const_buffer(unparsed.data(), unparsed.size()), error));
    if (error && error != beast::error::need_more) return failure(server_, "does not speak HTTP");
    if (on_body && parser.is_header_done() && !on_body(parser.get().body())) break;
  }
  if (!parser.is_done() || !parser.keep_alive()) reset(nullptr);
  return Reply{static_cast<int>(parser.get().result_int()), std::move(parser.get().body())};
}

Result<Reply> Client::post(const std::string& path, std::string_view body, Milliseconds timeout,
                           const OnBody& on_body) {
  ::ERR_clear_error();  // SSL_get_error() would report an earlier failure of this thread.
  if (socket_ && socket_->has_input()) reset(nullptr);  // The server has closed it meanwhile.
  if (!socket_) HYPS_CHECK(connect(timeout));
  socket_->expire_after(timeout);
  const std::string head = fmt::format("POST {} HTTP/1.1\r\nHost: {}\r\nContent-Length: {}\r\n\r\n",
                                       path, server_.host, body.size());
  auto reply = socket_->write(head) && socket_->write(body)
                   ? read_reply(on_body)
                   : failure(server_, "did not accept the request or the certificate");
  if (!reply) reset(nullptr);
  return reply;
}

}  // namespace hyps::http
