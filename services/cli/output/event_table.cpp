#include "services/cli/output/event_table.hpp"

#include <fmt/chrono.h>

#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

// "colour=red, reader=AB123". A model whose result has no words is only named.
std::string readings_text(const SecondResults& then) {
  std::string text;
  for (const auto& [model, result] : then) {
    const std::string summary = summary_of(result);
    text += (text.empty() ? "" : ", ") + model + (summary.empty() ? "" : "=" + summary);
  }
  return text;
}

// "corrected by detr 0.98".
std::string recheck_text(const std::optional<Recheck>& recheck) {
  if (!recheck) return "";
  if (recheck->verdict == Recheck::Verdict::unchecked) return "unchecked: " + recheck->reason;
  return fmt::format("{} by {}{}{}", name_of(recheck->verdict), recheck->model,
                     recheck->score ? fmt::format(" {:.2f}", *recheck->score) : "",
                     recheck->reason.empty() ? "" : ": " + recheck->reason);
}

}  // namespace

std::string event_table(const CameraEvents& events) {
  Table table({"TIME", "CAMERA", "EVENT", "LABEL", "TRACK", "SCORE", "ZONE", "LINE", "DIRECTION",
               "THEN", "RECHECK", "VIDEO"});
  for (const CameraEvent& event : events) {
    const FrameTimes& times = event.sighting.times;
    const std::time_t unix_s = times.captured_unix_ms.value_or(0) / 1000;
    table.add({event.camera.empty() ? fmt::format("{:.1f} s", times.time_s.value_or(0))
                                    : fmt::format("{:%F %T}", fmt::localtime(unix_s)),
               event.camera, name_of(event.kind), event.label, std::to_string(event.track),
               fmt::format("{:.2f}", event.sighting.score), event.zone.value_or(""), event.line,
               event.direction, readings_text(event.then), recheck_text(event.recheck),
               event.video});
  }
  for (const char* column : {"CAMERA", "ZONE", "LINE", "DIRECTION", "THEN", "RECHECK", "VIDEO"})
    table.drop_if_empty(column);
  return table.text();
}

}  // namespace hyps::cli
