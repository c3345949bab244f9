#include "common/vision/video/certificate.hpp"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <future>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/encoding.hpp"
#include "common/base/time.hpp"

namespace hyps::video {
namespace {

constexpr Milliseconds kConnectTimeout{8000};

// Cameras are rarely updated, so this also speaks old versions of TLS, and takes short keys. Only a
// pin accepts a weak certificate.
SSL_CTX* camera_context() {
  static SSL_CTX* const context = [] {
    SSL_CTX* const made = ::SSL_CTX_new(::TLS_client_method());
    if (made == nullptr) return made;
    ::SSL_CTX_set_default_verify_paths(made);
    ::SSL_CTX_set_ciphersuites(made, http::kCiphers);
    ::SSL_CTX_set_cipher_list(made, "DEFAULT:@SECLEVEL=0");
    ::SSL_CTX_set_options(made, SSL_OP_LEGACY_SERVER_CONNECT);
    SSL_CTX_set_min_proto_version(made, TLS1_VERSION);
    ::X509_VERIFY_PARAM_set_auth_level(::SSL_CTX_get0_param(made), 2);
    return made;
  }();
  return context;
}

// Nothing can interrupt the lookup of a name, so it runs on a thread that may be abandoned.
std::unique_ptr<http::Socket> connect_tcp(const Endpoint& server, const std::stop_token& stop) {
  std::packaged_task connect([server] {
    return http::Socket::connect({server.host, server.port}, kConnectTimeout);
  });
  auto socket = connect.get_future();
  std::thread(std::move(connect)).detach();
  while (socket.wait_for(Milliseconds(50)) != std::future_status::ready) {
    if (stop.stop_requested()) return nullptr;
  }
  return socket.get();
}

void expect_host(SSL* tls, std::string host) {
  if (::X509_VERIFY_PARAM_set1_ip_asc(::SSL_get0_param(tls), host.c_str()) == 1) return;
  ::SSL_set1_host(tls, host.c_str());
  ::SSL_ctrl(tls, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data());
}

}  // namespace

Result<TlsConnection> connect_tls(const Endpoint& server, const std::stop_token& stop) {
  auto socket = connect_tcp(server, stop);
  if (!socket) {
    return Error{ErrorKind::disconnected,
                 "the camera is unreachable; check its power, host name and port"};
  }
  const std::stop_callback cancel(stop, [open = socket.get()] { open->shut_down(); });
  socket->connect_tls(camera_context());
  SSL* const tls = socket->tls();
  if (tls != nullptr) expect_host(tls, server.host);
  socket->expire_after(kConnectTimeout);
  const X509* certificate = socket->handshake() ? ::SSL_get0_peer_certificate(tls) : nullptr;
  std::vector<unsigned char> digest(SHA256_DIGEST_LENGTH);
  if (certificate == nullptr ||
      ::X509_digest(certificate, ::EVP_sha256(), digest.data(), nullptr) != 1) {
    return Error{ErrorKind::disconnected,
                 "the camera does not answer with TLS on this port; check the address"};
  }
  return TlsConnection{std::move(socket), to_hex(digest),
                       ::SSL_get_verify_result(tls) == X509_V_OK};
}

}  // namespace hyps::video
