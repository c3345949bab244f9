#include "services/gateway/websockets/settings.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "common/base/text.hpp"
#include "services/broker/plugin_file.hpp"

namespace hyps::gateway {
namespace {

bool belongs_to_proxy(const std::string& key) {
  constexpr std::array kKeys{"protocol", "http_dir",    "socket_domain", "bind_interface",
                             "certfile", "keyfile",     "cafile",        "capath",
                             "crlfile",  "dhparamfile", "tls_version"};
  return std::ranges::count(kKeys, key) > 0 || key.starts_with("ciphers");
}

// Joins the files in Mosquitto's order. The result is empty if one cannot be read, which Mosquitto
// then reports.
std::string text_of_folder(const std::string& folder) {
  std::multimap<std::string, std::filesystem::path> files;
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(folder, ignored)) {
    if (entry.path().extension() == ".conf")
      files.emplace(lower_case(entry.path().native()), entry);
  }
  std::ostringstream text;
  for (const auto& [name, path] : files) {
    const std::ifstream file(path);
    if (!file) return {};
    text << file.rdbuf();
    text.clear();  // An empty file counts as a failure.
    text << '\n';
  }
  return text.str();
}

}  // namespace

std::string BrokerSettings::Listener::setting(const std::string& key) const {
  const auto found = settings.find(key);
  return found == settings.end() ? "" : found->second;
}

BrokerSettings::BrokerSettings(const std::string& text) { add(text, true); }

// NOLINTNEXTLINE(misc-no-recursion): included files cannot include others.
void BrokerSettings::add(const std::string& text, bool follows_includes) {
  for (const std::string& one : split(text, '\n')) {
    Line line;
    std::istringstream words(one.substr(0, one.find_last_not_of(" \t\r") + 1));
    std::getline(words >> line.key >> std::ws, line.value);
    if (line.key.empty() || line.key.starts_with('#')) continue;
    if (line.key == "plugin" && line.value.ends_with(broker::kPluginFile)) continue;
    if (line.key == broker::kAccessSetting) {
      access_folder_ = line.value;
      continue;
    }
    if (line.key == "include_dir") {
      if (!follows_includes) continue;
      // Any other folder stays an include, so that a reload finds its changes.
      const std::string included = text_of_folder(line.value);
      if (included.find("websockets") != std::string::npos) {
        add(included, false);
        continue;
      }
    }
    if (line.key == "listener") blocks_.emplace_back();
    blocks_.back().push_back(std::move(line));
  }
}

bool BrokerSettings::confine_if_open() {
  bool is_open = false;
  for (const std::string& line : all_lines()) {
    if (line.starts_with("allow_anonymous ")) is_open = line.ends_with("true");
  }
  if (!is_open || !access_folder_.empty()) return false;
  bool has_changed = false;
  for (Block& block : blocks_) {
    if (block.empty() || block[0].key != "listener" ||
        block[0].value.find(' ') != std::string::npos)
      continue;
    block[0].value += " 127.0.0.1";
    has_changed = true;
  }
  return has_changed;
}

// Mosquitto keeps a listener whose clients authenticate with TLS.
bool BrokerSettings::is_proxied(const Block& block) {
  const auto has = [&](std::string_view key, std::string_view value) {
    return std::ranges::any_of(
        block, [&](const Line& line) { return line.key == key && line.value.starts_with(value); });
  };
  return has("listener", "") && has("protocol", "websockets") &&
         !has("require_certificate", "true") && !has("psk_hint", "");
}

std::vector<BrokerSettings::Listener> BrokerSettings::websocket_listeners() const {
  std::vector<Listener> listeners;
  for (const Block& block : blocks_) {
    if (!is_proxied(block)) continue;
    Listener& listener = listeners.emplace_back();
    std::istringstream(block.front().value) >> listener.port >> listener.address;
    for (const auto& [key, value] : block) {
      if (belongs_to_proxy(key)) listener.settings[key] = value;
    }
  }
  return listeners;
}

std::string BrokerSettings::with_inner_ports(const std::vector<int>& ports) const {
  std::ostringstream text;
  auto port = ports.begin();
  for (const Block& block : blocks_) {
    const bool is_moved = is_proxied(block) && port != ports.end();
    for (const auto& [key, value] : block) {
      if (is_moved && key == "listener") {
        text << "listener " << *port++ << " 127.0.0.1\n";
      } else if (!is_moved || !belongs_to_proxy(key)) {
        text << key << ' ' << value << '\n';
      }
    }
  }
  return text.str();
}

std::vector<std::string> BrokerSettings::all_lines() const {
  BrokerSettings expanded = *this;
  for (const Block& block : blocks_) {
    for (const auto& [key, value] : block) {
      if (key == "include_dir") expanded.add(text_of_folder(value), false);
    }
  }
  return split(expanded.with_inner_ports({}), '\n');
}

}  // namespace hyps::gateway
