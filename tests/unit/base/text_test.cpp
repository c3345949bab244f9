#include "common/base/text.hpp"

#include <gmock/gmock.h>

#include "common/base/file.hpp"
#include "common/base/printable.hpp"
#include "common/base/utf8.hpp"

namespace hyps {
namespace {

using namespace std::string_view_literals;
using testing::HasSubstr;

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
  EXPECT_EQ(text_of(""), "");
}

TEST(PlainText, SaysWhyItRefusesOtherBytes) {
  EXPECT_EQ(
      text_of("Brot\r\nK\xe4se \x80"),
      "refused: line 2 is not UTF-8, but perhaps Windows-1252 (ANSI); save the text as UTF-8");
  for (const std::string_view bytes :
       {"K\0\xe4\0s\0e\0\n\0"sv, "\0K\0\xe4\0s\0e\0\n"sv, "\x89PNG\r\n\x1a\n\0\0\0\rIHDR"sv,
        "a\0\0\0b\0\0\0"sv, "\xff\xfe\0\0x\0\0\0"sv}) {
    EXPECT_THAT(text_of(bytes), HasSubstr("binary, or UTF-16 without a byte order mark"));
  }
  for (const std::string_view bytes : {"\xff\xfe\0"sv, "\xff\xfe\0\xdc"sv, "\xff\xfe\x3d\xd8"sv}) {
    EXPECT_THAT(text_of(bytes), HasSubstr("damaged UTF-16"));
  }
}

TEST(Utf8, HasNoSurrogatesOverlongFormsOrTruncatedCharacters) {
  for (const std::string bytes : {"\xed\xa0\x80", "\xc0\xaf", "\xe0\x80\xaf", "\xf0\x80\x80\xaf",
                                  "\xf4\x90\x80\x80", "\xe2\x82", "\x80"}) {
    EXPECT_EQ(valid_utf8_length("ä" + bytes), 2U);
    EXPECT_THAT(text_of(bytes), HasSubstr("line 1 is not UTF-8"));
    EXPECT_THAT(text_of("\xef\xbb\xbf" + bytes), HasSubstr("line 1 is not UTF-8"));
    EXPECT_EQ(printable(bytes).size(), 4 * bytes.size());
  }
}

TEST(Utf8, IsMeasuredInColumns) {
  EXPECT_EQ(displayed_width("Käse…"), 5U);
  EXPECT_EQ(displayed_width("前门 😀"), 7U);
  EXPECT_EQ(displayed_width("e\u0301\xff"), 2U);
  EXPECT_EQ(cut_to_width("a前门", 4), "a前");
  EXPECT_EQ(cut_to_width("a前门", 5), "a前门");
  EXPECT_EQ(cut_to_width("e\u0301x", 1), "e\u0301");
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
            R"(\x1b[2J\x0a\u007f\u009b\xff\xe2\x82)");
  EXPECT_EQ(printable("a\r\n", "\n"), "a\\x0d\n");
}

}  // namespace
}  // namespace hyps
