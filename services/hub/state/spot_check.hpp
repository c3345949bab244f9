// What the hub remembers of jobs whose answer is known. Plain values.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "common/base/ids.hpp"
#include "common/cluster/protocol/refs.hpp"

namespace hyps::hub {

// Who made a partition's outputs.
struct Maker {
  WorkerId worker;
  std::uint64_t incarnation = 0;
  bool alone = true;  // nobody has voted on them

  // The same process.
  bool operator==(const Maker& other) const {
    return worker == other.worker && incarnation == other.incarnation;
  }
};

struct SpotCheckNote {
  enum class Outcome { right, wrong, unfinished };
  std::int64_t unix_ms = 0;
  ModelName model;
  JobId job;
  std::size_t image = 0;  // number of the known image
  Outcome outcome = Outcome::unfinished;
  std::vector<WorkerId> took_part;
  std::vector<WorkerId> liars;  // proven
  std::string detail;
};
inline constexpr std::size_t kMaxSpotCheckNotes = 64;

struct SpotChecks {
  std::map<ModelName, JobId> running;  // one at a time of a model; empty: its image is being read
  std::set<ModelName> due;             // the next job brings one, whatever is drawn
  std::deque<SpotCheckNote> notes;
};

}  // namespace hyps::hub
