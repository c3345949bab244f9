// What motion gating saves and misses on a recording.
#pragma once

#include <functional>
#include <string>

#include "common/base/blob.hpp"

namespace hyps::bench {

struct Gated {
  double computed_share = 0;
  double agreeing_share = 0;  // These frames have the same verdict as without gating.
};

// Plays the video through the gateway's sampler in virtual time. A result takes half a second.
Gated replay_gated(const std::string& video, double fps,
                   const std::function<bool(const Blob& jpeg)>& verdict_of);

}  // namespace hyps::bench
