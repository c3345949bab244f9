#include "services/hub/state/frame_load.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxGateways = 256;
constexpr Milliseconds kReportLifetime{6000};
constexpr Milliseconds kNotableLag{150};
constexpr Milliseconds kRecoveredLag{50};
constexpr Milliseconds kLateMemory{4000};
constexpr Milliseconds kNeedPeriod{1000};
constexpr Milliseconds kNeedMemory{12'000};  // The window of the rates, and the age of a report.
constexpr double kServedShare = 0.9;
constexpr double kTicksToAverage = 60;
constexpr double kMaxFps = 1e6;

}  // namespace

void FrameLoad::report(const std::string& gateway, const protocol::CameraReport& report,
                       Milliseconds now) {
  const auto is_rate = [](double fps) { return fps >= 0 && fps < kMaxFps; };
  if (!is_rate(report.asked_fps) || !is_rate(report.reused_fps)) return;
  if (reports_.size() < kMaxGateways || reports_.contains(gateway))
    reports_[gateway] = {report, now};
}

void FrameLoad::tick(double idle_share, bool has_backlog, Milliseconds lag, Milliseconds now) {
  if (lag > (is_hub_late(now) ? kRecoveredLag : kNotableLag)) late_until_ = now + kLateMemory;
  std::erase_if(reports_, [&](const auto& one) { return now - one.second.at > kReportLifetime; });
  idle_share_ += (idle_share - idle_share_) / kTicksToAverage;
  backlog_share_ += ((has_backlog ? 1 : 0) - backlog_share_) / kTicksToAverage;
  std::erase_if(needs_, [&](const auto& need) { return now - need.first > kNeedMemory; });
  if (needs_.empty() || now - needs_.back().first >= kNeedPeriod) {
    needs_.emplace_back(now, needed_fps(now));
  }
}

double FrameLoad::needed_fps(Milliseconds now) const {
  const protocol::CameraReport cameras = totals(now);
  return kServedShare * cameras.asked_fps - cameras.reused_fps;
}

double FrameLoad::steadily_needed_fps(Milliseconds now) const {
  double lowest = needed_fps(now);
  for (const auto& [at, fps] : needs_) lowest = std::min(lowest, fps);
  return lowest;
}

std::uint32_t FrameLoad::decoding_cores(const WorkerId& worker) const {
  for (const auto& [gateway, report] : reports_) {
    if (report.cameras.worker == worker) return report.cameras.saturated;
  }
  return 0;
}

protocol::CameraReport FrameLoad::totals(Milliseconds now) const {
  protocol::CameraReport totals{.asked_fps = published_.per_second(now)};
  for (const auto& [gateway, report] : reports_) {
    totals.asked_fps += report.cameras.asked_fps;
    totals.reused_fps += report.cameras.reused_fps;
    totals.skipping += report.cameras.skipping;
  }
  return totals;
}

}  // namespace hyps::hub
