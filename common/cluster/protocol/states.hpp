// The states and events that the hub reports (docs/API.md).
#pragma once

#include "common/base/enum_names.hpp"

namespace hyps::protocol {

// Only the command line uses the last two, for images that have no outcome from the hub.
enum class JobState : std::uint8_t {
  none,
  waiting,
  running,
  done,
  failed,
  superseded,
  refused,
  unanswered,
  not_sent,
};
constexpr auto enum_names(JobState /*state*/) {
  return std::array{"",           "waiting", "running",    "done",    "failed",
                    "superseded", "refused", "unanswered", "not sent"};
}
constexpr bool is_unfinished(JobState state) {
  return state == JobState::waiting || state == JobState::running;
}

enum class EventKind : std::uint8_t {
  none,
  accepted,
  started,
  stored,
  vote,
  recovered,
  resumed,
  answered,
  superseded,
  failed,
};
constexpr auto enum_names(EventKind /*kind*/) {
  return std::array{"",          "accepted", "started",  "stored",     "vote",
                    "recovered", "resumed",  "answered", "superseded", "failed"};
}
constexpr bool ends_job(EventKind kind) { return kind >= EventKind::answered; }

enum class ModelState : std::uint8_t { none, waiting, ready, failed };
constexpr auto enum_names(ModelState /*state*/) {
  return std::array{"", "waiting", "ready", "failed"};
}

// What a model in the state `waiting` waits for. Only a change of the workers ends the last.
enum class ModelWait : std::uint8_t { nothing, plan, workers, larger_workers };
constexpr auto enum_names(ModelWait /*wait*/) {
  return std::array{"", "plan", "workers", "larger_workers"};
}

enum class CameraState : std::uint8_t { unknown, starting, online, failed, off };
constexpr auto enum_names(CameraState /*state*/) {
  return std::array{"unknown", "starting", "online", "failed", "off"};
}

enum class AcceleratorState : std::uint8_t { starting, unreachable, trial, serving, set_aside };
constexpr auto enum_names(AcceleratorState /*state*/) {
  return std::array{"starting", "unreachable", "trial", "serving", "set_aside"};
}

}  // namespace hyps::protocol
