#include "common/cluster/transport/tls_diagnosis.hpp"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <ctime>
#include <memory>

namespace hyps::bus {

namespace {

const char* meaning_of_alert(int alert) {
  switch (alert) {
    case SSL_AD_CERTIFICATE_REVOKED:
      return "has been revoked";
    case SSL_AD_CERTIFICATE_EXPIRED:
      return "has expired";
    case SSL_AD_UNKNOWN_CA:
    case SSL_AD_DECRYPT_ERROR:
      return "was issued by another cluster's authority";
    case SSL_AD_BAD_CERTIFICATE:
    case SSL_AD_UNSUPPORTED_CERTIFICATE:
    case SSL_AD_CERTIFICATE_UNKNOWN:
      return "is not accepted by the broker";
    default:
      return nullptr;
  }
}

std::string load_tls_files(SSL_CTX* context, const Tls& tls) {
  const auto unusable = [](const std::string& file) {
    return fmt::format(
        "cannot use {}; check that it exists, is readable and belongs to this certificate", file);
  };
  if (SSL_CTX_load_verify_file(context, tls.authority.c_str()) != 1) return unusable(tls.authority);
  if (tls.certificate.empty()) return {};
  if (SSL_CTX_use_certificate_chain_file(context, tls.certificate.c_str()) != 1) {
    return unusable(tls.certificate);
  }
  if (SSL_CTX_use_PrivateKey_file(context, tls.key.c_str(), SSL_FILETYPE_PEM) != 1) {
    return unusable(tls.key);
  }
  return {};
}

std::string handshake_problem(SSL_CTX* context, const MqttOptions& options) {
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  const std::unique_ptr<BIO, decltype(&BIO_free_all)> link(BIO_new_ssl_connect(context),
                                                           BIO_free_all);
  if (!link) return {};
  BIO_set_conn_hostname(link.get(), fmt::format("{}:{}", options.host, options.port).c_str());
  BIO_set_nbio(link.get(), 1);
  // In TLS 1.3 the server rejects a client certificate after the client's handshake has finished,
  // so only a read sees the alert.
  const std::time_t deadline = std::time(nullptr) + 2;
  char byte = 0;
  while (BIO_read(link.get(), &byte, 1) <= 0 && BIO_should_retry(link.get())) {
    if (BIO_wait(link.get(), deadline, 10) != 1) return {};
  }
  SSL* ssl = nullptr;
  BIO_get_ssl(link.get(), &ssl);
  if (const long result = SSL_get_verify_result(ssl); result != X509_V_OK) {
    return fmt::format(
        "the broker's certificate is not valid for the authority {} ({}); check that this is the "
        "right cluster, or run `hyps certs issue broker` on the first machine",
        options.tls.authority, X509_verify_cert_error_string(result));
  }
  const char* meaning =
      meaning_of_alert(ERR_GET_REASON(ERR_peek_last_error()) - SSL_AD_REASON_OFFSET);
  if (meaning == nullptr) return {};
  return fmt::format(
      "the certificate {} {}; get a new one with `hyps certs issue` on the first machine",
      options.tls.certificate, meaning);
}

}  // namespace

std::string diagnose_tls(const MqttOptions& options) {
  if (options.tls.authority.empty()) return {};
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_client_method()),
                                                                  SSL_CTX_free);
  if (!context) return {};
  std::string problem = load_tls_files(context.get(), options.tls);
  if (problem.empty()) problem = handshake_problem(context.get(), options);
  ERR_clear_error();
  return problem.empty() ? problem : kTlsFailure + problem;
}

}  // namespace hyps::bus
