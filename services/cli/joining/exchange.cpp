#include "services/cli/joining/exchange.hpp"

#include <fmt/format.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <sys/stat.h>

#include <array>
#include <csignal>
#include <map>
#include <memory>
#include <mutex>
#include <thread>

#include "common/base/encoding.hpp"
#include "common/base/file.hpp"
#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/cluster/http/server.hpp"
#include "common/cluster/http/socket.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/security/pseudonym.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/joining/admission.hpp"
#include "services/cli/local/host_names.hpp"
#include "services/cli/output/output_files.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;

constexpr Milliseconds kJoinPollPeriod{200};
constexpr Milliseconds kJoinReplyTimeout{30'000};  // Issuing syncs many files on an SD card.
constexpr std::size_t kMaxGrantBytes = 8U << 20U;
// Each join makes the policy longer, and a broker reads at most 4 MB of it.
constexpr int kMaxJoinsPerToken = 250;

class JoinHandler {
 public:
  explicit JoinHandler(fs::path folder) : folder_(std::move(folder)) {}

  http::Reply handle(const http::Request& request) {
    if (request.method != "POST" || request.path != "/join")
      return {404, "this port serves only `hyps join`\n"};
    const auto body = request.read_body([](std::size_t) { return true; });
    const auto asked = decode_join_request(body ? body->text() : "");
    const auto grant = asked ? admit(*asked) : asked.error();
    if (!grant) {
      fmt::print(stderr, "{} is refused: {}\n", request.peer, printable(grant.error().message));
      return {403, grant.error().message};
    }
    fmt::print(stderr, "{} has joined from {}, in the zone {}\n", asked->name, request.peer,
               enum_name(grant->zone));
    return {200, encode(*grant), "application/json"};
  }

 private:
  Result<JoinGrant> admit(const JoinRequest& request) {
    const std::lock_guard lock(mutex_);
    if (const auto used = joins_.find(request.secret);
        used != joins_.end() && used->second >= kMaxJoinsPerToken)
      return invalid("this token has been used too often; create another");
    auto grant = admit_machine(folder_, request, Moment::now());
    if (grant) ++joins_[request.secret];
    return grant;
  }

  const fs::path folder_;
  std::mutex mutex_;
  std::map<std::string, int> joins_;
};

struct AuthorityPin {
  std::string expected;
  bool has_failed = false;
};

// The handshake proves that the server has the certificate's key, so nothing else needs a check,
// and the clock does not matter.
int check_authority_pin(X509_STORE_CTX* store, void* argument) {
  auto& pin = *static_cast<AuthorityPin*>(argument);
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  pin.has_failed = X509_pubkey_digest(X509_STORE_CTX_get0_cert(store), EVP_sha256(), digest.data(),
                                      nullptr) != 1 ||
                   !to_hex(digest).starts_with(pin.expected);
  return pin.has_failed ? 0 : 1;
}

Result<JoinGrant> ask_to_join(const Applicant& applicant, const Token& token,
                              const std::string& body) {
  const std::string server = fmt::format("{}:{}", applicant.host, applicant.port);
  const Error silent{ErrorKind::disconnected,
                     server +
                         " does not respond. It listens only while a token is valid, so check the "
                         "address, or run `sudo hyps token create` on the first machine"};
  AuthorityPin pin{token.authority};
  const std::shared_ptr<SSL_CTX> tls(::SSL_CTX_new(::TLS_client_method()), ::SSL_CTX_free);
  SSL_CTX_set_min_proto_version(tls.get(), TLS1_3_VERSION);
  ::SSL_CTX_set_verify(tls.get(), SSL_VERIFY_PEER, nullptr);
  ::SSL_CTX_set_cert_verify_callback(tls.get(), check_authority_pin, &pin);
  const auto socket = http::Socket::connect({applicant.host, applicant.port}, Milliseconds(3000));
  if (!socket) return silent;
  socket->expire_after(kJoinReplyTimeout);
  socket->connect_tls(tls.get());
  const bool is_sent = socket->write(fmt::format(
      "POST /join HTTP/1.1\r\nHost: hyps\r\nConnection: close\r\nContent-Length: {}\r\n\r\n{}",
      body.size(), body));
  if (pin.has_failed)
    return invalid(server + " is not the machine that created this token; check both");
  std::string reply;
  std::array<char, 16U << 10U> part{};
  while (is_sent && reply.size() < kMaxGrantBytes) {
    const std::size_t count = socket->read(part);
    if (count == 0) break;
    reply.append(part.data(), count);
  }
  const std::size_t head_end = reply.find("\r\n\r\n");
  if (head_end == std::string::npos) return silent;
  const std::string text = reply.substr(head_end + 4);
  if (reply.starts_with("HTTP/1.1 200")) return decode_join_grant(text);
  return reply.starts_with("HTTP/1.1 403") ? invalid(printable(text)) : silent;
}

Result<std::string> own_claim(const fs::path& file) {
  auto claim = read_text_file(file, 256);
  if (claim || claim.error().kind != ErrorKind::not_found) return claim;
  const std::string created = to_hex(seal::new_key());
  HYPS_CHECK(make_folder(file.parent_path()));
  const mode_t mask = ::umask(S_IRWXG | S_IRWXO);
  const Status written = write_file(file, created);
  ::umask(mask);
  if (!written) return written.error();
  return created;
}

}  // namespace

