#include "common/vision/image/identity.hpp"

#include <openssl/sha.h>

#include <array>
#include <nlohmann/json.hpp>
#include <stdexcept>

#include "common/base/encoding.hpp"
#include "common/vision/image/payload.hpp"

namespace hyps::image {
namespace {

std::string sha256_of(const Blob& file) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest{};
  SHA256(reinterpret_cast<const unsigned char*>(file.data()), file.size(), digest.data());
  return to_hex(digest);
}

// Keeps nothing else of the document, which may be large or deeply nested.
void read_keys(std::string_view text, Identity& identity) {
  using nlohmann::json;
  constexpr int kMaxDepth = 64;
  std::string* wanted = nullptr;
  const auto visit = [&](int depth, json::parse_event_t event, const json& value) {
    if (depth > kMaxDepth) throw std::length_error("nested too deeply");
    if (depth != 1) return depth == 0;
    if (event == json::parse_event_t::key) {
      wanted = value == "job-id" ? &identity.job_id : nullptr;
      if (value == "name") wanted = &identity.name;
      return wanted != nullptr;
    }
    if (wanted != nullptr && value.is_string()) *wanted = value.get<std::string>();
    if (wanted != nullptr && value.is_number_integer()) *wanted = value.dump();
    return false;
  };
  try {
    const json rest = json::parse(text, visit);
  } catch (const std::exception&) {
    return;  // Malformed JSON may still hold an image, so the keys before the fault count.
  }
}

}  // namespace

Identity identify(const Blob& payload) {
  Identity identity{.sha256 = sha256_of(without_base64(payload))};
  const std::string_view text = payload.text();
  const auto has = [&](std::string_view key) { return text.find(key) != std::string_view::npos; };
  if (looks_like_json(payload) && (has("\"name\"") || has("\"job-id\""))) read_keys(text, identity);
  return identity;
}

}  // namespace hyps::image
