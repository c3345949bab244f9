// A photo becomes a model's input in little memory, with the bits that the whole picture gives.
#include <gmock/gmock.h>
#include <sys/resource.h>

#include <csignal>
#include <cstdlib>
#include <fstream>

#include "common/base/file.hpp"
#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

using ::testing::HasSubstr;
using testing::Jpeg;
using testing::jpeg_of;
using testing::noise;
using testing::Png;
using testing::png_of;
using testing::ppm_of;
using testing::smooth;
using testing::webp_of;
using testing::with_exif;

const cnn::Value kSmallInput{"data", cnn::DType::f32, {1, 3, 16, 16}};

std::vector<std::string> files_of(const Image& picture) {
  std::vector<std::string> files{ppm_of(picture), webp_of(picture, false), webp_of(picture, true)};
  for (const Jpeg kind : {Jpeg::colour, Jpeg::progressive, Jpeg::gray, Jpeg::cmyk}) {
    files.push_back(jpeg_of(picture, kind));
  }
  for (const Png kind :
       {Png::rgb, Png::rgba, Png::gray1, Png::palette, Png::rgb16, Png::interlaced}) {
    files.push_back(png_of(picture, kind));
  }
  return files;
}

TEST(Streaming, GivesTheInputOfTheWholePicture) {
  Preprocess settings;
  settings.size = 20;
  for (const auto& [width, height] : {std::pair{1, 1}, {17, 16}, {65, 33}, {7, 130}, {640, 3}}) {
    for (const std::string& file : files_of(noise(width, height, 1))) {
      const Blob bytes = Blob::copy_of(file);
      const auto whole = decode(bytes);
      ASSERT_TRUE(whole.ok()) << whole.error().message;
      const auto expected = preprocess(*whole, settings, kSmallInput);
      const auto streamed = preprocess(bytes, settings, kSmallInput);
      ASSERT_TRUE(expected.ok() && streamed.ok());
      EXPECT_EQ(streamed->tensor.data, expected->data) << file.substr(0, 4);
    }
  }
}

// TMPDIR for as long as this lives.
class TemporaryFiles {
 public:
  explicit TemporaryFiles(const std::string& folder) {
    ::setenv("TMPDIR", folder.c_str(), 1);  // NOLINT(concurrency-mt-unsafe): one thread
  }
  ~TemporaryFiles() { ::unsetenv("TMPDIR"); }  // NOLINT(concurrency-mt-unsafe)
  TemporaryFiles(const TemporaryFiles&) = delete;
  TemporaryFiles& operator=(const TemporaryFiles&) = delete;
};

// Without its last scans libjpeg guesses what is missing, from the blocks around each.
std::string without_last_scans(const std::string& progressive) {
  std::size_t end = progressive.size();
  for (int scan = 0; scan < 5; ++scan) end = progressive.rfind("\xff\xda", end - 1);
  return progressive.substr(0, progressive.rfind("\xff\xc4", end)) + "\xff\xd9";
}

void expect_same_with_little_memory(const std::string& file) {
  const Blob bytes = Blob::copy_of(file);
  const auto whole = decode(bytes);
  ASSERT_TRUE(whole.ok()) << whole.error().message;
  const auto in_parts = decode(bytes, 3 * whole->width * whole->height);
  ASSERT_TRUE(in_parts.ok()) << in_parts.error().message;
  EXPECT_EQ(in_parts->rgb, whole->rgb) << whole->width << "x" << whole->height;
}

TEST(Streaming, OfAProgressiveJpegIsTheSameFromATemporaryFile) {
  const TemporaryFolder folder;
  const TemporaryFiles files(folder.path());
  for (const auto& [width, height] : {std::pair{1, 1}, {64, 64}, {333, 217}, {8, 500}}) {
    const std::string whole = jpeg_of(noise(width, height, 2), Jpeg::progressive);
    expect_same_with_little_memory(whole);
    expect_same_with_little_memory(without_last_scans(whole));
  }
  EXPECT_TRUE(std::filesystem::is_empty(folder.path()));
}

