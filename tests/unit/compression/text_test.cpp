#include "common/base/compression/text.hpp"

#include <gtest/gtest.h>

namespace hyps::compression {
namespace {

TEST(Text, IsCompressedOnlyIfThatSavesSpace) {
  EXPECT_FALSE(compress_text(""));
  EXPECT_FALSE(compress_text("short"));
  const std::string text(1000, 'a');
  const std::string frame = compress_text(text).value();
  EXPECT_LT(frame.size(), 100U);
  EXPECT_EQ(decompress_text(frame, text.size()), text);
}

TEST(Text, AnOversizedOrTruncatedFrameIsRefused) {
  const std::string frame = compress_text(std::string(1000, 'a')).value();
  EXPECT_FALSE(decompress_text(frame, 999));
  for (std::size_t size = 0; size < frame.size(); ++size) {
    EXPECT_FALSE(decompress_text(frame.substr(0, size), 1000)) << size;
  }
}

}  // namespace
}  // namespace hyps::compression
