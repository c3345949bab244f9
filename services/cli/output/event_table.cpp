#include "services/cli/output/event_table.hpp"

#include <fmt/chrono.h>

#include "common/vision/tracking/readings.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

// "colour=red, reader=AB123". A model whose result has no words is only named.
std::string readings_text(const nlohmann::json& then) {
  std::string text;
  for (const auto& [model, result] : then.items()) {
    const std::string summary = tracking::summary_of(result);
    text += (text.empty() ? "" : ", ") + model + (summary.empty() ? "" : "=" + summary);
  }
  return text;
}

}  // namespace

std::string event_table(const std::vector<nlohmann::json>& events) {
  Table table({"TIME", "CAMERA", "EVENT", "LABEL", "TRACK", "SCORE", "ZONE", "LINE", "DIRECTION",
               "THEN", "VIDEO"});
  for (const nlohmann::json& event : events) {
    const std::time_t unix_s = event.value("captured_unix_ms", std::int64_t{0}) / 1000;
    table.add({event.contains("camera") ? fmt::format("{:%F %T}", fmt::localtime(unix_s))
                                        : fmt::format("{:.1f} s", event.value("time_s", 0.0)),
               event.value("camera", ""), event.value("event", ""), event.value("label", ""),
               std::to_string(event.value("track", std::uint64_t{0})),
               fmt::format("{:.2f}", event.value("score", 0.0)), event.value("zone", ""),
               event.value("line", ""), event.value("direction", ""),
               readings_text(event.value("then", nlohmann::json())), event.value("video", "")});
  }
  for (const char* column : {"CAMERA", "ZONE", "LINE", "DIRECTION", "THEN", "VIDEO"})
    table.drop_if_empty(column);
  return table.text();
}

}  // namespace hyps::cli
