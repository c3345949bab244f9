// What the feature maps that pass say of a link.
#include "common/cluster/messaging/stream_rate.hpp"

#include <gtest/gtest.h>

#include <optional>

namespace hyps::bus {
namespace {

// Of a link that takes a byte in a microsecond.
class StreamRates : public testing::Test {
 protected:
  void send(std::uint64_t stream, std::size_t bytes) {
    protocol::Chunk chunk;
    chunk.stream = stream;
    chunk.total = 4 * kChunk;
    chunk.offset = sent_[stream];
    chunk.data = Blob::copy_of(std::string(bytes, 'x'));
    sent_[stream] += bytes;
    now_ += Milliseconds(bytes / 1000);
    const auto arrival = reader_.accept("w1", chunk, now_);
    ASSERT_TRUE(arrival.ok());
    if (*arrival) rate_.came(**arrival);
  }
  static constexpr std::size_t kChunk = 100'000;

  StreamReader reader_{1U << 30U, 1U << 30U};
  StreamRate rate_;
  std::map<std::uint64_t, std::size_t> sent_;
  Milliseconds now_{0};
};

TEST_F(StreamRates, AreThoseOfTheLinkWhateverSharesIt) {
  send(1, kChunk);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(rate_.bytes_per_second(), 0U);
    send(1, kChunk);
  }
  EXPECT_EQ(rate_.bytes_per_second(), 1'000'000U);
  for (int i = 0; i < 4; ++i) {
    for (std::uint64_t stream = 2; stream < 5; ++stream) send(stream, kChunk);
  }
  EXPECT_EQ(rate_.bytes_per_second(), 1'000'000U);
}

TEST(StreamRate, FollowsALinkThatIsSlowerForGood) {
  StreamRate rate;
  const auto come = [&](int ms, std::uint64_t bytes = 1'000'000) {
    Arrival arrival;
    arrival.took = Milliseconds(ms);
    arrival.passed_bytes = bytes;
    rate.came(arrival);
  };
  come(100);
  come(5'000, 1000);  // too little to tell
  come(10, 40'000);
  EXPECT_EQ(rate.bytes_per_second(), 10'000'000U);
  for (int i = 0; i < 3; ++i) come(1000);
  EXPECT_EQ(rate.bytes_per_second(), 1'000'000U) << "one that was noticed late is none";
  for (int i = 0; i < 6; ++i) come(900);
  EXPECT_EQ(rate.bytes_per_second(), 1'000'000U) << "that is no change";
  come(0);
  come(0);
  EXPECT_EQ(rate.bytes_per_second(), 125'000'000U);
}

}  // namespace
}  // namespace hyps::bus
