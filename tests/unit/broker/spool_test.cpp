// The queue of images together with its file.
#include <gmock/gmock.h>
#include <unistd.h>

#include <cstdio>

#include "common/base/encoding.hpp"
#include "common/base/random.hpp"
#include "common/cluster/security/envelope.hpp"
#include "services/broker/input_queue.hpp"

namespace hyps::broker {
namespace {

class Spooling : public testing::Test {
 protected:
  void SetUp() override { start(); }
  void start() {
    spool.emplace(fd);
    queue.emplace(Options{.is_file_lasting = true, .max_queued_messages = 40},
                  InputQueue::Start{rules, spool->last(), spool->last().stream + ++starts * 1000});
    queue->set_time(now);
  }
  void work(bool is_stopping = false) {
    if (const auto next = queue->spool_work(is_stopping)) queue->on_spooled(spool->run(*next));
  }
  void publish(const std::string& text) {
    ASSERT_EQ(queue->problem(std::ssize(text), true), "");
    queue->add({"hyps/net/input", Blob::copy_of(text)}, {ModelName("net"), ""});
  }
  void connect() {
    queue->on_taken({++reader, {}, rules});
    last_received = {};
  }
  // Like the hub, it ignores the tickets that it has had.
  void receive() {
    for (const bus::Message& message : queue->take_deliveries()) {
      const auto delivery = bus::plugin::decode<bus::plugin::Delivery>(message.correlation).value();
      if (delivery.ticket == Ticket()) continue;
      last_received = delivery.ticket;
      if (!tickets.insert(delivery.ticket).second) continue;
      const auto opened = seal::open_envelope("secret", message.payload.text());
      EXPECT_TRUE(delivery.is_sealed || !opened);
      const auto input = bus::plugin::decode_input(opened ? Blob::of(*opened) : message.payload);
      received.emplace_back(input.value().message.payload.text());
    }
  }
  void acknowledge() { queue->on_taken({reader, last_received, rules}); }
  void drain() {
    connect();
    for (int round = 0; round < 200; ++round) {
      work();
      receive();
      acknowledge();
    }
  }
  [[nodiscard]] std::string content() const {
    std::string text(static_cast<std::size_t>(::lseek(fd, 0, SEEK_END)), '\0');
    EXPECT_EQ(::pread(fd, text.data(), text.size(), 0), std::ssize(text));
    return text;
  }

  std::unique_ptr<FILE, int (*)(FILE*)> file{std::tmpfile(), std::fclose};
  int fd = ::fileno(file.get());
  bus::plugin::SpoolRules rules{.is_known = true};
  std::optional<Spool> spool;
  std::optional<InputQueue> queue;
  Milliseconds now{0};
  std::int64_t starts = 0;
  std::int64_t reader = 0;
  Ticket last_received;
  std::set<Ticket> tickets;
  std::vector<std::string> received;
};

TEST_F(Spooling, NothingIsWrittenUntilTheHubIsBehind) {
  connect();
  publish("quick");
  receive();
  work();
  acknowledge();
  publish("slow");
  receive();
  work();
  EXPECT_EQ(content(), "");
  queue->set_time(Milliseconds(2001));
  work();
  EXPECT_THAT(content(), testing::AllOf(testing::HasSubstr("slow"),
                                        testing::Not(testing::HasSubstr("quick"))));
  acknowledge();
  work();
  EXPECT_EQ(content(), "");
}

TEST_F(Spooling, EveryImageArrivesInOrderThroughRandomFaults) {
  Random random(1);
  std::vector<std::string> sent;
  for (int round = 0; round < 1500; ++round) {
    const std::uint64_t step = random.below(16);
    if (step < 6)
      publish(sent.emplace_back(std::to_string(round) + std::string(random.below(9) * 9000, '.')));
    if (step == 6) connect();
    if (step == 7) queue->on_disconnect();
    if (step == 8 || step == 9) receive();
    if (step == 10 && queue->has_reader()) acknowledge();
    if (step == 11) queue->set_time(now += Milliseconds(1500));
    if (step == 12 && random.below(4) == 0) {
      work(/*is_stopping=*/true);
      start();
    }
    if (step > 12) work();
  }
  drain();
  EXPECT_TRUE(received == sent);
  EXPECT_EQ(content(), "");
}

TEST_F(Spooling, AnEncryptedClusterLeavesNothingReadable) {
  rules.public_key = to_hex(seal::public_key_of("secret").value());
  start();
  publish("private");
  work();
  EXPECT_THAT(content(), testing::Not(testing::AnyOf(testing::IsEmpty(),
                                                     testing::ContainsRegex("private|hyps"))));
  start();
  drain();
  EXPECT_THAT(received, testing::ElementsAre("private"));
  const std::string envelope = seal::make_envelope(from_hex(rules.public_key), "x").value();
  EXPECT_FALSE(seal::open_envelope("another", envelope).ok());
  EXPECT_FALSE(seal::open_envelope("secret", envelope.substr(0, 9)).ok());
}

TEST_F(Spooling, NothingIsWrittenBeforeAHubHasStatedTheRules) {
  rules = {};
  start();
  publish("first");
  work(/*is_stopping=*/true);
  EXPECT_EQ(content(), "");
  rules = {.is_known = true, .frame_models = {"net"}};
  connect();
  work(/*is_stopping=*/true);
  EXPECT_EQ(content(), "");
}

TEST_F(Spooling, AnyDamagedByteLeavesAQueueThatWorks) {
  for (const char* text : {"one", "two", "three"}) publish(text);
  work();
  const std::string whole = content();
  for (std::size_t at = 0; at < whole.size(); ++at) {
    std::string damaged = whole;
    damaged[at] = static_cast<char>(damaged[at] ^ 0x10);
    ASSERT_EQ(::pwrite(fd, damaged.data(), damaged.size(), 0), std::ssize(damaged));
    start();
    tickets.clear();
    received.clear();
    publish("new");
    drain();
    ASSERT_THAT(received, testing::Contains("new")) << at;
    if (at != whole.find("two")) continue;
    EXPECT_THAT(received, testing::ElementsAre("one", "three", "new"));
    EXPECT_THAT(queue->spool_problem(), testing::HasSubstr("damaged"));
  }
}

}  // namespace
}  // namespace hyps::broker
