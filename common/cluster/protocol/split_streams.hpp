// The capability that efficient streams through a split model need.
#pragma once

namespace hyps::protocol::capability {

// A hub accepts a V-partition that decodes the image, and copies of a partition that is voted on.
inline constexpr const char* kSplitStreams = "split-streams";

}  // namespace hyps::protocol::capability
