#include "common/vision/image/payload.hpp"

#include <gmock/gmock.h>

#include "tests/unit/image/pictures.hpp"

namespace hyps::image {
namespace {

std::vector<std::string> frames_in(const std::string& bytes) {
  std::vector<std::string> frames;
  for (const Blob& frame : split_jpegs(Blob::copy_of(bytes))) frames.emplace_back(frame.text());
  return frames;
}

TEST(Payload, SplitsFramesButNotThumbnailsOrAuxiliaryImages) {
  using std::string_literals::operator""s;
  const std::string plain = testing::jpeg_of(testing::noise(16, 16, 1), testing::Jpeg::progressive);
  const std::string mpf = "\xff\xd8\xff\xe2\0\x12MPF\0\xb0\x01\0\x04\0\0\0\x01\0\0\0\x02"s;
  const std::vector<std::string> frames{
      plain + std::string(5000, '\0'), testing::with_exif(plain, plain),
      mpf + plain.substr(2) + plain,   plain.substr(0, plain.size() - 4),
      plain + "\r\n--frame\r\n\r\n",   plain};
  std::string stream;
  for (const std::string& frame : frames) stream += frame;
  EXPECT_EQ(frames_in(stream), frames);
  for (std::size_t size = 0; size < plain.size(); ++size) {
    EXPECT_EQ(frames_in(frames[2].substr(0, size)).size(), 1U);
  }
}

TEST(Payload, LeavesTextThatIsNotAnImage) {
  for (const char* text : {"", "data:", "data:,", "====", "aGVsbG8=", "/9j/!"}) {
    EXPECT_EQ(without_base64(Blob::copy_of(text)).text(), text);
  }
}

TEST(Payload, FindsTheOnlyImageInItsWrapping) {
  const std::string rest(40, 'A');
  const std::string text = "/9j/" + rest;
  const Blob file = without_base64(Blob::copy_of(text));
  ASSERT_EQ(file.size(), 33U);
  for (const std::string& wrapped :
       {text + '\0', '"' + text + '"', "data:image/jpeg;base64,%2F9j%2f" + rest,
        R"( {"a": "\"", "b": [{"image": "\/9j\u002F\n)" + rest + R"("}]})"}) {
    EXPECT_EQ(without_base64(Blob::copy_of(wrapped)), file) << wrapped;
  }
  const std::string two = "[\"" + text + "\",\"" + text + "\"]";
  for (const std::string& other : {two, "{\"" + rest + "\\", text + "%2", std::string("\"")}) {
    EXPECT_EQ(without_base64(Blob::copy_of(other)).text(), other);
  }
}

}  // namespace
}  // namespace hyps::image
