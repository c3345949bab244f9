// Moves the WebSocket listeners from Mosquitto's settings to the proxy.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace hyps::gateway {

class BrokerSettings {
 public:
  struct Listener {
    std::string port;
    std::string address;                          // Empty means all addresses.
    std::map<std::string, std::string> settings;  // Those that the proxy takes over.

    [[nodiscard]] std::string setting(const std::string& key) const;  // Empty if it is not set.
  };

  // Reads the folders that `include_dir` names.
  explicit BrokerSettings(const std::string& text);
  // If the broker admits everybody, this moves the listeners without an address to 127.0.0.1.
  // Returns whether there were any.
  bool confine_if_open();

  [[nodiscard]] std::vector<Listener> websocket_listeners() const;
  // The settings in which those listeners speak plain MQTT on these ports of 127.0.0.1.
  [[nodiscard]] std::string with_inner_ports(const std::vector<int>& ports) const;
  // The authority's folder, whose lines the other functions omit. It is empty unless the broker is
  // closed.
  [[nodiscard]] const std::string& access_folder() const { return access_folder_; }
  // Every setting as "key value", also those in included folders.
  [[nodiscard]] std::vector<std::string> all_lines() const;

 private:
  struct Line {
    std::string key;
    std::string value;
  };
  using Block = std::vector<Line>;  // Each but the first starts with its `listener` line.

  void add(const std::string& text, bool follows_includes);
  static bool is_proxied(const Block& block);

  std::vector<Block> blocks_{1};
  std::string access_folder_;
};

}  // namespace hyps::gateway
