// Tokens, and the two messages with which a machine joins.
#include <filesystem>
#include <string>

#include "services/cli/joining/admission.hpp"
#include "services/cli/joining/tokens.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const std::string text(reinterpret_cast<const char*>(data), size);
  if (const auto token = cli::Token::parse(text))
    fuzz::require(token->text() == text, "a token has changed");
  const auto request = cli::decode_join_request(text);
  if (request && cli::check_machine_name(request->name))
    fuzz::require(request->name.find('/') == std::string::npos, "a name is a path");
  const auto grant = cli::decode_join_grant(text);
  if (!grant) return 0;
  for (const auto& [path, contents] : grant->files) {
    const std::string place = (std::filesystem::path("/certs") / path).lexically_normal();
    fuzz::require(place.starts_with("/certs/"), "a file leaves its folder");
  }
  return 0;
}
