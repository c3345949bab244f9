// Typed configuration: one struct a service; each key with default, unit and range in one place.
// Sources, later ones win: defaults, a YAML file, environment (HYPS_<KEY>), --set key=value.
// An unknown key or a bad value refuses to start and says where.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::runtime {

class Schema {
 public:
  // The target holds the default when the key is declared.
  void text(std::string key, std::string* target, std::string doc);
  // Accepts `[a, b]` and `a, b`. The target holds the items joined by commas, without padding.
  void list(std::string key, std::string* target, std::string doc);
  // Two keys: `key`, and `key`_file, the name of a file whose first line it is. Never printed.
  void secret(const std::string& key, std::string* target, const std::string& doc);
  void file(std::string key, std::string* target, std::string doc);  // one that can be read
  void boolean(std::string key, bool* target, std::string doc);
  void integer(std::string key, std::int64_t* target, std::int64_t low, std::int64_t high,
               std::string doc);
  void bytes(std::string key, std::int64_t* target, std::int64_t low, std::int64_t high,
             std::string doc);  // "64M"
  void choice(std::string key, std::string* target, std::vector<std::string> choices,
              std::string doc);

  Status load_yaml(const std::string& text, const std::string& where);
  Status load_environment();  // only declared keys: broker_host → HYPS_BROKER_HOST
  Status set(const std::string& key, const std::string& value, const std::string& where);
  [[nodiscard]] bool has(const std::string& key) const;
  [[nodiscard]] bool is_secret(const std::string& key) const;
  // Every key with its documentation, range and value, as a YAML file that loads.
  [[nodiscard]] std::string sample() const;

 private:
  struct Field {
    std::string key;
    std::string doc;    // with unit and range
    std::string value;  // the default, or what it was set to, as YAML
    std::function<Result<std::string>(const std::string&)> set;  // returns the new `value`
    bool is_secret = false;
    bool is_list = false;
  };
  std::vector<Field> fields_;
};

// The command line of every service: --config FILE, --set KEY=VALUE (repeatable), --print-config,
// --version, --help; `--log-format json` is `--set log_format=json`, and so with every key. Returns
// true to run; false when it has printed what was asked. Loads file,
// environment and settings in that order; then `check` says whether they go together.
Result<bool> parse_service_arguments(
    int argc, char** argv, const char* service, Schema& schema,
    const std::function<Status()>& check = [] { return Status(); });

// The keys every service has.
struct BrokerConfig {
  std::string host = "127.0.0.1";
  std::int64_t port = 1883;
  std::string username;
  std::string password;
  std::string certificate;
  std::string key;
  std::string authority;
  std::string sealing = "auto";
  std::string fallbacks;  // Only services that follow the leader declare it.
};
// broker_host, broker_port, …; or as `prefix` says. `host`: what is said of the first.
void declare(Schema& schema, BrokerConfig& config, const std::string& prefix = "broker",
             const std::string& host = "Host name or address of the MQTT broker");

}  // namespace hyps::runtime
