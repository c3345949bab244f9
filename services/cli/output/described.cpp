#include "services/cli/output/described.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <ctime>
#include <nlohmann/json.hpp>

#include "common/base/printable.hpp"

namespace hyps::cli {

namespace {

// "2026-03-01 18:30:00", here; "-" for never.
std::string time_text(std::int64_t unix_ms) {
  if (unix_ms <= 0) return "-";
  return fmt::format("{:%Y-%m-%d %H:%M:%S}",
                     fmt::localtime(static_cast<std::time_t>(unix_ms / 1000)));
}

}  // namespace

std::string plain_text(const nlohmann::json& object) {
  constexpr std::string_view kTime = "_unix_ms";
  std::string out;
  for (const auto& [key, value] : object.items()) {
    if (value.is_object() || value.is_null()) continue;
    if (value.is_array() && !value.empty() && !value.front().is_string()) continue;
    if (key.ends_with(kTime) && value.is_number()) {
      out += fmt::format("{:<18} {}\n", key.substr(0, key.size() - kTime.size()),
                         time_text(value.get<std::int64_t>()));
    } else if (value.is_string()) {
      out += fmt::format("{:<18} {}\n", key, printable(value.get<std::string>()));
    } else if (value.is_array()) {
      for (const auto& item : value)
        out += fmt::format("{:<18} {}\n", key, printable(item.get<std::string>()));
    } else {
      out += fmt::format("{:<18} {}\n", key, value.dump());
    }
  }
  return out;
}

}  // namespace hyps::cli
