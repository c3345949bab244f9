// The problems that concern a whole worker.
#pragma once

#include "common/cluster/protocol/worker.hpp"

namespace hyps::protocol {

inline const WorkerProblem kUnderVoltage{ProblemCode::under_voltage,
                                         "under-voltage: use a stronger power supply"};
inline const WorkerProblem kThermalThrottling{ProblemCode::thermal_throttling,
                                              "thermal throttling: improve the cooling"};
inline const WorkerProblem kCorruptedOnPurpose{ProblemCode::corrupted_on_purpose,
                                               "computes wrongly until `hyps chaos heal`"};

}  // namespace hyps::protocol
