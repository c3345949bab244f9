#include "common/cluster/protocol/capabilities.hpp"

#include "common/cluster/protocol/accelerators.hpp"
#include "common/cluster/protocol/large_models.hpp"
#include "common/cluster/protocol/split_streams.hpp"

namespace hyps::protocol {

Capabilities worker_capabilities() {
  return {{capability::kPicture, capability::kKeptResults, capability::kChaining,
           capability::kPalettes, capability::kFusion, capability::kResidentOutputs,
           capability::kAssignments, capability::kRegions, capability::kLargeModels,
           capability::kFailureCodes, capability::kQuorums}};
}

Capabilities hub_capabilities() {
  return {{capability::kPalettes, capability::kBands, capability::kLiveReplanning,
           capability::kModelOptions, capability::kGateways, capability::kOverlaps,
           capability::kLevels, capability::kOffers, capability::kFp16, capability::kEvents,
           capability::kRegions, capability::kLargeModels, capability::kAccelerators,
           capability::kSplitStreams, capability::kFailureCodes, capability::kQuorums}};
}

}  // namespace hyps::protocol
