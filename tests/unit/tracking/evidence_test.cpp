#include <gtest/gtest.h>

#include "common/base/random.hpp"
#include "common/vision/tracking/tracker.hpp"

namespace hyps::tracking {
namespace {

// A box stands still for an hour. It is missed in a fifth of the frames, and faint at first.
std::size_t confirmed_in_an_hour(std::uint64_t certain_percent) {
  Random random(1);
  Tracker tracker(3);
  std::set<TrackId> confirmed;
  for (int frame = 0; frame < 5 * 3600; ++frame) {
    const bool is_certain = frame > 5 && random.below(100) < certain_percent;
    const Observation box{.box = {0.4, 0.4, 0.5, 0.7},
                          .label = "person",
                          .score = is_certain ? 0.55 : 0.4,
                          .is_doubtful = !is_certain};
    tracker.update({&box, random.below(5) == 0 ? 0U : 1U}, frame / 5.0);
    for (const Track& track : tracker.tracks()) {
      if (track.is_confirmed) confirmed.insert(track.id);
    }
  }
  return confirmed.size();
}

TEST(Evidence, ABushThatOftenResemblesAPersonNeverEnters) {
  EXPECT_EQ(confirmed_in_an_hour(30), 0U);
}
TEST(Evidence, APersonWhoStandsStillEntersOnce) { EXPECT_EQ(confirmed_in_an_hour(70), 1U); }

}  // namespace
}  // namespace hyps::tracking
