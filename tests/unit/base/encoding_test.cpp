#include "common/base/encoding.hpp"

#include <gtest/gtest.h>

#include <string>
#include <utility>

namespace hyps {
namespace {

TEST(Hex, IsWrittenInLowerCaseAndReadInEither) {
  const std::string bytes("\0\x7f\xab\xff", 4);
  EXPECT_EQ(to_hex(bytes), "007fabff");
  EXPECT_EQ(from_hex("007fABff"), bytes);
  for (const char* malformed : {"abc", "0g", "00 1"}) EXPECT_EQ(from_hex(malformed), "");
}

TEST(Base64, FollowsTheExamplesOfRfc4648) {
  for (const auto& [bytes, text] : {std::pair("", ""), std::pair("f", "Zg=="),
                                    std::pair("fo", "Zm8="), std::pair("foobar", "Zm9vYmFy")}) {
    EXPECT_EQ(to_base64(bytes), text);
    EXPECT_EQ(from_base64(text), bytes);
  }
}

TEST(Base64, KeepsEveryByteAtEveryLength) {
  std::string bytes;
  for (int i = 0; i < 1000; ++i) {
    bytes += static_cast<char>(i * 7);
    ASSERT_EQ(from_base64(to_base64(bytes)), bytes);
  }
}

TEST(Base64, IsReadInTheFormsThatClientsSend) {
  for (const char* text : {"+/+/Zg==", "-_-_Zg", "+/+\r\n/Zg=\n=\n"})
    EXPECT_EQ(from_base64(text), "\xfb\xff\xbf\x66");
  for (const char* malformed : {"Zg==Zg==", " Zm9v", "Zm 9v", "Zm9*", "Zm9\xe4"})
    EXPECT_EQ(from_base64(malformed), "") << malformed;
}

}  // namespace
}  // namespace hyps
