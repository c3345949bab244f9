#include "common/cluster/runtime/log.hpp"

#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <nlohmann/json.hpp>

#include "common/base/printable.hpp"
#include "common/cluster/runtime/rate_limit.hpp"

namespace hyps::runtime {

namespace {

constexpr const char* kText = "%Y-%m-%dT%H:%M:%S.%e %l %v";
constexpr const char* kJson = R"({"time":"%Y-%m-%dT%H:%M:%S.%e%z","level":"%l",%v})";
constexpr std::uint64_t kMaxRepeats = 10;
constexpr Milliseconds kRepeatPeriod = std::chrono::minutes(10);

// One logger a process, made on first use; everything else in it is spdlog's.
struct Logger {
  Logger() {
    spdlog.set_pattern(kText);
    spdlog.flush_on(spdlog::level::trace);
  }
  spdlog::logger spdlog{"hyps", std::make_shared<spdlog::sinks::stderr_sink_mt>()};
  std::mutex mutex;
  std::string service = "hyps";
  bool is_json = false;
  RateLimit limit{kLogBurst};
  RateLimit repeats{kMaxRepeats, kRepeatPeriod};  // Of identical warnings and errors.
};

Logger& logger() {
  static Logger instance;
  return instance;
}

void write(spdlog::level::level_enum level, std::string_view event, const Fields& fields) {
  Logger& log = logger();
  if (!log.spdlog.should_log(level)) return;
  const auto now =
      std::chrono::duration_cast<Milliseconds>(std::chrono::steady_clock::now().time_since_epoch());
  std::string line;
  {
    const std::lock_guard lock(log.mutex);
    const auto repeated = level < spdlog::level::warn
                              ? std::optional<std::uint64_t>(0)
                              : log.repeats.admit(log_line(event, fields), now);
    if (!repeated) return;
    const auto left_out = log.limit.admit(std::string(event), now);
    if (!left_out) return;
    Fields all = fields;
    if (*repeated > 0) all.emplace_back("repeated", std::to_string(*repeated));
    if (*left_out > 0) all.emplace_back("left_out", std::to_string(*left_out));
    line = log.is_json ? log_line_json(log.service, event, all)
                       : log.service + " " + log_line(event, all);
  }
  log.spdlog.log(level, line);
}

}  // namespace

void set_log_service(std::string name) {
  const std::lock_guard lock(logger().mutex);
  logger().service = std::move(name);
}

bool logs_json() {
  const std::lock_guard lock(logger().mutex);
  return logger().is_json;
}

void set_log(const LogConfig& config) {
  Logger& log = logger();
  const std::lock_guard lock(log.mutex);
  log.is_json = config.format == "json";
  log.spdlog.set_pattern(log.is_json ? kJson : kText);
  log.spdlog.set_level(spdlog::level::from_str(config.level == "warn" ? "warning" : config.level));
}

namespace {

bool is_control(char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7f; }

bool needs_quotes(const std::string& value) {
  return value.empty() || std::any_of(value.begin(), value.end(), [](char c) {
           return c == ' ' || c == '"' || c == '=' || is_control(c);
         });
}

}  // namespace

std::string log_line(std::string_view event, const Fields& fields) {
  std::string line(event);
  for (const auto& [key, value] : fields) {
    line += ' ';
    line += key;
    line += '=';
    if (!needs_quotes(value)) {
      line += value;
      continue;
    }
    line += '"';
    for (const char c : value) {
      if (c == '"' || c == '\\') line += '\\';
      line += is_control(c) ? ' ' : c;
    }
    line += '"';
  }
  return printable(line);
}

std::string log_line_json(std::string_view service, std::string_view event, const Fields& fields) {
  nlohmann::ordered_json object{{"service", service}, {"event", event}};
  for (const auto& [key, value] : fields) object[std::string(key)] = value;
  const std::string text = object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return text.substr(1, text.size() - 2);
}

void log_debug(std::string_view event, const Fields& fields) {
  write(spdlog::level::debug, event, fields);
}
void log_info(std::string_view event, const Fields& fields) {
  write(spdlog::level::info, event, fields);
}
void log_warn(std::string_view event, const Fields& fields) {
  write(spdlog::level::warn, event, fields);
}
void log_error(std::string_view event, const Fields& fields) {
  write(spdlog::level::err, event, fields);
}

void log(const LogLine& line) {
  switch (line.level) {
    case LogLine::Level::debug:
      return log_debug(line.event, line.fields);
    case LogLine::Level::info:
      return log_info(line.event, line.fields);
    case LogLine::Level::warn:
      return log_warn(line.event, line.fields);
    case LogLine::Level::error:
      return log_error(line.event, line.fields);
  }
}

}  // namespace hyps::runtime
