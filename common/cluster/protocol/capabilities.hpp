// The optional features that a peer supports (FORMAT.md, "Capabilities").
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace hyps::protocol {

namespace capability {
// Workers:
inline constexpr const char* kPicture = "picture";           // Runs partitions that use @picture.
inline constexpr const char* kKeptResults = "kept-results";  // Reuses its own outputs as inputs.
inline constexpr const char* kChaining = "chaining";         // Accepts chained steps.
inline constexpr const char* kFusion = "fusion";             // Runs several partitions as one task.
inline constexpr const char* kResidentOutputs = "resident-outputs";  // See Run::shared.
inline constexpr const char* kAssignments = "assignments";           // Accepts TaskAssignment.
// Workers and hubs:
inline constexpr const char* kPalettes = "palettes";  // Reads palette-compressed chunks.
inline constexpr const char* kRegions = "regions";    // Runs plans with windows and crops.
// The worker sends HealthReport and TaskFailure once the hub has replied with its Capabilities.
inline constexpr const char* kFailureCodes = "failure-codes";
// A hub asks only a quorum of replicas. A worker accepts Reserves, and gives secure digests.
inline constexpr const char* kQuorums = "quorums";
// A worker has fp16 arithmetic. A hub keeps ModelOptions::fp16.
inline constexpr const char* kFp16 = "fp16";
// Hubs:
inline constexpr const char* kBands = "bands";  // Serves outputs that are stored in bands.
inline constexpr const char* kLiveReplanning = "live-replanning";  // Changes plans without a pause.
inline constexpr const char* kModelOptions = "model-options";      // Accepts DeployWithOptions.
inline constexpr const char* kGateways = "gateways";  // Accepts SubmitWithOptions and PutRecord.
inline constexpr const char* kOverlaps = "overlaps";  // Accepts plans whose tiles reuse overlaps.
inline constexpr const char* kLevels = "levels";  // Spot-checks and migrates uint8 feature maps.
inline constexpr const char* kOffers = "offers";  // Accepts FrameOffer and CameraReport.
inline constexpr const char* kEvents = "events";  // Accepts PutEvents.
}  // namespace capability

// A worker sends this after each Hello. The hub includes its own in HubReport and in its status.
// Receivers ignore names that they do not know.
struct Capabilities {
  std::vector<std::string> names;

  [[nodiscard]] bool has(std::string_view name) const {
    return std::find(names.begin(), names.end(), name) != names.end();
  }
  void add(std::string_view name) {
    if (!has(name)) names.emplace_back(name);
  }
  bool operator==(const Capabilities&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(names);
  }
};

// What the programs of this release can do.
Capabilities worker_capabilities();
Capabilities hub_capabilities();

}  // namespace hyps::protocol
