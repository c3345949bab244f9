#include "common/base/encoding.hpp"

#include <openssl/evp.h>

#include <boost/algorithm/hex.hpp>
#include <iterator>

namespace hyps {

std::string to_hex(std::string_view bytes) {
  std::string text(2 * bytes.size(), '\0');
  boost::algorithm::hex_lower(bytes.begin(), bytes.end(), text.data());
  return text;
}

std::string to_hex(std::span<const unsigned char> bytes) {
  return to_hex(std::string_view(reinterpret_cast<const char*>(bytes.data()), bytes.size()));
}

std::string from_hex(std::string_view text) try {
  std::string bytes;
  boost::algorithm::unhex(text.begin(), text.end(), std::back_inserter(bytes));
  return bytes;
} catch (const boost::algorithm::hex_decode_error&) {
  return {};
}

std::string to_base64(std::string_view bytes) {
  std::string text((bytes.size() + 2) / 3 * 4, '\0');
  ::EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()),
                    reinterpret_cast<const unsigned char*>(bytes.data()),
                    static_cast<int>(bytes.size()));
  return text;
}

// OpenSSL takes only whole groups of the standard digits. It decodes them in place, as it does in
// its own PEM reader, so that a large image needs only one buffer.
std::string from_base64(std::string_view text) {
  std::string buffer(text.substr(0, text.find_last_not_of("=\r\n") + 1));
  std::size_t digits = 0;
  for (const char c : buffer) {
    if (c == '\r' || c == '\n') continue;
    if (c <= ' ' || c == '=') return {};
    buffer[digits++] = c == '-' ? '+' : c == '_' ? '/' : c;
  }
  buffer.resize(digits);
  buffer.resize((digits + 3) / 4 * 4, 'A');
  auto* const data = reinterpret_cast<unsigned char*>(buffer.data());
  if (::EVP_DecodeBlock(data, data, static_cast<int>(buffer.size())) < 0) return {};
  buffer.resize(digits * 3 / 4);
  return buffer;
}

}  // namespace hyps
