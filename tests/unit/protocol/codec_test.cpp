#include "common/cluster/protocol/codec.hpp"

#include <gmock/gmock.h>

#include <array>
#include <map>

#include "tests/unit/protocol/samples.hpp"

namespace hyps::protocol {
namespace {

using test::framed;
using test::sample_task;
using test::samples;

// The example of FORMAT.md is the golden frame.
std::string bytes_of_hex(std::string_view hex) {
  std::string bytes;
  std::string digits;
  for (const char c : hex) {
    if (c != ' ' && c != '\n') digits += c;
    if (digits.size() < 2) continue;
    bytes += static_cast<char>(std::stoi(digits, nullptr, 16));
    digits.clear();
  }
  return bytes;
}

template <typename T>
ErrorKind kind_of(const Result<T>& result) {
  EXPECT_FALSE(result.ok());
  return result.ok() ? ErrorKind::io : result.error().kind;
}

constexpr std::size_t kTypes = std::variant_size_v<Message::variant>;

class EveryMessage : public testing::TestWithParam<std::size_t> {};

TEST_P(EveryMessage, comes_back_as_it_was) {
  const Message message = samples().at(GetParam());
  ASSERT_EQ(message.index(), GetParam()) << "the sample of this type is missing";
  const auto decoded = decode(encode(message));
  ASSERT_TRUE(decoded.ok()) << decoded.error().message;
  EXPECT_TRUE(*decoded == message);
}

// Fits any field.
struct Anything {
  template <typename T>
  operator T() const;  // NOLINT(google-explicit-constructor)
};

template <typename T, typename... Fields>
constexpr std::size_t fields_of() {
  if constexpr (requires { T{Fields{}..., Anything{}}; }) {
    return fields_of<T, Fields..., Anything>();
  } else {
    return sizeof...(Fields);
  }
}

struct FieldCounter {
  std::size_t fields = 0;
  template <typename... Fields>
  void operator()(const Fields&...) {
    fields = sizeof...(Fields);
  }
};

TEST_P(EveryMessage, travels_with_all_its_fields) {
  Message message = samples().at(GetParam());
  std::visit(
      [](auto& content) {
        FieldCounter serialized;
        content.serialize(serialized);
        EXPECT_EQ(serialized.fields, fields_of<std::decay_t<decltype(content)>>());
      },
      message);
}

// Programs of one version must understand each other (FORMAT.md, "Changing it").
TEST(Codec, a_change_of_any_message_raises_the_version) {
  const std::map<int, std::string> digests_by_version{{2, "16f6784e106ac92394c62d7dbcecc023"}};
  std::string frames;
  for (const Message& message : samples()) frames += encode(message).text();
  EXPECT_EQ(digest_of(frames).hex(), digests_by_version.at(kProtocolVersion))
      << "Raise kProtocolVersion, and add its digest here.";
}

TEST_P(EveryMessage, cut_short_or_lengthened_with_a_right_checksum_is_refused) {
  const Blob frame = encode(samples()[GetParam()]);
  const std::string checked(frame.text().substr(12));
  for (std::size_t size = 2; size < checked.size(); ++size) {
    EXPECT_EQ(kind_of(decode(framed(checked.substr(0, size)))), ErrorKind::invalid) << size;
  }
  EXPECT_EQ(kind_of(decode(framed(checked + "x"))), ErrorKind::invalid);
}

INSTANTIATE_TEST_SUITE_P(Codec, EveryMessage, testing::Range<std::size_t>(0, kTypes));

TEST(Codec, writes_the_bytes_that_the_format_page_shows) {
  const Blob frame = encode(Forget{sample_task()});
  EXPECT_EQ(frame.text(), bytes_of_hex("48 59 50 53  f3 e7 e2 08 2c a4 af ee  02 0a"
                                       "02 00 00 00 6a 31"
                                       "0c 00 00 00 6e 65 74 40 30 62 61 64 63 61 66 65"
                                       "03 00 00 00 76 30 32"));
}

TEST(Codec, blobs_are_slices_of_the_frame) {
  const Blob frame = encode(Chunk{1, sample_task(), 1, "x", 0, 9, Blob::copy_of("123456789")});
  const auto decoded = decode(frame);
  ASSERT_TRUE(decoded.ok());
  const Blob& data = std::get<Chunk>(*decoded).data;
  EXPECT_EQ(data.text(), "123456789");
  EXPECT_GE(data.data(), frame.data());
  EXPECT_LE(data.data() + data.size(), frame.data() + frame.size());
}

TEST(Codec, tells_foreign_damaged_and_newer_frames_apart) {
  EXPECT_EQ(kind_of(decode({})), ErrorKind::corrupt);
  EXPECT_EQ(kind_of(decode(Blob::copy_of("hello, this is no frame"))), ErrorKind::corrupt);
  EXPECT_EQ(kind_of(decode(Blob::copy_of("HYPS"))), ErrorKind::corrupt);
  std::string damaged(encode(Forget{sample_task()}).text());
  damaged.back() = static_cast<char>(damaged.back() ^ 1);
  EXPECT_EQ(kind_of(decode(Blob::of(damaged))), ErrorKind::corrupt);
  EXPECT_EQ(kind_of(decode(framed("\x01\x06"))), ErrorKind::unsupported);
  EXPECT_EQ(version_of(framed("\x01\x06")), 1);
  EXPECT_EQ(kind_of(decode(framed(std::string{char{kProtocolVersion}, '\x7f'}))),
            ErrorKind::invalid);
  EXPECT_EQ(kind_of(decode(Blob::of(std::string(kMaxFrameBytes + 1, 'x')))), ErrorKind::invalid);
}

TEST(Codec, refuses_a_truth_value_that_is_neither) {
  std::string hello(encode(ServiceHello{"v1", true}).text().substr(12));
  hello.back() = 2;
  EXPECT_EQ(kind_of(decode(framed(hello))), ErrorKind::invalid);
}

}  // namespace
}  // namespace hyps::protocol
