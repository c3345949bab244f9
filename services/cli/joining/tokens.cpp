#include "services/cli/joining/tokens.hpp"

#include <fmt/format.h>
#include <sys/stat.h>

#include <ctime>
#include <nlohmann/json.hpp>

#include "common/base/encoding.hpp"
#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/proc_file.hpp"
#include "common/base/shell_word.hpp"
#include "common/base/text.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/security/policy.hpp"
#include "common/cluster/security/pseudonym.hpp"
#include "services/cli/cluster/authority.hpp"

namespace hyps::cli {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Moment, boot, uptime_s, unix_s)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(StoredToken, hash, zone, created, lifetime_s)

namespace {

namespace fs = std::filesystem;

// Each token has a file of its own, so the commands and the server need no lock.
fs::path token_file(const fs::path& folder, const std::string& hash) {
  return folder / kJoinsFolder / (hash + ".token");
}

Result<StoredToken> read_token(const fs::path& file) {
  HYPS_TRY(const std::string text, read_text_file(file, 4096));
  try {
    return parse_json(text).get<StoredToken>();
  } catch (const nlohmann::json::exception& error) {
    return Error{ErrorKind::corrupt, file.string() + ": " + error.what()};
  }
}

}  // namespace

Result<Token> Token::parse(const std::string& text) {
  const std::size_t dot = text.find('.');
  Token token{text.substr(0, dot), text.substr(dot + 1)};
  const auto is_part = [](const std::string& part) {
    return part.size() == kTokenPartDigits && to_hex(from_hex(part)) == part;
  };
  if (dot != std::string::npos && is_part(token.authority) && is_part(token.secret)) return token;
  return invalid("this is not a token; copy all 65 characters that `hyps token create` prints");
}

std::string Token::id() const {
  return StoredToken{.hash = certs::hash_of_password(secret), .created = {}}.id();
}

Moment Moment::now() {
  timespec uptime{};
  ::clock_gettime(CLOCK_BOOTTIME, &uptime);
  return {machine_id(), uptime.tv_sec, std::time(nullptr)};
}

std::int64_t StoredToken::seconds_left(const Moment& now) const {
  // After a power cut, a Pi starts with the time that it saved up to an hour earlier.
  constexpr std::int64_t kMaxClockLagSeconds = 3600;
  const std::int64_t age =
      now.boot == created.boot ? now.uptime_s - created.uptime_s : now.unix_s - created.unix_s;
  return age < -kMaxClockLagSeconds ? 0 : lifetime_s - age;
}

Result<Token> create_token(const fs::path& folder, JoinZone zone, int hours, const Moment& now) {
  HYPS_CHECK(policy_of_authority(folder));
  if (!fs::exists(folder / "ca.key")) {
    return Error{
        ErrorKind::not_found,
        folder.string() + " has no ca.key; run this on the first machine, or restore that file"};
  }
  HYPS_TRY(const std::string digest, certs::key_digest_in(folder / "ca.crt"));
  Token token{digest.substr(0, kTokenPartDigits),
              to_hex(seal::new_key()).substr(0, kTokenPartDigits)};
  const StoredToken stored{certs::hash_of_password(token.secret), zone, now,
                           std::int64_t{3600} * hours};
  ::mkdir((folder / kJoinsFolder).c_str(), S_IRWXU);
  const Status written = write_file(token_file(folder, stored.hash), nlohmann::json(stored).dump());
  if (!written)
    return Error{ErrorKind::io, written.error().message + "; run the command with sudo"};
  return token;
}

Result<std::vector<StoredToken>> valid_tokens(const fs::path& folder, const Moment& now) {
  std::vector<StoredToken> tokens;
  std::error_code error;
  std::error_code ignored;
  for (const auto& entry : fs::directory_iterator(folder / kJoinsFolder, error)) {
    if (entry.path().extension() != ".token") continue;
    const auto token = read_token(entry);
    if (token && token->seconds_left(now) > 0) {
      tokens.push_back(*token);
    } else if (token || token.error().kind == ErrorKind::corrupt) {
      fs::remove(entry, ignored);
    }
  }
  if (!error || error == std::errc::no_such_file_or_directory) return tokens;
  return Error{ErrorKind::io,
               fmt::format("cannot read the tokens in {}: {}; run the command with sudo",
                           folder.string(), error.message())};
}

Result<StoredToken> find_token(const fs::path& folder, const std::string& secret,
                               const Moment& now) {
  auto token = read_token(token_file(folder, certs::hash_of_password(secret)));
  if (token && token->seconds_left(now) > 0) return token;
  return invalid(
      "this token has expired, has been revoked, or is mistyped; `sudo hyps token create` on the "
      "first machine prints a new one");
}

Status revoke_tokens(const fs::path& folder, const std::string& which) {
  const auto given = Token::parse(which);
  const std::string id = given ? given->id() : which;
  HYPS_TRY(const auto tokens, valid_tokens(folder, Moment::now()));
  bool is_found = which == "all";
  for (const StoredToken& token : tokens) {
    if (which != "all" && token.id() != id) continue;
    std::error_code error;
    fs::remove(token_file(folder, token.hash), error);
    if (error) return Error{ErrorKind::io, "cannot revoke " + token.id() + ": " + error.message()};
    is_found = true;
  }
  if (is_found) return {};
  return Error{ErrorKind::not_found, "no such token is valid; see `hyps token list`"};
}

std::string join_command(const std::string& host, const Token& token, JoinZone zone) {
  return fmt::format("sudo hyps join {} {}{}", shell_word(host), token.text(),
                     zone == JoinZone::control ? " --control" : "");
}

}  // namespace hyps::cli
