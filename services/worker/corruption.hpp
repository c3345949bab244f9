// Makes this process compute wrongly, for `hyps chaos corrupt`. Only a signal can turn that on.
#pragma once

#include <array>
#include <csignal>
#include <string_view>

#include "common/base/blob.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/engine/loaded_weights.hpp"

namespace hyps::worker {

// The signal kFirstCorruptionSignal + i corrupts kCorruptibleSteps[i]. These real-time signals have
// no customary meaning, so no other tool sends them.
inline constexpr std::string_view kOneWeight = "weight";
inline constexpr std::array<std::string_view, 6> kCorruptibleSteps{"all",  "ingest", "network",
                                                                   "join", "report", kOneWeight};
inline constexpr int kFirstCorruptionSignal = 50;
inline constexpr int kHealingSignal = SIGURG;  // Other processes ignore it.

void install_corruption_signals();
bool is_corrupted_on_purpose();
// Returns true once after each signal for kOneWeight.
bool take_flip_request();
// Flips a bit of the weights, which count as one sequence. REQUIRES: they have that many bits.
void flip_bit(const engine::WeightList& weights, std::uint64_t bit);
// Flips the bit of a random float that changes it most. Returns false if there are no weights.
bool flip_exponent_bit(const engine::WeightList& weights);
// Returns the output of a partition of this kind: unchanged, or well-formed but wrong.
Blob maybe_corrupted(std::string_view kind, const cnn::Value& output, Blob data);

}  // namespace hyps::worker
