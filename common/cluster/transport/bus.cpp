#include "common/cluster/transport/bus.hpp"

#include <filesystem>

namespace hyps::bus {

namespace {
constexpr std::size_t kMaxTopicBytes = 65535;
}

std::string Message::property(const std::string& name) const {
  for (const auto& [key, value] : properties) {
    if (key == name) return value;
  }
  return {};
}

Tls tls_of(Tls said, const std::string& connection) {
  const std::filesystem::path first = said.certificate;
  if (first.empty()) return said;
  if (said.authority.empty()) said.authority = first.parent_path() / "ca.crt";
  if (said.key.empty()) said.key = std::filesystem::path(first).replace_extension(".key");
  const auto own = first.parent_path() / (first.stem().string() + "-" + connection + ".crt");
  if (!connection.empty() && std::filesystem::exists(own)) said.certificate = own;
  return said;
}

bool is_valid_topic(const std::string& topic) {
  return !topic.empty() && topic.size() <= kMaxTopicBytes &&
         topic.find_first_of(std::string_view("+#\0", 3)) == std::string::npos;
}

bool is_valid_filter(const std::string& filter) {
  if (filter.empty() || filter.size() > kMaxTopicBytes) return false;
  for (std::size_t i = 0; i < filter.size(); ++i) {
    const char c = filter[i];
    const bool starts_level = i == 0 || filter[i - 1] == '/';
    const bool is_last = i + 1 == filter.size();
    if (c == '\0') return false;
    if (c == '#' && !(starts_level && is_last)) return false;
    if (c == '+' && !(starts_level && (is_last || filter[i + 1] == '/'))) return false;
  }
  return true;
}

bool matches(const std::string& filter, const std::string& topic) {
  if (topic.starts_with('$') != filter.starts_with('$')) return false;
  std::size_t f = 0;
  std::size_t t = 0;
  while (f < filter.size()) {
    if (filter[f] == '#') return true;
    if (filter[f] == '+') {
      while (t < topic.size() && topic[t] != '/') ++t;
      ++f;
      continue;
    }
    // "a/#" matches "a" too.
    if (t == topic.size()) return filter.compare(f, std::string::npos, "/#") == 0;
    if (filter[f++] != topic[t++]) return false;
  }
  return t == topic.size();
}

}  // namespace hyps::bus
