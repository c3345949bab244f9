#include "services/cli/output/predicted.hpp"

#include <fmt/format.h>

#include <map>

#include "services/cli/output/table.hpp"

namespace hyps::cli {

namespace {

// The last one counts: what was taken back was computed again.
std::map<std::string, reply::JobEvent> stored_events(const reply::Timeline& timeline) {
  std::map<std::string, reply::JobEvent> stored;
  for (const reply::JobEvent& event : timeline) {
    if (event.event == protocol::EventKind::stored) stored[event.partition] = event;
  }
  return stored;
}

}  // namespace

std::string forecast_text(const reply::Timeline& timeline, const partition::Plan& plan,
                          const std::vector<planning::Device>& devices) {
  const auto expected = planning::computing_s(plan, devices);
  const auto stored = stored_events(timeline);
  Table table({"PARTITION", "WORKER", "PREDICTED MS", "COMPUTED MS", "DIFFERENCE"});
  double predicted_ms = 0;
  double computed_ms = 0;
  for (std::size_t i = 0; i < plan.partitions.size(); ++i) {
    const auto event = stored.find(plan.partitions[i].name.text);
    if (event == stored.end()) continue;
    const std::string worker = event->second.worker;
    const auto times = expected.find(WorkerId(worker));
    if (times == expected.end()) continue;
    const double expected_ms = times->second[i] * 1e3;
    const double ms = event->second.compute_ms.value_or(0);
    predicted_ms += expected_ms;
    computed_ms += ms;
    table.add({event->first, worker, fmt::format("{:.1f}", expected_ms), fmt::format("{:.1f}", ms),
               ms > 0 ? fmt::format("{:+.0f} %", (expected_ms / ms - 1) * 100) : "-"});
  }
  if (computed_ms <= 0) return {};
  table.add({"all", "", fmt::format("{:.1f}", predicted_ms), fmt::format("{:.1f}", computed_ms),
             fmt::format("{:+.0f} %", (predicted_ms / computed_ms - 1) * 100)});
  return table.text();
}

}  // namespace hyps::cli
