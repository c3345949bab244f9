#include "services/cli/install/settings.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <set>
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
    if (old == lines.end()) {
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

Result<std::string> secure_listeners(const std::string& text, const std::string& folder,
                                     const std::string& page_address) {
  HYPS_TRY(const int port, listener_port(text));
  const auto page = page_port(text);
  std::string page_folder;
  for (const std::string& line : split(text, '\n')) {
    if (line.starts_with("http_dir ")) page_folder = line;
  }
  const std::string certificates = fmt::format(
      "cafile {0}/ca.crt\ncertfile {0}/broker/broker.crt\nkeyfile {0}/broker/broker.key\n"
      "crlfile {0}/revoked.crl\nrequire_certificate true\nuse_identity_as_username true\n"
      "tls_version tlsv1.3\n"
      // A Raspberry Pi 4 has no AES instructions, and the broker's order decides.
      "ciphers_tls1.3 TLS_CHACHA20_POLY1305_SHA256:TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256\n",
      folder);
  std::string listeners = fmt::format(
      "\nallow_anonymous false\nacl_file {0}/acl\npassword_file {0}/passwords\n# Users' client IDs "
      "must start with hyps-, and a service's ID is the name in its certificate,\n"
      "# so a client cannot take over a service's session.\n"
      "clientid_prefixes hyps-\n\n"
      "# Services.\nlistener {1}\nmax_connections 1000\n{2}use_username_as_clientid true\n\n"
      "# People.\nlistener {3}\nmax_connections 200\n{2}",
      folder, port, certificates, kPeoplePort);
  if (page) {
    // Without socket_domain, Mosquitto 2.0.11 ignores the address of a websocket listener.
    listeners += fmt::format(
        "\n# The page, for this machine's browsers.\nlistener {} {}\n"
        "protocol websockets\nsocket_domain ipv4\n{}\n",
        *page, page_address, page_folder);
  }
  return listeners;
}

Result<std::string> secured(const std::string& text, const std::string& folder,
                            const std::string& page_address) {
  HYPS_TRY(const std::string listeners, secure_listeners(text, folder, page_address));
  const std::set<std::string> replaced{"listener", "allow_anonymous", "protocol", "socket_domain",
                                       "http_dir", "password_file",   "acl_file"};
  std::string kept;
  std::istringstream in(text);
  for (std::string line; std::getline(in, line);) {
    if (!replaced.contains(line.substr(0, line.find(' ')))) kept += line + "\n";
  }
  return kept + listeners;
}

bool is_secured(const std::string& text) {
  return text.find("\nrequire_certificate true") != std::string::npos;
}

std::string with_tls_1_2(std::string text) {
  const std::string strict = "tls_version tlsv1.3";
  const std::size_t at = text.rfind(strict);  // The users' listener follows the services'.
  return at == std::string::npos ? text : text.replace(at, strict.size(), kTls12Setting);
}

}  // namespace hyps::cli