TEST(Streaming, OfALossyWebpIsTheSameInParts) {
  for (const auto& [width, height] : {std::pair{1, 1}, {90, 64}, {33, 65}, {64, 250}, {7, 1001}}) {
    expect_same_with_little_memory(webp_of(noise(width, height, 3), false));
  }
}

TEST(Streaming, SaysWhereNoTemporaryFileCanBeMade) {
  const TemporaryFiles files("/nowhere");
  const Blob photo = Blob::of(jpeg_of(noise(64, 48, 2), Jpeg::progressive));
  EXPECT_TRUE(decode(photo).ok()) << "in memory";
  const auto refused = decode(photo, 64 * 48 * 3);
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().kind, ErrorKind::io) << "another machine may have one";
  EXPECT_THAT(refused.error().message, HasSubstr("a temporary file in /nowhere"));
  EXPECT_THAT(refused.error().message, HasSubstr("TMPDIR"));
}

// A file may not grow beyond `bytes` as long as this lives.
class LargestFile {
 public:
  explicit LargestFile(rlim_t bytes) {
    ::getrlimit(RLIMIT_FSIZE, &before_);
    const rlimit smaller{bytes, before_.rlim_max};
    ::setrlimit(RLIMIT_FSIZE, &smaller);
    handler_ = std::signal(SIGXFSZ, SIG_IGN);
  }
  ~LargestFile() {
    ::setrlimit(RLIMIT_FSIZE, &before_);
    std::signal(SIGXFSZ, handler_);
  }
  LargestFile(const LargestFile&) = delete;
  LargestFile& operator=(const LargestFile&) = delete;

 private:
  rlimit before_{};
  void (*handler_)(int) = nullptr;
};

TEST(Streaming, SaysWhyATemporaryFileFailed) {
  const Blob photo = Blob::of(jpeg_of(noise(64, 48, 2), Jpeg::progressive));
  const auto refused = [&photo] {
    const LargestFile limit(1000);
    return decode(photo, 64 * 48 * 3);
  }();
  ASSERT_FALSE(refused.ok());
  EXPECT_EQ(refused.error().kind, ErrorKind::io);
  EXPECT_THAT(refused.error().message, HasSubstr("its temporary file failed: File too large"));
}

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
// In KB, from /proc; -1 where it does not say.
int memory(const std::string& kind) {
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with(kind)) return std::stoi(line.substr(kind.size() + 1));
  }
  return -1;
}

TEST(Streaming, TakesLittleMemoryForALargePhoto) {
  constexpr int kMost = 4'000'000;
  const Image picture = smooth(2400, 1800);
  Preprocess settings;
  settings.upright = true;
  for (const int orientation : {1, 6}) {
    for (const Jpeg kind : {Jpeg::colour, Jpeg::progressive}) {
      const Blob photo = Blob::of(with_exif(jpeg_of(picture, kind), testing::exif_of(orientation)));
      std::ofstream peaks("/proc/self/clear_refs");
      if (!(peaks << "5" << std::flush)) GTEST_SKIP() << "Linux does not let the peak begin anew";
      const int before = memory("VmRSS");
      const auto prepared = preprocess(photo, settings, kSmallInput, kMost);
      const int peak = memory("VmHWM");
      ASSERT_TRUE(prepared.ok()) << prepared.error().message;
      EXPECT_LE(peak - before, kMost / 1000) << "13 MB of pixels, as many of coefficients";
    }
  }
}
#endif

TEST(Streaming, RefusesFromTheHeaderWhatNeedsTheWholePicture) {
  const Image picture = smooth(300, 200);
  for (const auto& [file, needed] :
       {std::pair{png_of(picture, Png::interlaced), 180'000}, {webp_of(picture, true), 420'000}}) {
    const auto refused = preprocess(Blob::copy_of(file), Preprocess{}, kSmallInput, needed);
    ASSERT_FALSE(refused.ok());
    EXPECT_THAT(refused.error().message, HasSubstr("the image has 300x200 pixels and needs 0."));
    EXPECT_TRUE(preprocess(Blob::copy_of(file), Preprocess{}, kSmallInput, needed + 20'000).ok());
  }
}

}  // namespace
}  // namespace hyps::image
