#include "common/cluster/protocol/codec.hpp"

#include <gmock/gmock.h>

#include <array>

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

// The checksums of the samples' frames. Programs that are around refuse a frame whose fields are
// others than they know: the checksum of a released message never changes (FORMAT.md, "Changing
// it").
constexpr std::array<std::uint64_t, kTypes> kReleased = {
    // 0.1.0
    0xb9cd4c11cf1a604c, 0x98dd59952568c7d6, 0x36e25c9e15f854d3, 0x0122d3ea858339b0,
    0x254fa347fffca1de, 0xbd88ebda1cd070a0, 0x873497a6536a448c, 0xf317893696305637,
    0x265f3d20ee1309b8, 0xff74ce70173543e2, 0x13bec7cb7f68b470, 0x3c54cce07343aef6,
    0x8ac63b1c3f564734, 0xdb38b7f401eaf368, 0x013b462d7eb55912, 0x8882b0e31658c512,
    0xc2ed770f8d006d7f, 0x0594e36a12ce77df, 0xbd781832c78a32dd, 0x5fdc18fedb0f1e9b,
    0xf2e79fbdf22de192, 0x6c6fd1556b7151c0, 0x6322cc2d343f6292, 0x498def5eb27d4335,
    0xce4579d14da77868, 0xcc7f21e48a1993a8, 0xf916f26c131af05f, 0xc52e9e80e373ac19,
    0xd2e50dd68f2fa3a2, 0xd1170209ea4c3337, 0x09c4b99f2a64e595,
    // 0.2.0
    0xecea7fcc211e486e, 0x510d35150cad02fc, 0xd2c763951ea13e04, 0x891e2ff6ac69345b,
    0x5a6e64b03a660512, 0x3bb87ccad277281f, 0xfc7e56f7df9d8689, 0x110029caad1a26c1,
    0x24bc7b4e488139ca, 0x0036c9a5e98f3464, 0x226969c92001f3d6, 0x5455801ac4cfc9e1,
    0x184640f0338b6fc4, 0xe9fab2a270274cdb, 0x7fd6498297308aa0, 0x128efe234974e035,
    // 0.3.0
    0xd1a58eca0673a1c1, 0x88cf4c75499c267a, 0x58dcb1c22994c9f5, 0x88bc035d9f2f19d4,
    0x76088fa0c5274a23,
    // 0.4.0
    0x5f19100d923a0762, 0xeb56d1339218c6cf, 0x8d62d5336bb388fa, 0x1a66d6b9c18bc9cc,
    0x819cf3d04ad49c2d, 0xca993b2b5a3ce9d5,
    // 0.5.0
    0x476410dd033b0fce, 0x4c349e0689973ce3,
    // 0.6.0
    0x4f0cfad04647222a,
    // 0.7.0
    0x7a669812745a2ed8, 0x6ab36b69ddaa664e, 0x20f3b1a7b5f409bc};

TEST_P(EveryMessage, has_the_frame_that_was_released) {
  const Blob frame = encode(samples().at(GetParam()));
  std::uint64_t checksum = 0;
  for (std::size_t i = 12; i-- > 4;) {
    checksum = checksum << 8U | std::to_integer<std::uint64_t>(frame.data()[i]);
  }
  EXPECT_EQ(checksum, kReleased.at(GetParam()));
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
  EXPECT_EQ(frame.text(), bytes_of_hex("48 59 50 53  8c 44 6a 53 a6 97 34 87  01 06"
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
  EXPECT_EQ(kind_of(decode(framed("\x02\x06"))), ErrorKind::unsupported);
  EXPECT_EQ(kind_of(decode(framed("\x01\xff"))), ErrorKind::unsupported);
  EXPECT_EQ(kind_of(decode(Blob::of(std::string(kMaxFrameBytes + 1, 'x')))), ErrorKind::invalid);
}

TEST(Codec, refuses_a_truth_value_that_is_neither) {
  std::string failed(encode(TaskFailed{{}, 0, true, ""}).text().substr(12));
  failed[failed.size() - 5] = 2;
  EXPECT_EQ(kind_of(decode(framed(failed))), ErrorKind::invalid);
}

}  // namespace
}  // namespace hyps::protocol
