#include "services/hub/state/frame_load.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxGateways = 256;
constexpr Milliseconds kReportLifetime{6000};
constexpr Milliseconds kNotableLag{150};
constexpr Milliseconds kRecoveredLag{50};
constexpr Milliseconds kLateMemory{4000};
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
