#include "common/base/text.hpp"

#include <gtest/gtest.h>

#include "common/base/file.hpp"
#include "common/base/printable.hpp"

namespace hyps {
namespace {

using namespace std::string_view_literals;

std::string text_of(std::string_view bytes) {
  const auto text = plain_text(bytes);
  return text.ok() ? *text : "refused: " + text.error().message;
}

TEST(PlainText, IsTheSameHoweverItWasSaved) {
  const std::string plain = "Käse\n€ 😀\n";
  EXPECT_EQ(text_of(plain), plain);
  EXPECT_EQ(text_of("\xef\xbb\xbf" + plain), plain);
  EXPECT_EQ(text_of("Käse\r\n€ 😀\r\n"), plain);
  EXPECT_EQ(text_of("Käse\r€ 😀\r"), plain);
  EXPECT_EQ(text_of("\xff\xfeK\0\xe4\0s\0e\0\n\0\xac\x20 \0\x3d\xd8\x00\xde\n\0"sv), plain);
  EXPECT_EQ(text_of("\xfe\xff\0K\0\xe4\0s\0e\0\n\x20\xac\0 \xd8\x3d\xde\x00\0\n"sv), plain);
  EXPECT_EQ(text_of("K\0\xe4\0s\0e\0\n\0"sv), "Käse\n") << "no byte order mark";
  EXPECT_EQ(text_of("\0K\0\xe4\0s\0e\0\n"sv), "Käse\n");
  EXPECT_EQ(text_of("K\xe4se \x80 \x93x\x94"), "Käse € “x”") << "Windows-1252";
  EXPECT_EQ(text_of(""), "");
}

TEST(PlainText, IsNoneOfWhatIsNoText) {
  for (const std::string_view bytes :
       {"\x89PNG\r\n\x1a\n\0\0\0\rIHDR"sv, "\xff\xfe\0"sv, "\xff\xfe\0\xdc"sv, "a\0\0\0b\0\0\0"sv,
        "K\xe4se \x81"sv, "\xff\xfe\x3d\xd8"sv}) {
    EXPECT_EQ(text_of(bytes).rfind("refused: the text is not UTF-8", 0), 0U) << bytes;
  }
}

TEST(PlainText, OfAFileNamesTheFile) {
  const TemporaryFolder folder;
  const auto file = folder.path() / "labels.txt";
  ASSERT_TRUE(write_file(file, "a\r\nb"sv).ok());
  EXPECT_EQ(*read_text_file(file, 100), "a\nb");
  ASSERT_TRUE(write_file(file, "a\0\0"sv).ok());
  const auto refused = read_text_file(file, 100);
  ASSERT_FALSE(refused.ok());
  EXPECT_NE(refused.error().message.find("labels.txt"), std::string::npos);
}

TEST(Printable, EscapesControlCharactersAndInvalidUtf8) {
  EXPECT_EQ(printable("Haustür 猫.jpg"), "Haustür 猫.jpg");
  EXPECT_EQ(printable("\x1b[2J\n\x7f\xc2\x9b\xff\xe2\x82"),
            R"(\x1b[2J\x0a\x7f\xc2\x9b\xff\xe2\x82)");
  EXPECT_EQ(printable("a\r\n", "\n"), "a\\x0d\n");
}

}  // namespace
}  // namespace hyps
