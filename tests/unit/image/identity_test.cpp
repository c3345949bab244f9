#include "common/vision/image/identity.hpp"

#include <gtest/gtest.h>

namespace hyps::image {
namespace {

TEST(Identities, TheDigestIsThatOfTheFileAndTheKeysAreAtTheTopLevel) {
  const std::string file = "P6 1 1 255 abc and some more bytes";
  const std::string text = "UDYgMSAxIDI1NSBhYmMgYW5kIHNvbWUgbW9yZSBieXRlcw==";
  const Identity plain = identify(Blob::of(file));
  EXPECT_EQ(identify(Blob::of(text)).sha256, plain.sha256);
  const Identity wrapped = identify(Blob::of(R"({"camera": {"name": "no"}, "job-id": 17, "x": [")" +
                                             text + R"("], "name": "é.jpg"})"));
  EXPECT_EQ(wrapped.sha256, plain.sha256);
  EXPECT_EQ(wrapped.name, "é.jpg");
  EXPECT_EQ(wrapped.job_id, "17");
  for (const std::string& other :
       {std::string(R"({"name": {"a": "b"}, "c": "d"})"), std::string(R"(["name", "a"])"),
        std::string(R"({"name": )"), std::string(1'000'000, '[') + R"("name")"})
    EXPECT_EQ(identify(Blob::of(other)).name, "");
}

}  // namespace
}  // namespace hyps::image
