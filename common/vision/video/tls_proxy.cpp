#include "common/vision/video/tls_proxy.hpp"

#include <fmt/format.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <future>
#include <list>
#include <string_view>
#include <utility>

#include "common/base/text.hpp"
#include "common/base/time.hpp"
#include "common/cluster/http/socket.hpp"
#include "common/vision/video/certificate.hpp"

namespace hyps::video {
namespace {

constexpr std::size_t kMaxConnections = 8;
constexpr Milliseconds kLocalTimeout{10'000};
constexpr Milliseconds kLongestPause{600'000};  // ffmpeg reads nothing until a frame is due.

// ffmpeg expects TLS from the proxy too, and takes any certificate.
SSL_CTX* proxy_context() {
  static SSL_CTX* const context = [] {
    const std::shared_ptr<EVP_PKEY> key(::EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"),
                                        ::EVP_PKEY_free);
    const std::shared_ptr<X509> certificate(::X509_new(), ::X509_free);
    SSL_CTX* const made = key && certificate ? ::SSL_CTX_new(::TLS_server_method()) : nullptr;
    if (made == nullptr) return made;
    X509_NAME* const name = ::X509_get_subject_name(certificate.get());
    ::X509_NAME_add_entry_by_txt(name, "CN", MBSTRING_ASC,
                                 reinterpret_cast<const unsigned char*>("hyps"), -1, -1, 0);
    ::X509_set_issuer_name(certificate.get(), name);
    ::ASN1_INTEGER_set(::X509_get_serialNumber(certificate.get()), 1);
    ::X509_gmtime_adj(::X509_getm_notBefore(certificate.get()), 0);
    ::X509_gmtime_adj(::X509_getm_notAfter(certificate.get()), 0);
    ::X509_set_pubkey(certificate.get(), key.get());
    ::X509_sign(certificate.get(), key.get(), ::EVP_sha256());
    ::SSL_CTX_use_certificate(made, certificate.get());
    ::SSL_CTX_use_PrivateKey(made, key.get());
    ::SSL_CTX_set_ciphersuites(made, http::kCiphers);
    ::SSL_CTX_set_options(made, SSL_OP_CIPHER_SERVER_PREFERENCE);
    ::SSL_CTX_set_num_tickets(made, 0);
    return made;
  }();
  return context;
}

// The words of the request's head, or none.
std::vector<std::string> read_request(http::Socket& client) {
  std::array<char, 8192> head{};
  std::size_t size = 0;
  while (!std::string_view(head.data(), size).ends_with("\r\n\r\n")) {
    const std::size_t count = size < head.size() ? client.read(std::span(head).subspan(size)) : 0;
    if (count == 0) return {};
    size += count;
  }
  return split({head.data(), size}, ' ');
}

Status check_certificate(const Source& source, const Endpoint& server, const TlsConnection& shown) {
  if (shown.is_trusted || shown.fingerprint == source.certificate) return {};
  if (server != tls_endpoint(source.url)) {
    return invalid(
        "the camera redirects to a server whose certificate is not trusted; use that server's "
        "address");
  }
  return invalid(fmt::format(
      "the camera's certificate {}, so it gets no password; if you expect this, run `hyps camera "
      "set {} --certificate {}`",
      is_fingerprint(source.certificate) ? "has changed" : "is not trusted", source.camera,
      shown.fingerprint));
}

http::Socket::Sink sink_into(http::Socket& socket) {
  return [&socket](std::string_view bytes) {
    socket.queue(bytes);
    return true;
  };
}

}  // namespace

Result<std::unique_ptr<TlsProxy>> TlsProxy::start(const Source& source) {
  Descriptor listener(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof address;
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  if (::bind(listener.number(), generic, size) != 0 ||
      ::listen(listener.number(), kMaxConnections) != 0 ||
      ::getsockname(listener.number(), generic, &size) != 0) {
    return Error{ErrorKind::io,
                 "cannot open a port on 127.0.0.1 to check the camera's certificate"};
  }
  return std::unique_ptr<TlsProxy>(
      new TlsProxy(source, std::move(listener), ntohs(address.sin_port)));
}

TlsProxy::TlsProxy(Source source, Descriptor listener, int port)
    : source_(std::move(source)),
      listener_(std::move(listener)),
      port_(port),
      thread_([this](const std::stop_token& stop) { accept_all(stop); }) {}

std::vector<std::string> TlsProxy::environment() const {
  std::vector<std::string> variables{fmt::format("http_proxy=http://127.0.0.1:{}", port_)};
  for (char** next = environ; *next != nullptr; ++next) {
    const std::string_view variable = *next;
    if (!variable.starts_with("http_proxy=") && !variable.starts_with("no_proxy="))
      variables.emplace_back(variable);
  }
  return variables;
}

std::string TlsProxy::problem() const {
  const std::lock_guard lock(mutex_);
  return problem_;
}

void TlsProxy::set_problem(std::string problem) {
  const std::lock_guard lock(mutex_);
  problem_ = std::move(problem);
}

void TlsProxy::accept_all(const std::stop_token& stop) {
  sigset_t signals;
  ::sigemptyset(&signals);
  ::sigaddset(&signals, SIGPIPE);
  ::pthread_sigmask(SIG_BLOCK, &signals, nullptr);  // The connections' threads inherit this.
  const std::stop_callback wake(stop, [this] { ::shutdown(listener_.number(), SHUT_RDWR); });
  std::list<std::future<void>> connections;
  while (!stop.stop_requested()) {
    connections.remove_if(
        [](const auto& one) { return one.wait_for(Milliseconds(0)) == std::future_status::ready; });
    const int connection =
        connections.size() < kMaxConnections
            ? ::accept4(listener_.number(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC)
            : -1;
    if (connection >= 0) {
      connections.push_back(
          std::async(std::launch::async, &TlsProxy::serve, this, connection, stop));
    } else if (!stop.stop_requested()) {
      std::this_thread::sleep_for(Milliseconds(50));
    }
  }
}

void TlsProxy::serve(int connection, const std::stop_token& stop) {
  http::Socket ffmpeg(connection);
  const std::stop_callback close_ffmpeg(stop, [&] { ffmpeg.shut_down(); });
  ffmpeg.expire_after(kLocalTimeout);
  const std::vector<std::string> request = read_request(ffmpeg);
  if (request.size() < 2) return;
  const auto server =
      request[0] == "CONNECT" ? tls_endpoint("https://" + request[1]) : std::nullopt;
  if (!server) return set_problem("the camera redirects to plain HTTP; use that address instead");
  const auto camera = connect_tls(*server, stop);
  const Status status = camera ? check_certificate(source_, *server, *camera) : camera.error();
  set_problem(status ? "" : status.error().message);
  if (!status) return;

  const std::stop_callback close_camera(stop, [&] { camera->socket->shut_down(); });
  ffmpeg.expire_after(kLocalTimeout);
  if (!ffmpeg.write("HTTP/1.1 200 OK\r\n\r\n")) return;
  ffmpeg.accept_tls(proxy_context());
  if (!ffmpeg.handshake()) return;
  ffmpeg.relay(*camera->socket, kLongestPause, sink_into(*camera->socket), sink_into(ffmpeg));
  camera->socket->shut_down();
  ffmpeg.expire_after(kLocalTimeout);
  ffmpeg.linger();
}

}  // namespace hyps::video
