// Text in a webhook's headers.
#include "common/vision/webhook/header_text.hpp"

#include <gtest/gtest.h>

#include "common/vision/webhook/post.hpp"

namespace hyps::webhook {
namespace {

TEST(HeaderText, EncodesWhatAServerWouldReadAsOtherText) {
  EXPECT_EQ(header_text("Front door = 1?"), "Front door = 1?");
  EXPECT_EQ(header_text("ü\n"), "=?UTF-8?Q?=C3=BC=0A?=");
  EXPECT_EQ(header_text("a=?"), "=?UTF-8?Q?=61=3D=3F?=");
  EXPECT_EQ(header_text(" a"), "=?UTF-8?Q?=20=61?=");
  EXPECT_EQ(header_text("a "), "=?UTF-8?Q?=61=20?=");
}

TEST(HeaderText, ATitleThatLooksEncodedIsEncoded) {
  EXPECT_EQ(
      post_of({"=?UTF-8?Q?x?=", "a sentence", "1", "{}"}, "plain", "http://server/").headers.at(0),
      "Title: =?UTF-8?Q?=3D=3F=55=54=46=2D=38=3F=51=3F=78=3F=3D?=");
}

}  // namespace
}  // namespace hyps::webhook
