// The manager's constants. They are no settings: the configuration has `settle_ms`.
#pragma once

#include "common/base/time.hpp"

namespace hyps::manager::tuning {

// A hello brings a snapshot, so this limits the delay from a lost one.
inline constexpr Milliseconds kHelloInterval{10'000};
// A decision is sent again if no snapshot has shown it within this time.
inline constexpr Milliseconds kResendInterval{3000};
// A hub that ignores a plan this often has dropped its files, so it must be prepared again.
inline constexpr int kMaxSends = 5;
// Each hello is answered, so a longer gap between two snapshots means that the hub was away.
inline constexpr Milliseconds kHubSilence{25'000};
// A transfer fails after this time without a part. A part is repeated after at most a minute.
inline constexpr Milliseconds kTransferTimeout{90'000};
// A build fails after this time without any CPU time. It may wait long for a slow SD card.
inline constexpr Milliseconds kBuildTimeout{300'000};
// The phase is reported this often. A deployment that takes less time causes no report.
inline constexpr Milliseconds kReportInterval{1000};
// The pause after a transient failure that keeps a model from serving.
inline constexpr Milliseconds kRetryInterval{10'000};
// The same for a model that serves, for which a better plan is not urgent.
inline constexpr int kRetryInCalms = 32;
// A stream is refused its plan only after this many further evaluations, because one may rest on a
// bad measurement.
inline constexpr int kSecondOpinions = 2;
// A first plan for a stream waits this long for one, as the hub does for a stream's return.
inline constexpr int kFirstStreamInCalms = 2;

// A device that comes and goes causes at most one evaluation in this time, which spares the disk.
inline constexpr int kLongestPauseInCalms = 64;
// The pause returns to its minimum after this many pauses without an evaluation.
inline constexpr int kQuietPauses = 8;

// Two speeds count as equal above this ratio. Less would not yield a plan that is 20 % better.
inline constexpr double kSimilarSpeeds = 0.75;
// The same for rates and delays of links, whose measurements vary more.
inline constexpr double kSimilarLinks = 0.5;
// Links beyond these limits are all alike, because they add little to a task's time.
inline constexpr double kFastLinkRate = 60e6;  // In bytes per second.
inline constexpr double kShortRoundTrip_s = 0.005;
inline constexpr double kShortImageTransfer_s = 0.05;

}  // namespace hyps::manager::tuning
