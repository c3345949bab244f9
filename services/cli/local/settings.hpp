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
// other lines stay. A null value removes its line.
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

}  // namespace hyps::cli
