#include "services/cli/local/board_facts.hpp"

#include <fmt/format.h>

#include <cstdlib>

#include "common/base/printable.hpp"

namespace hyps::cli {
namespace {

// The rest of the first line that starts with `key`, without the separator and quotes.
std::string field_in(const std::string& text, const std::string& key) {
  const std::size_t line = ("\n" + text).find("\n" + key);
  if (line == std::string::npos) return {};
  const std::size_t begin = text.find_first_not_of(" \t:=\"", line + key.size());
  if (begin == std::string::npos) return {};
  return printable(text.substr(begin, text.find_first_of("\"\n", begin) - begin));
}

// The number in `text`, in this unit.
std::string scaled(const std::string& text, double unit, const char* name) {
  return text.empty() ? ""
                      : fmt::format("{:.0f} {}", std::strtod(text.c_str(), nullptr) / unit, name);
}

}  // namespace

BoardFacts board_facts(const engine::FileReader& read) {
  const auto text = [&](const std::string& file) { return read(file).value_or(""); };
  const std::string cpuinfo = text("/proc/cpuinfo");
  const std::string board = field_in(cpuinfo, "Model");
  const std::string clock = "/sys/devices/system/cpu/cpu0/cpufreq/";
  BoardFacts facts{
      {"board", board.empty() ? field_in(cpuinfo, "model name") : board},
      {"system", field_in(text("/etc/os-release"), "PRETTY_NAME")},
      {"memory", scaled(field_in(text("/proc/meminfo"), "MemTotal"), 1024, "MiB")},
      {"clock", scaled(text(clock + "scaling_cur_freq"), 1000, "MHz")},
      {"clock_limit", scaled(text(clock + "scaling_max_freq"), 1000, "MHz")},
      {"temperature", scaled(text("/sys/class/thermal/thermal_zone0/temp"), 1000, "°C")}};
  for (auto& [name, value] : facts) {
    if (value.empty()) value = "unknown";
  }
  return facts;
}

}  // namespace hyps::cli
