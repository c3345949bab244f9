// The replication that a model's settings ask for.
#pragma once

#include "common/base/result.hpp"
#include "common/cluster/protocol/model_spec.hpp"
#include "common/plan/partition/replication.hpp"

namespace hyps::planning {

// Errors: invalid.
inline Result<partition::Replication> wanted_replication(const protocol::ModelSpec& spec) {
  using enum partition::Replication::Mode;
  for (const auto mode : {majority, all, first, standby}) {
    if (spec.replica_mode != to_string(mode)) continue;
    const int smallest = mode == standby ? 1 : spec.replicas / 2 + 1;
    const partition::Replication wanted{mode, spec.replicas,
                                        spec.quorum == 0 ? smallest : spec.quorum};
    HYPS_CHECK(check(wanted));
    return spec.replicas > 1 ? wanted : partition::Replication();
  }
  return invalid("there is no replica mode '" + spec.replica_mode + "'");
}

}  // namespace hyps::planning
