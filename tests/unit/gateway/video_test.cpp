// From ffmpeg's output to a JPEG.
#include <gmock/gmock.h>

#include "common/base/random.hpp"
#include "common/base/rate_meter.hpp"
#include "common/image/image.hpp"
#include "common/video/frame_parser.hpp"

namespace hyps::video {
namespace {

bool feed(FrameParser& parser, std::string_view bytes, Random& random, std::vector<Frame>& frames) {
  while (!bytes.empty()) {
    const std::size_t count = std::min({parser.buffer().size(), bytes.size(), 1 + random.below(9)});
    std::ranges::copy(bytes.substr(0, count), parser.buffer().begin());
    if (!parser.commit(count)) return false;
    bytes.remove_prefix(count);
    if (auto frame = parser.take_frame()) frames.push_back(*frame);
  }
  return true;
}

TEST(FrameParser, ReadsFramesOfOddSizesInAnyPieces) {
  Random random(1);
  FrameParser parser;
  std::vector<Frame> frames;
  parser.add_log("-1.000000\n0.25");
  parser.add_log("0000\n[rtsp] 401 Unauthorized\nnan\n");
  ASSERT_TRUE(feed(parser, "YUV4MPEG2 W3 H1 F25:1 XCOLORRANGE=FULL\nFRAME\nabcdefgFRAME\nFRAME\nx",
                   random, frames));
  ASSERT_EQ(frames.size(), 2U);
  EXPECT_EQ(frames[0].image.bytes.text(), "abcdefg");
  EXPECT_EQ(frames[1].image.bytes.text(), "FRAME\nx");
  EXPECT_TRUE(frames[0].image.is_full_range);
  EXPECT_EQ(frames[0].time_s, 0.25);
  EXPECT_EQ(frames[0].key_frames, 1);
  EXPECT_EQ(parser.log(), "[rtsp] 401 Unauthorized\n");
}

TEST(FrameParser, RefusesMalformedStreams) {
  Random random(1);
  for (const std::string& bytes :
       {std::string(999, 'x'), std::string("Y W0 H1\n"), std::string("Y W99999 H99999\n"),
        std::string("Y W-4294967295 H1\n"), std::string("Y W1 H1\nOTHER\nabc")}) {
    FrameParser parser;
    std::vector<Frame> frames;
    EXPECT_FALSE(feed(parser, bytes, random, frames)) << bytes;
  }
}

TEST(YuvImage, KeepsItsColoursInBothRangesAndAtAnySize) {
  struct Case {
    bool is_full_range;
    std::array<int, 3> ycbcr;
    std::array<int, 3> rgb;
  };
  for (const Case& one : {Case{false, {16, 128, 128}, {0, 0, 0}},
                          {false, {255, 128, 128}, {255, 255, 255}},
                          {false, {81, 90, 240}, {255, 0, 0}},
                          {true, {29, 255, 107}, {0, 0, 255}}}) {
    for (const int side : {1, 17, 32}) {
      image::YuvImage planes{side, side + 2, one.is_full_range, {}};
      planes.bytes = Blob::of(std::string(planes.luma_size(), static_cast<char>(one.ycbcr[0])) +
                              std::string(planes.chroma_size(), static_cast<char>(one.ycbcr[1])) +
                              std::string(planes.chroma_size(), static_cast<char>(one.ycbcr[2])));
      const image::Image decoded = image::decode(Blob::of(to_jpeg(planes).value())).value();
      ASSERT_EQ(decoded.rgb.size(), 3 * planes.luma_size());
      for (std::size_t i = 0; i < decoded.rgb.size(); ++i)
        ASSERT_NEAR(decoded.rgb[i], one.rgb[i % 3], 3);
    }
  }
  EXPECT_FALSE(to_jpeg(image::YuvImage{2, 2, false, Blob::of(std::string("short"))}));
}

TEST(RateMeter, IsRightFromTheStartAndFallsToZero) {
  RateMeter meter;
  for (int ms = 0; ms <= 30'000; ms += 200) {
    meter.add(Milliseconds(ms));
    if (ms >= 1000) {
      ASSERT_NEAR(meter.per_second(Milliseconds(ms)), 5, 0.11) << ms;
    }
  }
  EXPECT_EQ(meter.per_second(Milliseconds(40'000)), 0);
}

}  // namespace
}  // namespace hyps::video
