// From a source to ffmpeg's command, and from its output to a JPEG or a diagnosis.
#include <gmock/gmock.h>

#include "common/base/file.hpp"
#include "common/base/random.hpp"
#include "common/base/rate_meter.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/video/decoder.hpp"
#include "common/vision/video/diagnosis.hpp"
#include "common/vision/video/frame_parser.hpp"

namespace hyps::video {
namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::Not;

constexpr const char* kMapping =
    "[info]   Stream #0:0 -> #0:0 (hevc (native) -> rawvideo (native))\n";
constexpr const char* kKeyFrame = "[info] -1.000000\n";
constexpr const char* kMissingFrame = "[hevc @ 0x1] [error] Could not find ref with POC 19\n";

std::string description(const std::string& size, const std::string& pts = "0",
                        const std::string& colours = "color_range:tv color_space:unknown") {
  const std::string prefix = "[Parsed_showinfo_5 @ 0x1] [info] ";
  return prefix + "n:   0 pts: " + pts + " pts_time:0 pos: 0 fmt:yuv420p sar:1/1 s:" + size +
         " i:P\n" + prefix + colours + "\n";
}

// Passes both outputs in random pieces.
std::vector<Frame> parse(FrameParser& parser, std::string_view log, std::string_view pixels) {
  Random random(1);
  while (!log.empty()) {
    const std::string_view piece = log.substr(0, 1 + random.below(9));
    EXPECT_TRUE(parser.add_log(piece));
    log.remove_prefix(piece.size());
  }
  std::vector<Frame> frames;
  while (!pixels.empty() && !parser.buffer().empty()) {
    const std::size_t count =
        std::min({parser.buffer().size(), pixels.size(), 1 + random.below(4)});
    std::ranges::copy(pixels.substr(0, count), parser.buffer().begin());
    parser.commit(count);
    pixels.remove_prefix(count);
    if (auto frame = parser.take_frame()) frames.push_back(*frame);
  }
  return frames;
}

TEST(FrameParser, EachFrameHasItsOwnSizeColoursAndTime) {
  FrameParser parser(true);
  const auto frames =
      parse(parser,
            kMapping + (kKeyFrame + description("3x1", "250", "color_range:pc color_space:bt709")) +
                description("1x1", "NOPTS") + description("1x2", "86400001"),
            "abcdefgxyz1234rest");
  ASSERT_EQ(frames.size(), 3U);
  EXPECT_EQ(frames[0].image.bytes.text(), "abcdefg");
  EXPECT_TRUE(frames[0].image.is_full_range);
  EXPECT_EQ(frames[0].image.matrix, image::YuvImage::Matrix::bt709);
  EXPECT_EQ(frames[0].key_frames, 1);
  EXPECT_EQ(frames[1].image.bytes.text(), "xyz");
  EXPECT_FALSE(frames[1].image.is_full_range);
  EXPECT_EQ(frames[1].image.matrix, image::YuvImage::Matrix::bt601);
  EXPECT_EQ(frames[1].time_s, 0.25);
  EXPECT_EQ(frames[2].time_s, 86400.001);
  EXPECT_EQ(parser.log(), kMapping);
}

TEST(FrameParser, ToleratesMetadataAndInterruptedLines) {
  FrameParser parser(true);
  const auto frames = parse(parser,
                            "title: " + description("9x9") + kMapping +
                                "  Stream #0:0n:   0 pts: 40 fmt:yuv420p s:1x1 i:P , 25 fps\n\n"
                                "color_range:pcEOI missing\n color_space:bt709\n",
                            "xyz");
  ASSERT_EQ(frames.size(), 1U);
  EXPECT_TRUE(frames[0].image.is_full_range);
  EXPECT_EQ(frames[0].image.matrix, image::YuvImage::Matrix::bt709);
}

TEST(FrameParser, DropsFramesThatDependOnAMissingOne) {
  const std::string lost = kMissingFrame + description("1x1") + kKeyFrame + description("1x1");
  const std::string log = kMapping + lost + lost;
  for (const bool is_live : {true, false}) {
    FrameParser parser(is_live);
    std::string kept;
    for (const Frame& frame : parse(parser, log, "aaabbbcccddd")) {
      kept += frame.image.bytes.text();
    }
    EXPECT_EQ(kept, is_live ? "bbbddd" : "bbbcccddd");
    EXPECT_TRUE(parser.has_seen_damage());
  }
}

TEST(FrameParser, MarksACamerasFramesFromADamagedOneToTheNextKeyFrame) {
  const std::string frame = description("1x1");
  FrameParser parser(true);
  std::string marks;
  const std::string log = kMapping + (kKeyFrame + frame) + "corrupt decoded frame\n" + kKeyFrame +
                          frame + frame + kKeyFrame + frame;
  for (const Frame& one : parse(parser, log, "aaabbbcccddd")) {
    marks += one.is_damaged ? 'D' : '.';
  }
  EXPECT_EQ(marks, ".DD.");
}

TEST(FrameParser, RefusesImpossibleSizes) {
  for (const char* size : {"0x1", "99999x99999", "-4294967295x1", "1", "x"}) {
    FrameParser parser(true);
    EXPECT_FALSE(parser.add_log(kMapping + description(size))) << size;
    EXPECT_TRUE(parser.buffer().empty());
  }
}

TEST(Address, APasswordMayNotCutTheUrl) {
  for (const char* url : {"rtsp://me:a/b@cam/", "rtsp://me:#b@cam", "http://me:a@b:c?d@cam:80/"}) {
    EXPECT_FALSE(check_password(url)) << url;
  }
  for (const char* url : {"rtsp://me:a@b@cam/", "http://me:pw@cam:80/?user=a@b", "http://cam/@",
                          "http://[::1]/@", "udp://@:8888", "/opt/a://b:c/@.mp4"}) {
    EXPECT_TRUE(check_password(url)) << url;
  }
}

TEST(Address, VideosAreKnownByTheirContent) {
  std::string packets;
  for (char i = 0x10; i < 0x1b; ++i)
    packets += std::string{'G', 1, 0, i} + std::string(184, '\xff');
  EXPECT_TRUE(looks_like_video(packets.substr(100)));
  EXPECT_TRUE(looks_like_video("IMKH\1\1"));
  for (const std::string& head :
       {std::string(), std::string("RIFF....WAVE"), packets.substr(0, 200), std::string(2048, '\0'),
        std::string(2048, 'G')}) {
    EXPECT_FALSE(looks_like_video(head));
  }
}

TEST(Decoder, AFileRepeatsWhenOnlyItsKeyFramesAreDecoded) {
  const auto ffmpeg = find_ffmpeg();
  if (!ffmpeg) GTEST_SKIP() << "ffmpeg is not installed";
  const TemporaryFolder folder;
  const std::string clip = folder.path() / "clip.mp4";
  const std::string command =
      *ffmpeg + " -v error -nostdin -f lavfi -i testsrc2=64x64:r=25 -t 0.4 -g 5 -bf 2 " + clip;
  ASSERT_EQ(std::system(command.c_str()), 0);  // NOLINT(concurrency-mt-unsafe, cert-env33-c)
  const auto decoder =
      Decoder::start({.url = clip, .is_live = true, .only_key_frames = true}).value();
  for (int count = 1; count <= 6; ++count) {
    EXPECT_EQ(decoder->next(Milliseconds(30'000)).value_or(Frame()).key_frames, count);
  }
}

TEST(Device, IsAskedForMjpegAndThenForAnything) {
  const Source usb{.url = "/dev/video0",
                   .kind = Kind::device,
                   .is_live = true,
                   .fps = 0.5,
                   .max_side = 1280,
                   .asks_for_mjpeg = true};
  const auto words = command_for(usb).stages.at(0);
  const std::array wanted{"-input_format", "mjpeg", "-video_size", "1280x720", "-framerate", "1"};
  EXPECT_NE(std::search(words.begin(), words.end(), wanted.begin(), wanted.end()), words.end());
  EXPECT_FALSE(next_attempt(usb, {"", 9}));
  const Source plain = next_attempt(usb, {"Cannot find a proper format"}).value_or(usb);
  EXPECT_THAT(command_for(plain).stages.at(0), Not(Contains("-video_size")));
  const Ending module{"[video4linux2,v4l2 @ 0x1] ioctl(VIDIOC_STREAMON): Invalid argument"};
  EXPECT_FALSE(next_attempt(plain, module));
  EXPECT_THAT(diagnose(plain, module), HasSubstr("rpicam-vid"));
}

TEST(Diagnosis, BlamesTheSandboxOnlyWhereItHidesFiles) {
  const auto problem = [](const char* path, bool is_sandboxed) {
    return diagnose({.url = path, .is_sandboxed = is_sandboxed}, {"Permission denied"});
  };
  EXPECT_THAT(problem("/home/pi/a.mp4", true), HasSubstr("cannot read /home"));
  EXPECT_THAT(problem("/home/pi/a.mp4", false), HasSubstr("permission"));
  EXPECT_THAT(problem("/homework/a.mp4", true), HasSubstr("permission"));
}

TEST(Diagnosis, SuspectsAPasswordThatLooksLikeAPort) {
  EXPECT_THAT(diagnose({"rtsp://me:12/34@cam/", Kind::rtsp}, {"Failed to resolve hostname me"}),
              HasSubstr("%2F"));
}

TEST(YuvImage, KeepsItsColoursInBothRangesAndAtAnySize) {
  using Matrix = image::YuvImage::Matrix;
  struct Case {
    bool is_full_range;
    std::array<int, 3> ycbcr;
    std::array<int, 3> rgb;
    Matrix matrix = Matrix::bt601;
  };
  for (const Case& one : {Case{false, {16, 128, 128}, {0, 0, 0}},
                          {false, {255, 128, 128}, {255, 255, 255}},
                          {false, {81, 90, 240}, {255, 0, 0}},
                          {true, {29, 255, 107}, {0, 0, 255}},
                          {false, {63, 102, 240}, {255, 0, 0}, Matrix::bt709},
                          {false, {173, 42, 26}, {0, 255, 0}, Matrix::bt709},
                          {true, {18, 255, 116}, {0, 0, 255}, Matrix::bt709},
                          {false, {74, 97, 240}, {255, 0, 0}, Matrix::bt2020},
                          {false, {164, 47, 25}, {0, 255, 0}, Matrix::bt2020}}) {
    for (const int side : {1, 17, 32}) {
      image::YuvImage planes{side, side + 2, one.is_full_range, {}, one.matrix};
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
