#include "common/cluster/protocol/capabilities.hpp"

namespace hyps::protocol {

Capabilities worker_capabilities() {
  return {{capability::kPicture, capability::kKeptResults, capability::kChaining,
           capability::kPalettes, capability::kFusion, capability::kResidentOutputs,
           capability::kAssignments, capability::kRegions}};
}

Capabilities hub_capabilities() {
  return {{capability::kPalettes, capability::kBands, capability::kLiveReplanning,
           capability::kModelOptions, capability::kGateways, capability::kOverlaps,
           capability::kLevels, capability::kOffers, capability::kFp16, capability::kEvents,
           capability::kRegions}};
}

}  // namespace hyps::protocol
