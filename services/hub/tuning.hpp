// The scheduler's constants. They are no settings. The names in parentheses are scenarios in
// tests/sim/scenarios that get worse without the rule.
#pragma once

#include <cstdint>

#include "common/base/time.hpp"

namespace hyps::hub::tuning {

// ---- Ranking ----

// An idle preferred worker's finish time counts with this factor, so that noise does not move a
// task away from its source's worker, or onto one whose own tile is about to arrive.
inline constexpr double kPreference = 0.5;
// In a pipeline, that of a worker beside the hub counts with this one (fast_ethernet).
inline constexpr double kHubPenalty = 2;
// A worker that is this many times slower than the fastest is used only for a long backlog
// (unequal_pis, desktop_among_pis).
inline constexpr double kMaxSlowdown = 8;

// ---- Credits ----

// A stage gets twice the credits if its turnaround exceeds its computing by this factor
// (fast_ethernet).
inline constexpr double kLongTurnaround = 1.5;
// A worker's memory is at least this multiple of the inputs of its ingest and report tasks, which
// need no credits in a stream (replica_dies).
inline constexpr double kMemoryOverStepInputs = 32;

// ---- The times of tasks ----

// The latest time has this weight in a moving average, so that noise does not move tasks
// (mixed_photo_sizes).
inline constexpr double kSampleWeight = 0.25;
// The best time rises by this factor with each sample. One small image would otherwise make every
// worker seem slow for ever (thumbnails_first).
inline constexpr double kWorkDrift = 1.02;
// A worker's time expires, so that it is tried again. Each time that confirms it quadruples its
// life, up to the maximum (throttled_single_images).
inline constexpr double kMinSampleLifetimeMs = 2'000;
inline constexpr double kMaxSampleLifetimeMs = 120'000;
// Trying a slow worker with a camera frame costs only that frame (cameras_with_throttling).
inline constexpr double kMaxFrameSampleLifetimeMs = 4'000;
// A task that is slower by less than this does not make its worker slow.
inline constexpr double kNoticeableMs = 50;

// ---- Camera frames ----

// A slow worker delays all later results of a camera. Beyond this slowdown, it gets frames only if
// it adds this share of the rate (cameras_on_unequal_pis, cameras_on_two_pis).
inline constexpr double kHarmlessSlowdown = 3;
inline constexpr double kMinShareOfFrames = 0.08;
// While the hub is late, a worker this much slower than the median probably shares its processor,
// and gets no frames for this long (cameras_overload_the_hub).
inline constexpr double kSlowdownForLateHub = 1.75;
inline constexpr Milliseconds kRetryForLateHub{30'000};
// A frame leaves this much earlier than its transfer requires (cameras_on_wireless).
inline constexpr double kPrefetchMs = 25;
// So does a permit, because the hub may not look again until its next tick (cameras).
inline constexpr double kPermitMarginMs = 50;
// The estimate of a frame's round trip grows while its worker idles for more than this share of the
// computing. It moves by a bounded step, and decays with each frame (cameras_on_wireless).
inline constexpr double kToleratedIdleShare = 0.015;
inline constexpr double kMaxRoundTripStepMs = 50;
inline constexpr double kRoundTripDecay = 0.98;
// An unanswered permit holds its place for at least this long.
inline constexpr double kMinPermitMs = 500;
// A longer wait for a frame is an outage, and says nothing about its gateway's link.
inline constexpr double kMaxPermitRoundTripMs = 2000;
// A camera can catch up on this many turns (cameras_beside_a_backlog).
inline constexpr double kMaxDeficit = 3;
// A frame that is this much older costs its camera one turn (cameras_with_key_frames).
inline constexpr double kFrameAgeMsPerTurn = 1000;
// An urgent camera gets this many frames per turn, so that it confirms a new object soon.
inline constexpr double kFavouredFramesPerTurn = 4;
// A result supersedes an older frame that takes this multiple of its predicted time
// (cameras_with_throttling).
inline constexpr double kOverdueFrameFactor = 2;

// ---- Accelerators ----

// A smaller gain does not justify the power that the CPUs use.
inline constexpr double kMinGainOverAcceleratorMs = 100;
// An accelerator may compute this many frames while one is on its way.
inline constexpr double kMaxFramesAhead = 3;
// Its load is averaged over this time, which spans the gaps between frames.
inline constexpr double kBusyMemoryMs = 2000;

// ---- Failing workers ----

// A failure ranks the worker last for that partition for this long (failing_first_worker).
inline constexpr Milliseconds kFailureMemory{60'000};
// It is avoided after this many, which leaves a job two of its five attempts.
inline constexpr int kMaxFailuresInARow = 3;
// The time until its next trial doubles within these limits.
inline constexpr Milliseconds kFirstAvoidance{60'000};
inline constexpr Milliseconds kLongestAvoidance{960'000};

// A worker whose weights change this often within this time is avoided for as long. Radiation alone
// flips far fewer bits.
inline constexpr std::size_t kMaxWeightFaults = 3;
inline constexpr Milliseconds kWeightFaultMemory{86'400'000};

// ---- Background checks ----

// A worker spends at most this share of its time on checking others.
inline constexpr double kCheckShare = 0.025;
// A check waits this long for its witness to be idle.
inline constexpr Milliseconds kIdleWitnessWait{2000};
// The hub holds at most this many bytes of the checks' inputs and outputs.
inline constexpr std::uint64_t kMaxCheckBytes = 64U << 20U;

// ---- Links and images ----

// Two rates within this ratio probably have the same bottleneck (link_of_a_sole_holder_slows_down).
inline constexpr double kSimilarLinkRates = 0.7;
// A momentary peak overstates a link's rate by at most this factor.
inline constexpr std::uint64_t kPeakOverLinkRate = 4;
// The latest image has this weight in a model's mean size. The managers hear of the mean when it
// has changed by this factor, because that may cause an evaluation.
inline constexpr double kImageSizeWeight = 1.0 / 16;
inline constexpr double kMinImageSizeChange = 1.5;

}  // namespace hyps::hub::tuning
