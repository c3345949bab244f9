#include "common/vision/image/identity.hpp"

#include <openssl/sha.h>

#include <array>
#include <nlohmann/json.hpp>
#include <stdexcept>

#include "common/base/encoding.hpp"
#include "common/base/json_reader.hpp"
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
  constexpr std::size_t kMaxKeptBytes = 1U << 20U;
  const auto is_wanted = [](std::size_t depth, const std::string& key) {
    return depth == 1 && (key == "job-id" || key == "name");
  };
  // Malformed JSON may still hold an image, so the keys before the fault count.
  nlohmann::json keys;
  (void)read_json(text, keys, {.max_tree_bytes = kMaxKeptBytes, .keeps = is_wanted});
  const auto text_of = [&](const char* key) -> std::string {
    const auto value = keys.find(key);
    if (value == keys.end()) return {};
    if (value->is_number_integer()) return value->dump();
    return value->is_string() ? value->get<std::string>() : "";
  };
  identity.job_id = text_of("job-id");
  identity.name = text_of("name");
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
