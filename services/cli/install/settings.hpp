// What an installed machine is told about itself: pure.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::cli {

using Settings = std::vector<std::pair<std::string, nlohmann::json>>;

// A service's YAML file `text` with these, each in the place of its old line, else at the end. All
// other lines stay.
std::string with_settings(const std::string& text, const Settings& settings);
// Likewise, but what the file says already stays.
std::string with_defaults(const std::string& text, const Settings& defaults);

// Differs from machine to machine, though fresh ones have one host name: "raspberrypi" with the
// serial number "10000000abcd3f2a" is "raspberrypi-3f2a". Characters that no name may have become
// '-'.
std::string worker_name(const std::string& host, const std::string& serial);

// The port of the first `listener` of a mosquitto.conf. Errors: invalid.
Result<int> listener_port(const std::string& text);
// An IPv4 address that is reachable from no more places than that listener.
std::string listener_address(const std::string& text);
// That of the listener for browsers, which has `protocol websockets`; nullopt: there is none.
std::optional<int> page_port(const std::string& text);

// Where people's programs connect once the broker asks for certificates; services stay where they
// are.
inline constexpr int kPeoplePort = 8883;
// The mosquitto.conf `text`, asking for certificates of the authority in `folder`
// (common/cluster/security), a client's name being that of its certificate; and for a password on
// the page, which is served at `page_address` only. What else it says stays. Errors: invalid.
Result<std::string> secured(const std::string& text, const std::string& folder,
                            const std::string& page_address);
// Only the part that secured() generates: authentication and listeners.
Result<std::string> secure_listeners(const std::string& text, const std::string& folder,
                                     const std::string& page_address);
bool is_secured(const std::string& text);
// Lets the users' port in the generated settings accept TLS 1.2 too.
std::string with_tls_1_2(std::string text);
inline constexpr const char* kTls12Setting = "tls_version tlsv1.2";

}  // namespace hyps::cli
