// How many camera frames the cluster is asked for and computes, and how busy its parts are.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "common/base/rate_meter.hpp"
#include "common/cluster/protocol/client.hpp"

namespace hyps::hub {

class FrameLoad {
 public:
  // A frame that no gateway includes in its report.
  void note_published(Milliseconds now) { published_.add(now); }
  void note_computed(Milliseconds now) { computed_.add(now); }
  void report(const std::string& gateway, const protocol::CameraReport& report, Milliseconds now);
  void tick(double idle_share, bool has_backlog, Milliseconds lag, Milliseconds now);

  // Of all gateways and publishers.
  [[nodiscard]] protocol::CameraReport totals(Milliseconds now) const;
  [[nodiscard]] double computed_fps(Milliseconds now) const { return computed_.per_second(now); }
  // The rate to compute so that nearly all frames get a result.
  [[nodiscard]] double needed_fps(Milliseconds now) const;
  // Its minimum over the period that computed_fps() averages. That average trails a new camera.
  [[nodiscard]] double steadily_needed_fps(Milliseconds now) const;
  // The share of the last seconds in which workers had no task.
  [[nodiscard]] double idle_share() const { return idle_share_; }
  // The share of the last seconds in which messages waited for the hub's thread.
  [[nodiscard]] double backlog_share() const { return backlog_share_; }
  // The cores of this worker's machine that video decoders use up.
  [[nodiscard]] std::uint32_t decoding_cores(const WorkerId& worker) const;
  // Whether the hub has recently been reading its messages late.
  [[nodiscard]] bool is_hub_late(Milliseconds now) const { return now < late_until_; }

 private:
  struct Report {
    protocol::CameraReport cameras;
    Milliseconds at{0};
  };
  RateMeter published_;
  RateMeter computed_;
  std::map<std::string, Report> reports_;
  std::deque<std::pair<Milliseconds, double>> needs_;  // needed_fps(), once per second.
  double idle_share_ = 1;
  double backlog_share_ = 0;
  Milliseconds late_until_{0};
};

}  // namespace hyps::hub
