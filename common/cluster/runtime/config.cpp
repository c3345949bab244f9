#include "common/cluster/runtime/config.hpp"

#include <fmt/format.h>
#include <yaml-cpp/yaml.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cstdlib>
#include <map>

#include "common/base/text.hpp"
#include "common/base/units.hpp"
#include "common/base/yaml/yaml_reader.hpp"
#include "common/base/yaml/yaml_text.hpp"
#include "common/base/yaml_spaces.hpp"

namespace hyps::runtime {

namespace {

constexpr std::size_t kMaxConfigBytes = 1U << 20U;
constexpr const char* kUnset = "\"\"";

Error bad_value(const std::string& value, const std::string& wanted) {
  return {ErrorKind::invalid, fmt::format("'{}' is not {}", value, wanted)};
}

std::string environment_name(const std::string& key) {
  std::string name = "HYPS_" + key;
  std::transform(name.begin(), name.end(), name.begin(),
                 [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return name;
}

// "--log-format" is log_format.
std::string key_of_option(const std::string& option) {
  if (!option.starts_with("--")) return {};
  std::string key = option.substr(2);
  std::replace(key.begin(), key.end(), '-', '_');
  return key;
}

}  // namespace

void Schema::text(std::string key, std::string* target, std::string doc) {
  fields_.push_back({std::move(key), std::move(doc), yaml_quoted(*target),
                     [target](const std::string& value) -> Result<std::string> {
                       *target = value;
                       return yaml_quoted(value);
                     }});
}

void Schema::list(std::string key, std::string* target, std::string doc) {
  const auto set = [target](const std::string& value) -> Result<std::string> {
    const bool has_brackets = value.starts_with('[') && value.ends_with(']');
    std::vector<std::string> items;
    for (const auto& item : split(has_brackets ? value.substr(1, value.size() - 2) : value, ',')) {
      const std::size_t first = item.find_first_not_of(" \t\"");
      if (first == std::string::npos) continue;
      items.push_back(item.substr(first, item.find_last_not_of(" \t\"") + 1 - first));
    }
    *target = fmt::format("{}", fmt::join(items, ","));
    return yaml_quoted(*target);
  };
  fields_.push_back({.key = std::move(key),
                     .doc = std::move(doc),
                     .value = yaml_quoted(*target),
                     .set = set,
                     .is_list = true});
}

void Schema::secret(const std::string& key, std::string* target, const std::string& doc) {
  const auto set = [target](const std::string& value) -> Result<std::string> {
    *target = value;
    return std::string(kUnset);
  };
  const auto read = [target](const std::string& path) -> Result<std::string> {
    if (path.empty()) return std::string(kUnset);
    HYPS_TRY(const std::string text, read_text_file(path, kMaxConfigBytes));
    *target = text.substr(0, text.find_first_of("\r\n"));
    return yaml_quoted(path);
  };
  fields_.push_back({key, doc, kUnset, set, true});
  fields_.push_back({key + "_file", "File whose first line is " + key, kUnset, read});
}

void Schema::file(std::string key, std::string* target, std::string doc) {
  fields_.push_back({std::move(key), std::move(doc), yaml_quoted(*target),
                     [target](const std::string& path) -> Result<std::string> {
                       if (!path.empty()) HYPS_CHECK(read_text_file(path, kMaxConfigBytes));
                       *target = path;
                       return yaml_quoted(path);
                     }});
}

void Schema::boolean(std::string key, bool* target, std::string doc) {
  fields_.push_back({std::move(key), std::move(doc) + "; true or false", *target ? "true" : "false",
                     [target](const std::string& value) -> Result<std::string> {
                       const std::string word = lower_case(value);
                       if (word != "true" && word != "false") {
                         return bad_value(value, "true or false");
                       }
                       *target = word == "true";
                       return word;
                     }});
}

void Schema::integer(std::string key, std::int64_t* target, std::int64_t low, std::int64_t high,
                     std::string doc) {
  const std::string range = fmt::format("{} to {}", low, high);
  fields_.push_back({std::move(key), fmt::format("{}; {}", doc, range), std::to_string(*target),
                     [target, low, high, range](const std::string& value) -> Result<std::string> {
                       std::int64_t number = 0;
                       const char* end = value.data() + value.size();
                       const auto [rest, error] = std::from_chars(value.data(), end, number);
                       if (error != std::errc() || rest != end || number < low || number > high) {
                         return bad_value(value, "a whole number from " + range);
                       }
                       *target = number;
                       return std::to_string(number);
                     }});
}

void Schema::bytes(std::string key, std::int64_t* target, std::int64_t low, std::int64_t high,
                   std::string doc) {
  const std::string range = fmt::format("{} to {} bytes", low, high);
  fields_.push_back({std::move(key), fmt::format("{}; {}, K, M and G allowed", doc, range),
                     std::to_string(*target),
                     [target, low, high, range](const std::string& value) -> Result<std::string> {
                       HYPS_TRY(const std::int64_t number, parse_bytes(value));
                       if (number < low || number > high) return bad_value(value, range);
                       *target = number;
                       return std::to_string(number);
                     }});
}

void Schema::choice(std::string key, std::string* target, std::vector<std::string> choices,
                    std::string doc) {
  const std::string list = fmt::format("{}", fmt::join(choices, ", "));
  fields_.push_back(
      {std::move(key), fmt::format("{}; one of {}", doc, list), *target,
       [target, choices = std::move(choices), list](const std::string& v) -> Result<std::string> {
         const auto found =
             std::find_if(choices.begin(), choices.end(),
                          [&](const std::string& choice) { return choice == lower_case(v); });
         if (found == choices.end()) return bad_value(v, "one of " + list);
         *target = *found;
         return *found;
       }});
}

Status Schema::set(const std::string& key, const std::string& value, const std::string& where) {
  for (Field& field : fields_) {
    if (field.key != key) continue;
    auto set = field.set(value);
    if (!set) return set.error().about(fmt::format("{}: {}", where, key));
    field.value = std::move(*set);
    return {};
  }
  std::vector<std::string> known;
  for (const Field& field : fields_) known.push_back(field.key);
  return Error{ErrorKind::invalid, fmt::format("{}: unknown key '{}'; known are {}", where, key,
                                               fmt::join(known, ", "))};
}

bool Schema::has(const std::string& key) const {
  return std::any_of(fields_.begin(), fields_.end(),
                     [&](const Field& field) { return field.key == key; });
}

bool Schema::is_secret(const std::string& key) const {
  return std::any_of(fields_.begin(), fields_.end(),
                     [&](const Field& field) { return field.key == key && field.is_secret; });
}

Status Schema::load_yaml(const std::string& text, const std::string& where) {
  try {
    const std::vector<YAML::Node> documents = parse_yaml_documents(with_plain_spaces(text));
    const auto is_filled = [](const YAML::Node& document) { return !document.IsNull(); };
    if (std::ranges::count_if(documents, is_filled) > 1)
      return invalid(where + ": it has a second document; remove the line ---");
    const auto filled = std::ranges::find_if(documents, is_filled);
    if (filled == documents.end()) return {};
    const YAML::Node& root = *filled;
    if (!root.IsMap())
      return Error{ErrorKind::invalid, where + ": write one `key: value` per line"};
    std::map<std::string, int> uses;
    for (const auto& item : root) {
      ++uses[item.first.Scalar()];
      const std::string line = fmt::format("{}, line {}", where, item.first.Mark().line + 1);
      const bool takes_list = std::any_of(fields_.begin(), fields_.end(), [&](const Field& field) {
        return field.is_list && field.key == item.first.Scalar();
      });
      if (takes_list && item.second.IsSequence()) {
        const auto items = item.second.as<std::vector<std::string>>();
        HYPS_CHECK(set(item.first.Scalar(), fmt::format("{}", fmt::join(items, ",")), line));
        continue;
      }
      if (!item.first.IsScalar() || !item.second.IsScalar()) {
        return Error{ErrorKind::invalid, line + ": write `key: value`"};
      }
      HYPS_CHECK(set(item.first.Scalar(), item.second.Scalar(), line));
    }
    for (const Field& field : fields_) {
      if (uses[field.key] < 2) continue;
      fmt::print(stderr,
                 "{}: {} is set {} times, and the last value is used{}; remove the others\n", where,
                 field.key, uses[field.key], field.is_secret ? "" : ", " + field.value);
    }
  } catch (const YAML::Exception& error) {
    return Error{ErrorKind::invalid,
                 fmt::format("{}, line {}: {}", where, error.mark.line + 1, error.msg)};
  }
  return {};
}

Status Schema::load_environment() {
  for (const Field& field : fields_) {
    const std::string name = environment_name(field.key);
    const char* value = std::getenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): at start only
    if (value != nullptr && *value != '\0') HYPS_CHECK(set(field.key, value, name));
  }
  return {};
}

std::string Schema::sample() const {
  std::string out;
  for (const Field& field : fields_) {
    out += fmt::format("# {}. Environment: {}\n{}: {}\n", field.doc, environment_name(field.key),
                       field.key, field.value);
  }
  return out;
}

Result<bool> parse_service_arguments(int argc, char** argv, const char* service, Schema& schema,
                                     const std::function<Status()>& check) {
  std::string config_file;
  std::vector<std::string> settings;
  bool is_to_print = false;
  for (int i = 1; i < argc; ++i) {
    const std::string argument = argv[i];
    if (argument == "--version") {
      fmt::print("{} {}\n", service, HYPS_VERSION);
      return false;
    }
    if (argument == "--help") {
      fmt::print(
          "usage: {} [--config FILE] [--set KEY=VALUE]… [--print-config] [--version]\n"
          "Later sources override earlier ones: defaults, file, environment, --set. Every key is\n"
          "also an option: --log-format json is the same as --set log_format=json. The keys:\n\n{}",
          service, schema.sample());
      return false;
    }
    if (argument == "--print-config") {
      is_to_print = true;
      continue;
    }
    if ((argument == "--config" || argument == "--set") && i + 1 < argc) {
      ++i;
      if (argument == "--config") config_file = argv[i];
      if (argument == "--set") settings.emplace_back(argv[i]);
      continue;
    }
    if (const std::string key = key_of_option(argument); schema.has(key) && i + 1 < argc) {
      settings.push_back(key + "=" + argv[++i]);
      continue;
    }
    return Error{ErrorKind::invalid,
                 fmt::format("unknown or incomplete argument '{}'; see --help", argument)};
  }
  if (!config_file.empty()) {
    HYPS_TRY(const std::string text, read_text_file(config_file, kMaxConfigBytes));
    HYPS_CHECK(schema.load_yaml(text, config_file));
  }
  HYPS_CHECK(schema.load_environment());
  for (const std::string& setting : settings) {
    const std::size_t equals = setting.find('=');
    if (equals == std::string::npos) {
      return Error{ErrorKind::invalid, "--set " + setting + ": write KEY=VALUE"};
    }
    const std::string key = setting.substr(0, equals);
    if (schema.is_secret(key)) {
      fmt::print(
          stderr,
          "{}: everybody on this machine can read {} on the command line; {}_file is safer\n",
          service, key, key);
    }
    HYPS_CHECK(schema.set(key, setting.substr(equals + 1), "--set"));
  }
  HYPS_CHECK(check());
  if (is_to_print) fmt::print("{}", schema.sample());
  return !is_to_print;
}

void declare(Schema& schema, BrokerConfig& config, const std::string& prefix,
             const std::string& host) {
  schema.text(prefix + "_host", &config.host, host);
  schema.integer(prefix + "_port", &config.port, 1, 65535, "Port of the broker");
  schema.text(prefix + "_username", &config.username,
              "User name at the broker. If empty, the service connects anonymously");
  schema.secret(prefix + "_password", &config.password, "Password at the broker");
  schema.file(prefix + "_certificate", &config.certificate,
              "Certificate from `hyps certs issue`. Keep the other files of its folder with it");
  schema.file(prefix + "_key", &config.key,
              "Private key. The default is the .key file next to the certificate");
  schema.file(prefix + "_ca", &config.authority,
              "Certificate authority. The default is the ca.crt next to the certificate");
  schema.choice(prefix + "_sealing", &config.sealing, {"auto", "required", "off"},
                "End-to-end encryption between the hub and the services. With auto, a service "
                "follows the hub. Unless the hub has off, it refuses a service without it");
}

}  // namespace hyps::runtime