Status serve_joins(const fs::path& folder, int port, bool waits) {
  HYPS_CHECK(policy_of_authority(folder));
  runtime::install_signal_handlers();
  JoinHandler handler(folder);
  std::unique_ptr<http::Server> server;
  for (; !runtime::stop_requested(); std::this_thread::sleep_for(kJoinPollPeriod)) {
    HYPS_TRY(const auto tokens, valid_tokens(folder, Moment::now()));
    if (tokens.empty()) {
      server.reset();
      if (!waits) break;
    } else if (!server) {
      HYPS_TRY(server, http::Server::listen({.address = {"0.0.0.0", port},
                                             .timeout = Milliseconds(10'000),
                                             .certificate = folder / "ca.crt",
                                             .key = folder / "ca.key"},
                                            std::bind_front(&JoinHandler::handle, &handler)));
      fmt::print(stderr, "Machines can join on port {}\n", port);
    }
  }
  return {};
}

Result<JoinZone> fetch_certificates(const Applicant& applicant, const fs::path& folder) {
  HYPS_TRY(const Token token, Token::parse(applicant.token));
  HYPS_CHECK(check_machine_name(applicant.name));
  HYPS_TRY(const std::string claim, own_claim(applicant.claim_file));
  JoinRequest request{token.secret, applicant.name, applicant.zone,
                      proof_of(claim, token.authority)};
  for (const fs::path& file : applicant.key_files) {
    if (const auto key = read_text_file(file, 1U << 16U))
      request.keys.push_back(proof_of(*key, token.authority));
  }
  if (applicant.zone == JoinZone::control) request.hosts = own_host_names();
  (void)std::signal(SIGPIPE, SIG_IGN);
  const Milliseconds deadline = runtime::now().steady + applicant.timeout;
  auto grant = ask_to_join(applicant, token, encode(request));
  while (!grant && grant.error().kind == ErrorKind::disconnected &&
         runtime::now().steady < deadline) {
    std::this_thread::sleep_for(kJoinPollPeriod);
    grant = ask_to_join(applicant, token, encode(request));
  }
  HYPS_CHECK(grant);
  for (const auto& [path, text] : grant->files) {
    HYPS_CHECK(make_folder((folder / path).parent_path()));
    HYPS_CHECK(path.ends_with(".key") ? write_private_file(folder / path, text)
                                      : write_file(folder / path, text));
  }
  return grant->zone;
}

}  // namespace hyps::cli
