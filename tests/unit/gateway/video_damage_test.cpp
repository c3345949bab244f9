#include <fmt/format.h>
#include <gtest/gtest.h>

#include <string>

#include "common/vision/video/damage.hpp"

namespace hyps::video {
namespace {

// A log has the frames I, P and B, one second apart. x is a concealed frame's message, ! flags the
// next frame, and a digit is a corrupt packet at that second. The result has a D for each damaged
// frame. The filters come last, as if the decoder ran far ahead.
std::string damaged_in(const std::string& log) {
  DamageTracker tracker(true);
  std::string marks;
  for (const char event : log) {
    if (event == 'x') {
      tracker.add_line("[h264 @ 0x1] [info] concealing 75 DC, 75 AC, 75 MV errors in P frame\n");
    } else if (event == '!') {
      tracker.add_line("[warning] corrupt decoded frame\n");
    } else if (event >= '0' && event <= '9') {
      tracker.add_line("[warning] corrupt input packet in stream 0\n");
      tracker.add_line(fmt::format("[info] demuxer+ffmpeg -> pkt_dts_time:{}\n", event));
    } else {
      tracker.add_line("[h264 @ 0x1] [error] SEI type 5 size 24 truncated at 23\n");
      tracker.add_line(fmt::format("[info] decoder -> pts_time:{} keyframe:{:d} frame_type:{}\n",
                                   marks.size(), event == 'I', std::string(" IPB").find(event)));
      marks += event;
    }
  }
  for (char& mark : marks) mark = tracker.take_frame(mark == 'I') ? 'D' : '.';
  return marks;
}

TEST(VideoDamage, LastsUntilASoundKeyFrame) {
  EXPECT_EQ(damaged_in("IPx!PPIPP"), "..DD...");
  EXPECT_EQ(damaged_in("IPx!PIP"), "..D..");
  EXPECT_EQ(damaged_in("IPx!IPPIP"), "..DDD..");
  EXPECT_EQ(damaged_in("I!III"), ".D..");
}

TEST(VideoDamage, DoesNotEndAtAKeyFrameThatWasDecodedBeforeIt) {
  EXPECT_EQ(damaged_in("IBPxIB!PIBP"), "...DDD...");
  EXPECT_EQ(damaged_in("IPxIB!PIBP"), "...DD...");
}

TEST(VideoDamage, OfAPacketBeginsWhenTheDecoderReachesIt) {
  EXPECT_EQ(damaged_in("4IPPIPPIPP"), "....DD...");
  EXPECT_EQ(damaged_in("2IPPIPPIPP"), "..DDDD...") << "the key frame may be the one with the gap";
}

TEST(VideoDamage, BeforeTheFirstFrameIsALateStart) { EXPECT_EQ(damaged_in("xxPPP"), "..."); }

}  // namespace
}  // namespace hyps::video
