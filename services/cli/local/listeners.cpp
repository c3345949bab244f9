#include "services/cli/local/listeners.hpp"

#include <fmt/format.h>

#include <set>
#include <sstream>

#include "common/base/text.hpp"
#include "services/broker/plugin_file.hpp"
#include "services/cli/local/settings.hpp"

namespace hyps::cli {
namespace {

bool is_generated(const std::string& line) {
  static const std::set<std::string> keys{"acl_file",
                                          "allow_anonymous",
                                          "bind_interface",
                                          "cafile",
                                          "certfile",
                                          "check_retain_source",
                                          "ciphers_tls1.3",
                                          "clientid_prefixes",
                                          "crlfile",
                                          "http_dir",
                                          "keyfile",
                                          "listener",
                                          "max_connections",
                                          "password_file",
                                          "per_listener_settings",
                                          "protocol",
                                          "require_certificate",
                                          "socket_domain",
                                          "tls_version",
                                          "use_identity_as_username",
                                          "use_username_as_clientid",
                                          broker::kAccessSetting};
  std::string key;
  std::istringstream(line) >> key;
  return key.empty() || key.starts_with('#') || keys.contains(key) ||
         (key == "plugin" && line.ends_with(broker::kPluginFile));
}

std::string tls_settings(const std::string& folder, bool admits_1_2) {
  return fmt::format(
      "cafile {0}/broker/ca.crt\ncertfile {0}/broker/broker.crt\nkeyfile {0}/broker/broker.key\n"
      "tls_version tlsv1.{1}\n"
      // A Raspberry Pi 4 has no AES instructions, and the broker's order decides.
      "ciphers_tls1.3 TLS_CHACHA20_POLY1305_SHA256:TLS_AES_256_GCM_SHA384:TLS_AES_128_GCM_SHA256\n",
      folder, admits_1_2 ? 2 : 3);
}

}  // namespace

Result<std::string> closed_settings(const std::string& text, const std::string& folder,
                                    const std::string& plugin, const certs::Policy& policy) {
  HYPS_TRY(const int port, listener_port(text));
  std::string settings = "# hyps has generated this file, and will overwrite it.\n";
  std::string page_folder;
  for (const std::string& line : split(text, '\n')) {
    if (line.starts_with("http_dir ")) page_folder = line + "\n";
    if (!is_generated(line)) settings += line + "\n";
  }
  settings += fmt::format("\nallow_anonymous false\ncheck_retain_source false\nplugin {}\n{} {}\n",
                          plugin, broker::kAccessSetting, folder);
  // A broker that is restricted to one address stays so, but its own services use loopback.
  const std::string address = listener_address(text);
  const std::string for_clients = address == "0.0.0.0" ? "" : " " + address;
  const std::string for_services = address.starts_with("127.") ? for_clients : "";
  const auto listen = [&](const char* title, int number, const std::string& at,
                          const std::string& more) {
    settings += fmt::format("\n# {}\nlistener {}{}\n{}", title, number, at, more);
  };
  const auto with_certificates = [&](bool admits_1_2) {
    return "max_connections 1000\nrequire_certificate true\n" + tls_settings(folder, admits_1_2);
  };
  const bool is_plain = policy.passwords == certs::Passwords::plain;
  if (is_plain) {
    listen("Passwords.", port, for_clients, "");
  } else {
    listen("Certificates.", port, for_services, with_certificates(false));
  }
  // Many microcontrollers lack TLS 1.3.
  if (policy.passwords == certs::Passwords::tls)
    listen("Passwords.", kTlsPasswordPort, for_clients, tls_settings(folder, true));
  listen("Certificates.", kCertificatePort, for_services, with_certificates(policy.admits_tls_1_2));
  if (const auto page = page_port(text))
    listen("The page.", *page, is_plain ? for_clients : " 127.0.0.1",
           "protocol websockets\n" + page_folder);
  return settings;
}

}  // namespace hyps::cli
