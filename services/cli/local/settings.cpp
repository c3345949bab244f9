#include "services/cli/local/settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <sstream>

#include "common/base/text.hpp"
#include "services/cli/local/host_names.hpp"

namespace hyps::cli {

namespace {

constexpr std::size_t kDigits = 4;
constexpr std::size_t kMaxHost = 64 - kDigits - 1;  // of a worker's name

bool may_stand_in_name(unsigned char letter) {
  return letter < 128 && (std::isalnum(letter) != 0 || letter == '.' || letter == '_');
}

std::string merged(const std::string& text, const Settings& settings, bool replace) {
  std::vector<std::string> lines;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  for (const auto& [key, value] : settings) {
    const std::string begin = key + ":";
    const auto old = std::find_if(lines.begin(), lines.end(),
                                  [&](const std::string& line) { return line.starts_with(begin); });
    const std::string line = begin + " " + value.dump();  // every JSON value is a YAML value
    if (value.is_null()) {
      if (old != lines.end()) lines.erase(old);
    } else if (old == lines.end()) {
      lines.push_back(line);
    } else if (replace) {
      *old = line;
    }
  }
  std::string result;
  for (const std::string& line : lines) result += line + "\n";
  return result;
}

// Of a line `listener PORT`.
std::optional<int> port_in(const std::string& line) {
  std::istringstream words(line);
  std::string word;
  int port = 0;
  if (words >> word && word == "listener" && words >> port && port > 0 && port < 65536) return port;
  return std::nullopt;
}

}  // namespace

std::string with_settings(const std::string& text, const Settings& settings) {
  return merged(text, settings, true);
}

std::string with_defaults(const std::string& text, const Settings& defaults) {
  return merged(text, defaults, false);
}

std::string worker_name(const std::string& host, const std::string& serial) {
  std::string name = host.substr(0, kMaxHost);
  std::replace_if(
      name.begin(), name.end(), [](char c) { return !may_stand_in_name(c); }, '-');
  std::string digits;
  std::copy_if(serial.begin(), serial.end(), std::back_inserter(digits),
               [](unsigned char c) { return std::isalnum(c) != 0; });
  if (digits.empty()) return name;
  return name + "-" + digits.substr(digits.size() - std::min(digits.size(), kDigits));
}

Result<int> listener_port(const std::string& text) {
  for (const std::string& line : split(text, '\n')) {
    if (const auto port = port_in(line)) return *port;
  }
  return Error{ErrorKind::invalid, "there is no line 'listener PORT'"};
}

std::string listener_address(const std::string& text) {
  for (const std::string& line : split(text, '\n')) {
    if (!port_in(line)) continue;
    std::string skipped;
    std::string address = "0.0.0.0";
    std::istringstream(line) >> skipped >> skipped >> address;
    if (is_ipv4_address(address) && text.find("\nbind_interface") == std::string::npos) {
      return address;
    }
    break;
  }
  return "127.0.0.1";
}

std::optional<int> page_port(const std::string& text) {
  std::optional<int> port;
  for (const std::string& line : split(text, '\n')) {
    if (const auto next = port_in(line)) port = next;
    if (line.starts_with("protocol websockets")) return port;
  }
  return std::nullopt;
}

}  // namespace hyps::cli
