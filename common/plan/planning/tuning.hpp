// The planner's constants. They are no settings. The scenarios in tests/sim/scenarios show what a
// change does.
#pragma once

#include <cstddef>

#include "common/base/time.hpp"

namespace hyps::planning::tuning {

// ---- What is assumed until it has been measured ----

// A small ARM core reaches this speed with 3x3 convolutions.
inline constexpr double kAssumedGflopsPerCore = 10;
// A JPEG photo of one megapixel has about this many bytes.
inline constexpr double kUsualPicture = 200e3;
// An SD card writes and reads this many bytes per second.
inline constexpr double kCardWriteRate = 30e6;
inline constexpr double kCardReadRate = 40e6;
// The hub runs on a Pi, which has four cores.
inline constexpr double kAssumedHubCores = 4;

// ---- What work costs, in the operations of a device's benchmark ----

// A network reads each byte of its weights once per run.
inline constexpr double kFlopsPerWeightByte = 10;
// Decoding and resizing cost this much for each byte of the result.
inline constexpr double kFlopsPerIngestedByte = 1000;
// Decoding a usual photo costs this much in a tile, or for a large input.
inline constexpr double kFlopsPerPicture = 1e9;
// A worker hashes, copies and sends each byte of a feature map.
inline constexpr double kFlopsPerMovedByte = 300;
// Weights that were displaced from memory are mapped again for each image.
inline constexpr double kFlopsPerMappedByte = 20;
// A chained step takes this share of the time of a round trip to the hub.
inline constexpr double kChainedHop = 0.05;

// ---- What a job costs the hub ----

// These are times of one core. The work is not vectorised, so no benchmark predicts it.
inline constexpr double kHubSecondsPerTask = 2e-3;
inline constexpr double kHubSecondsPerByte = 10e-9;
// Checkpoints multiply these times by this factor.
inline constexpr double kDurableFactor = 2;
// RocksDB writes again what still exists when this buffer is full.
inline constexpr double kWriteBufferBytes = 16 << 20;
// A job's records and the file system's journal add this much to its writes.
inline constexpr double kRecordBytesPerJob = 70e3;
// From this size, an image gets a file of its own, whose journal entries take this much.
inline constexpr double kImageFileBytes = 256 << 10;
inline constexpr double kJournalBytesPerImageFile = 48 << 10;
// By default, the hub keeps the images of this many finished jobs.
inline constexpr double kKeptImages = 16;
// By default, a checkpoint reaches the disk at about this age.
inline constexpr double kCheckpointSyncS = 22.5;
// In a stream, each device computes one job while the next arrives.
inline constexpr double kJobsPerDevice = 2;

// ---- The compressed size of a feature map, as a share of its size
// (tests/unit/planning/wire_test.cpp) ----

// Arbitrary floats hardly compress.
inline constexpr double kDenseSize = 0.83;
// Half of the values are zeros.
inline constexpr double kSizeAfterRelu = 0.42;
// The largest of several values is rarely zero.
inline constexpr double kSizeAfterPooling = 0.62;
// Palette compression sends one byte for each value.
inline constexpr double kEightBitSize = 0.25;
// The same holds for a decoded image.
inline constexpr double kDecodedImageSize = 0.25;
// Above this many bytes per second, compressing would take longer than it saves.
inline constexpr double kFastLinkRate = 50e6;

// ---- How much better a choice must be, as a share of the predicted time without it ----

// A smaller gain does not pay for the further hops.
inline constexpr double kWorthCutting = 0.92;
// Predictions for tiles are no more precise than this.
inline constexpr double kWorthTiling = 0.85;
// If one device is no faster for a single image, the work stays spread out.
inline constexpr double kWorthGathering = 0.99;
// A fused task may be this much slower, because it spares the hub's card.
inline constexpr double kWorthFusing = 1.1;
// A stream's plan may be this much slower if its checkpoints are smaller.
inline constexpr double kWorthSmallerCheckpoints = 1.1;
// A new plan costs an upload and its loading, and predictions are imprecise.
inline constexpr double kWorthReplacing = 0.8;
// Workers are added to make a stream faster, and copies of the old stages rarely balance.
inline constexpr double kWorthReplacingForMoreDevices = 0.95;
// Less suffices once jobs have corrected the predictions.
inline constexpr double kWorthReplacingByUncut = 0.95;
// This is kWorthReplacingByUncut times kWorthCutting.
inline constexpr double kWorthReplacingByCut = 0.87;

// ---- The extent of the searches ----

// A partition may have this many times its fair share of the devices, so that the hub can
// compensate for unequal and failing workers.
inline constexpr double kOverprovisioning = 2;
// A move or swap must relieve the busiest device to this share, so that the search ends.
inline constexpr double kWorthMoving = 0.999;
// A change of the groups of tiles must shorten the time to this share, and a change of their rows
// to the next.
inline constexpr double kWorthRegrouping = 0.97;
inline constexpr double kWorthResizing = 0.995;
// Each step multiplies or divides a tile's rows by this factor.
inline constexpr double kRowFactor = 1.15;
// The search also tries to do without the devices below a gap of this ratio in speed.
inline constexpr double kSimilarSpeeds = 0.8;
// Finer grids are slow to evaluate, and rarely make up for this factor.
inline constexpr double kHopelessGrid = 1.5;
// The limits on a stage's time that are tried differ by this factor.
inline constexpr double kIntervalStep = 1.03;
// The search for the least memory ends within this factor.
inline constexpr double kMemoryPrecision = 1.02;
// This bounds the dynamic programme that prices memory, over all its rounds.
inline constexpr double kMaxPricingSteps = 2e8;
// Its stride shrinks to this share after a round without a gain.
inline constexpr double kPricingStride = 0.85;

// ---- Learning from runs ----

// A shorter run measures the overhead of a task.
inline constexpr double kMinRunSeconds = 0.005;
// A run says nothing about the model if other programs slow its worker by more than this factor.
inline constexpr double kMaxRunSlowdown = 1.1;
// An estimate needs this many runs, and uses the latest ones up to the maximum.
inline constexpr std::size_t kMinRuns = 5;
inline constexpr std::size_t kMaxRuns = 15;
// A model's speed takes one run in this time, so that a fast model's runs span several seconds.
inline constexpr Milliseconds kSpeedSampleInterval{500};
// It changes only by this factor, because each change may cause an evaluation.
inline constexpr double kMinSpeedChange = 1.33;

}  // namespace hyps::planning::tuning
