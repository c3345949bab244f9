#include "common/plan/partition/printable.hpp"

#include "common/base/printable.hpp"

namespace hyps::partition {

constexpr std::size_t kMaxNameBytes = 1024;

bool is_printable(const std::string& text) {
  return !text.empty() && text.size() <= kMaxNameBytes && printable(text) == text;
}

std::string made_printable(const std::string& text) {
  if (is_printable(text)) return text;
  std::string clean = text.substr(0, kMaxNameBytes);
  for (char& c : clean) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20U || byte >= 0x7fU) c = '?';
  }
  return clean;
}

}  // namespace hyps::partition
