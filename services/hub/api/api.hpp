// What the API's handlers share. They read the core's state, and cannot change it.
#pragma once

#include "services/hub/api/alerts.hpp"
#include "services/hub/api/backup.hpp"
#include "services/hub/api/camera_events.hpp"
#include "services/hub/api/client_records.hpp"
#include "services/hub/api/home_assistant.hpp"
#include "services/hub/api/incidents.hpp"
#include "services/hub/api/stills.hpp"
#include "services/hub/state/allowance.hpp"

namespace hyps::hub {

struct Api {
  const State& state;
  Io& io;
  HomeAssistant home_assistant;
  Backups backups{state, io};
  ClientRecords records{io};
  CameraEvents events{state, io};
  Incidents incidents{state, io};
  Alerts alerts{state, io};
  Stills stills{state, io};
  static constexpr std::int64_t kQueryBurstSeconds = 4;
  Allowance queries_by_topic{kQueryBurstSeconds};
  Allowance queries_by_kind{kQueryBurstSeconds};
  Milliseconds next_status{0};
  bool status_has_frames = false;
};

}  // namespace hyps::hub
