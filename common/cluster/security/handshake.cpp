#include "common/cluster/security/handshake.hpp"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/auxv.h>

#include <array>
#include <new>
#include <utility>

namespace hyps::seal {

namespace {

constexpr std::string_view kExported = "EXPORTER-hyps-seal";

// Without instructions for AES the other cipher is several times as fast. Each end says which one
// it wants; ChaCha20 is chosen if either does.
bool has_aes_instructions() {
#ifdef __aarch64__
  constexpr unsigned long kHwcapAes = 1U << 3U;
  return (::getauxval(AT_HWCAP) & kHwcapAes) != 0;
#else
  return true;
#endif
}

const char* suites() {
  return has_aes_instructions() ? "TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
                                : "TLS_CHACHA20_POLY1305_SHA256:TLS_AES_256_GCM_SHA384";
}

std::string reason() {
  std::array<char, 256> why{};
  ERR_error_string_n(ERR_peek_last_error(), why.data(), why.size());
  ERR_clear_error();
  return why.data();
}

std::string text_in(const X509* certificate, int what) {
  std::array<char, 256> text{};
  const int size = X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), what, text.data(),
                                             static_cast<int>(text.size()));
  return size <= 0 ? std::string() : std::string(text.data(), static_cast<std::size_t>(size));
}

Holder holder_of(const X509* certificate) {
  return {text_in(certificate, NID_commonName), text_in(certificate, NID_organizationalUnitName)};
}

}  // namespace

bool is_a(const char* kind, const Holder& holder) {
  return (holder.kind.empty() ? holder.name : holder.kind) == kind;
}

struct Credentials::Context {
  SSL_CTX* ssl = SSL_CTX_new(TLS_method());
  Context() {
    if (ssl == nullptr) throw std::bad_alloc();
  }
  ~Context() { SSL_CTX_free(ssl); }
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;
};

Credentials::Credentials(std::unique_ptr<Context> context) : context_(std::move(context)) {}
Credentials::~Credentials() = default;
Holder Credentials::holder() const { return holder_of(SSL_CTX_get0_certificate(context_->ssl)); }

Result<std::shared_ptr<const Credentials>> Credentials::load(const Identity& identity) {
  auto context = std::make_unique<Context>();
  SSL_CTX* ssl = context->ssl;
  SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_options(ssl, SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
  // Both ends are clients of the broker. Its own certificate, a server's, is neither's.
  X509_VERIFY_PARAM_set_purpose(SSL_CTX_get0_param(ssl), X509_PURPOSE_SSL_CLIENT);
  const bool is_ready =
      SSL_CTX_set_min_proto_version(ssl, TLS1_3_VERSION) == 1 &&
      SSL_CTX_set_ciphersuites(ssl, suites()) == 1 && SSL_CTX_set_num_tickets(ssl, 0) == 1 &&
      SSL_CTX_load_verify_file(ssl, identity.authority.c_str()) == 1 &&
      SSL_CTX_use_certificate_file(ssl, identity.certificate.c_str(), SSL_FILETYPE_PEM) == 1 &&
      SSL_CTX_use_PrivateKey_file(ssl, identity.key.c_str(), SSL_FILETYPE_PEM) == 1 &&
      SSL_CTX_check_private_key(ssl) == 1;
  if (!is_ready) {
    return Error{ErrorKind::invalid,
                 "cannot use the certificate " + identity.certificate + ": " + reason()};
  }
  return std::shared_ptr<const Credentials>(new Credentials(std::move(context)));
}

struct Handshake::State {
  SSL* ssl;
  BIO* came = BIO_new(BIO_s_mem());  // of ssl, as the next
  BIO* to_send = BIO_new(BIO_s_mem());

  explicit State(SSL_CTX* context) : ssl(SSL_new(context)) {
    if (ssl == nullptr || came == nullptr || to_send == nullptr) throw std::bad_alloc();
    SSL_set_bio(ssl, came, to_send);
  }
  ~State() { SSL_free(ssl); }
  State(const State&) = delete;
  State& operator=(const State&) = delete;
};

Handshake::Handshake(std::shared_ptr<const Credentials> own, Side side)
    : side_(side), own_(std::move(own)), state_(std::make_unique<State>(own_->context_->ssl)) {
  if (side == Side::begins) {
    SSL_set_connect_state(state_->ssl);
  } else {
    SSL_set_accept_state(state_->ssl);
  }
}

Handshake::~Handshake() = default;

Result<std::string> Handshake::step(std::string_view came) {
  ERR_clear_error();
  BIO_write(state_->came, came.data(), static_cast<int>(came.size()));
  const int done = SSL_do_handshake(state_->ssl);
  if (done != 1 && SSL_get_error(state_->ssl, done) != SSL_ERROR_WANT_READ) {
    const long verified = SSL_get_verify_result(state_->ssl);
    return Error{ErrorKind::unsupported,
                 verified == X509_V_OK ? reason() : X509_verify_cert_error_string(verified)};
  }
  std::string bytes(BIO_ctrl_pending(state_->to_send), '\0');
  if (!bytes.empty()) BIO_read(state_->to_send, bytes.data(), static_cast<int>(bytes.size()));
  return bytes;
}

bool Handshake::is_done() const { return SSL_is_init_finished(state_->ssl) == 1; }

Holder Handshake::other() const { return holder_of(SSL_get0_peer_certificate(state_->ssl)); }

Result<std::shared_ptr<Channel>> Handshake::channel(std::uint64_t id) const {
  std::string secret(2 * kKeyBytes, '\0');
  if (SSL_export_keying_material(state_->ssl, reinterpret_cast<unsigned char*>(secret.data()),
                                 secret.size(), kExported.data(), kExported.size(), nullptr, 0,
                                 0) != 1) {
    return Error{ErrorKind::unsupported, reason()};
  }
  Keys keys;
  keys.cipher = OBJ_nid2sn(SSL_CIPHER_get_cipher_nid(SSL_get_current_cipher(state_->ssl)));
  keys.sending = secret.substr(0, kKeyBytes);
  keys.receiving = secret.substr(kKeyBytes);
  if (side_ == Side::answers) std::swap(keys.sending, keys.receiving);
  OPENSSL_cleanse(secret.data(), secret.size());
  return Channel::make(id, std::move(keys));
}

}  // namespace hyps::seal
