// What arrives, as things with a meaning.
#include "common/cluster/messaging/inbox.hpp"

#include <gtest/gtest.h>

#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/protocol/codec.hpp"

namespace hyps::bus {
namespace {

const Peer kWorker{Role::worker, "w1"};

class Listener : public testing::Test {
 protected:
  explicit Listener(const std::string& from_hub = {})
      : inbox_(from_hub, {100'000, 150'000, Milliseconds(5000)},
               [this](News news) { news_.push_back(std::move(news)); }) {}

  void take(const std::string& topic, const std::string& payload, bool retained = false) {
    inbox_.take({.topic = topic, .payload = Blob::copy_of(payload), .retained = retained}, now_);
  }
  void send(const Peer& from, const Blob& packet) {
    inbox_.take({.topic = outbox(from), .payload = packet}, now_);
  }
  template <typename T>
  std::vector<T> taken() const {
    std::vector<T> found;
    for (const News& news : news_) {
      if (const auto* one = std::get_if<T>(&news)) found.push_back(*one);
    }
    return found;
  }

  Milliseconds now_{1000};
  std::vector<News> news_;
  Inbox inbox_;
};

class FeatureMaps : public Listener {
 protected:
  static std::vector<Blob> chunks_of(std::size_t bytes, std::uint64_t stream = 1,
                                     std::size_t each = 4000) {
    StreamWriter writer(stream, {JobId("j"), PlanId("p"), PartitionName("v1")}, 3, "x",
                        Blob::of(std::string(bytes, 'x')));
    std::vector<Blob> chunks;
    while (auto chunk = writer.next(each)) chunks.push_back(protocol::encode(std::move(*chunk)));
    return chunks;
  }
};

TEST_F(FeatureMaps, AreOneEventAChunk) {
  const auto chunks = chunks_of(10'000, 7);
  ASSERT_EQ(chunks.size(), 3U);
  for (std::size_t i = 0; i < 2; ++i) {
    send(kWorker, chunks[i]);
    ASSERT_EQ(news_.size(), i + 1);
    const auto coming = taken<TensorComing>().at(i);
    EXPECT_EQ(coming.peer, kWorker);
    EXPECT_EQ(coming.stream, 7U);
    EXPECT_EQ(coming.task.partition.text, "v1");
    EXPECT_EQ(coming.epoch, 3U);
    EXPECT_EQ(coming.tensor, "x");
    EXPECT_EQ(coming.bytes, 10'000U);
    EXPECT_EQ(coming.offset, i * 4000);
    const auto under_way = inbox_.find(kWorker, 7);
    ASSERT_TRUE(under_way);
    EXPECT_EQ(under_way->filled(), (i + 1) * 4000);
  }
  send(kWorker, chunks[2]);
  ASSERT_EQ(news_.size(), 3U);
  EXPECT_EQ(taken<TensorArrived>().at(0).arrival.data.size(), 10'000U);
  EXPECT_FALSE(inbox_.find(kWorker, 7));
}

TEST_F(FeatureMaps, OfOneChunkAreToldToComeWhenTheyAreLarge) {
  send(kWorker, chunks_of(20'000, 7, 20'000).at(0));
  ASSERT_EQ(news_.size(), 2U);
  EXPECT_EQ(std::get<TensorComing>(news_[0]).bytes, 20'000U);
  EXPECT_EQ(std::get<TensorArrived>(news_[1]).arrival.data.size(), 20'000U);
  EXPECT_FALSE(inbox_.find(kWorker, 7));
  news_.clear();
  send(kWorker, chunks_of(1000, 8, 1000).at(0));
  EXPECT_EQ(taken<TensorComing>().size(), 0U);
  EXPECT_EQ(taken<TensorArrived>().size(), 1U);
}

TEST_F(FeatureMaps, OfOnePacketComeInTheOrderOfItsFrames) {
  const Blob done = protocol::encode(protocol::TaskDone{});
  send(kWorker, pack({chunks_of(100, 1)[0], done, chunks_of(100, 2)[0]}).at(0));
  ASSERT_EQ(news_.size(), 3U);
  EXPECT_EQ(std::get<TensorArrived>(news_[0]).arrival.stream, 1U);
  EXPECT_TRUE(std::holds_alternative<protocol::TaskDone>(std::get<FromPeer>(news_[1]).message));
  EXPECT_EQ(std::get<TensorArrived>(news_[2]).arrival.stream, 2U);
}

TEST_F(FeatureMaps, ThatNobodyWantsTakeNoMemoryAndAreNoNewsAnyMore) {
  const auto chunks = chunks_of(100'000, 1, 40'000);
  send(kWorker, chunks[0]);
  const std::weak_ptr<const Assembly> memory = inbox_.find(kWorker, 1);
  inbox_.drop(kWorker, 1);
  EXPECT_TRUE(memory.expired());
  send(kWorker, chunks[1]);
  send(kWorker, chunks[2]);
  EXPECT_EQ(news_.size(), 1U);
  send(kWorker, chunks_of(100'000, 2, 40'000)[0]);
  EXPECT_EQ(taken<TensorComing>().size(), 2U) << "there is room again";
}

TEST_F(FeatureMaps, ThatBreakOffAreLostOnce) {
  const auto chunks = chunks_of(12'000);
  send(kWorker, chunks[0]);
  send(kWorker, chunks[2]);
  send(kWorker, chunks[1]);
  const auto lost = taken<TensorLost>();
  ASSERT_EQ(lost.size(), 1U);
  EXPECT_EQ(lost[0].tensor.task.job.text, "j");
  EXPECT_EQ(lost[0].error.kind, ErrorKind::corrupt);
  EXPECT_EQ(news_.size(), 2U);
}

TEST_F(FeatureMaps, AreBounded) {
  send(kWorker, chunks_of(100'001)[0]);
  EXPECT_EQ(taken<TensorLost>().at(0).error.kind, ErrorKind::overloaded);
  EXPECT_EQ(taken<TensorLost>().at(0).tensor.bytes, 100'001U);
  send(kWorker, chunks_of(90'000, 2)[0]);
  send(kWorker, chunks_of(90'000, 3)[0]);
  EXPECT_EQ(taken<TensorLost>().size(), 2U) << "what is announced counts";
}

TEST_F(FeatureMaps, ThatFallSilentAreLost) {
  send(kWorker, chunks_of(10'000)[0]);
  inbox_.drop_silent(now_ + Milliseconds(4999));
  EXPECT_TRUE(taken<TensorLost>().empty());
  inbox_.drop_silent(now_ + Milliseconds(5000));
  EXPECT_EQ(taken<TensorLost>().at(0).tensor.stream, 1U);
  EXPECT_EQ(taken<TensorLost>().at(0).error.kind, ErrorKind::disconnected);
}

TEST_F(FeatureMaps, OfAWorkerThatIsGoneOrOfABrokenConnectionAreDropped) {
  const auto arriving = [&] { return inbox_.find(kWorker, 1) != nullptr; };
  send(kWorker, chunks_of(10'000)[0]);
  take("hyps/worker/w2/status", kOffline);
  EXPECT_TRUE(arriving());
  take("hyps/worker/w1/status", kOffline);
  EXPECT_FALSE(arriving());
  send(kWorker, chunks_of(10'000)[0]);
  EXPECT_TRUE(arriving());
  inbox_.drop_all();
  EXPECT_FALSE(arriving());
  EXPECT_TRUE(taken<TensorLost>().empty());
}

TEST_F(FeatureMaps, AreSentByWorkersOnly) {
  send({Role::voter, "v"}, chunks_of(100)[0]);
  EXPECT_EQ(taken<FrameDropped>().size(), 1U);
  EXPECT_EQ(news_.size(), 1U);
}

class InboxOfAWorker : public Listener {
 protected:
  InboxOfAWorker() : Listener(inbox(kWorker)) {}
  void begin_one() {
    const protocol::Chunk chunk{1, {}, 0, "x", 0, 9, Blob::copy_of("begins")};
    take(inbox(kWorker), std::string(protocol::encode(chunk).text()));
  }
  bool is_arriving() { return inbox_.find(kHub, 1) != nullptr; }
};

TEST_F(InboxOfAWorker, BringsWhatTheHubSays) {
  take(inbox(kWorker), std::string(protocol::encode(protocol::SayHello{}).text()));
  take(inbox(kWorker), "rubbish");
  begin_one();
  EXPECT_EQ(taken<FromPeer>().at(0).peer, kHub);
  EXPECT_EQ(taken<FrameDropped>().size(), 1U);
  EXPECT_EQ(taken<TensorComing>().at(0).peer, kHub);
}

TEST_F(InboxOfAWorker, DropsWhatCameFromAHubBeforeTheNextOne) {
  begin_one();
  take("hyps/hub/h/status", kOnline, true);
  EXPECT_TRUE(is_arriving()) << "it was there before";
  take("hyps/hub/h/status", kOnline);
  EXPECT_FALSE(is_arriving());
  const auto statuses = taken<PeerStatus>();
  ASSERT_EQ(statuses.size(), 2U);
  EXPECT_EQ(statuses[1].peer, (Peer{Role::hub, "h"}));
  EXPECT_TRUE(statuses[0].retained && !statuses[1].retained);
}

class TopicNews : public Listener {};

TEST_F(TopicNews, OfInputsSayWhoseTheyAre) {
  Message image{.topic = "hyps/net/input/door", .payload = Blob::copy_of("image")};
  image.response_topic = "my/answers";
  image.correlation = "c";
  image.properties = {{"job-id", "j1"}, {"keep", "all"}};
  inbox_.take(image, now_);
  image.properties = {{"source", "yard"}};
  inbox_.take(image, now_);
  image.retained = true;
  inbox_.take(image, now_);
  const auto inputs = taken<UserInput>();
  ASSERT_EQ(inputs.size(), 2U);
  EXPECT_EQ(inputs[0].model.text, "net");
  EXPECT_EQ(inputs[0].payload.text(), "image");
  EXPECT_EQ(inputs[0].job_id, "j1");
  EXPECT_EQ(inputs[0].response_topic, "my/answers");
  EXPECT_EQ(inputs[0].correlation, "c");
  EXPECT_EQ(inputs[0].source, "door");
  EXPECT_EQ(inputs[0].keep, "all");
  EXPECT_EQ(inputs[1].source, "yard");
  EXPECT_EQ(taken<FrameDropped>().size(), 1U) << "it would come again at each connection";
}

TEST_F(TopicNews, OfQueriesSayWhereTheReplyGoes) {
  Message query{.topic = "hyps/query", .payload = Blob::copy_of("{}")};
  query.response_topic = "my/replies";
  query.correlation = "c";
  inbox_.take(query, now_);
  query.retained = true;
  inbox_.take(query, now_);
  const auto queries = taken<UserQuery>();
  ASSERT_EQ(queries.size(), 1U);
  EXPECT_EQ(queries[0].text.text(), "{}");
  EXPECT_EQ(queries[0].response_topic, "my/replies");
  EXPECT_EQ(queries[0].correlation, "c");
  EXPECT_EQ(taken<FrameDropped>().size(), 1U) << "it would come again at each connection";
}

TEST_F(TopicNews, OfServicesSayWhoIsThere) {
  take("hyps/manager/m/status", kOnline);
  take("hyps/voter/v/status", kOffline);
  take("hyps/stranger/s/status", kOnline);
  const auto statuses = taken<PeerStatus>();
  ASSERT_EQ(statuses.size(), 2U);
  EXPECT_EQ(statuses[0].peer, (Peer{Role::manager, "m"}));
  EXPECT_TRUE(statuses[0].online);
  EXPECT_FALSE(statuses[1].online);
  EXPECT_EQ(news_.size(), 2U);
}

TEST_F(TopicNews, ThatMeanNothingAreDropped) {
  take("hyps/w/w1/in", "it is another's");
  take("hyps/net/output", "answer");
  EXPECT_EQ(taken<FrameDropped>().size(), 2U);
  EXPECT_EQ(news_.size(), 2U);
}

TEST_F(TopicNews, OfOthersComeAsTheyAre) {
  take("homeassistant/status", "online");
  const auto messages = taken<ForeignMessage>();
  ASSERT_EQ(messages.size(), 1U);
  EXPECT_EQ(messages[0].topic, "homeassistant/status");
  EXPECT_EQ(messages[0].payload.text(), "online");
}

// ---- pictures that clients send in chunks are inputs as any others ------------------------------

class Submits : public Listener {
 protected:
  static protocol::Submit picture(const std::string& job, std::size_t bytes = 90'000) {
    return {JobId(job), ModelName("net"), "door",
            "newest",   "my/answers",     Blob::of(job + std::string(bytes, 'x')),
            "photo.jpg"};
  }
  static std::vector<Blob> chunks_of(const protocol::Message& message, std::uint64_t stream = 1) {
    StreamWriter writer(stream, {}, 0, "", protocol::encode(message));
    std::vector<Blob> chunks;
    while (auto chunk = writer.next(40'000)) chunks.push_back(protocol::encode(std::move(*chunk)));
    return chunks;
  }
  void submit(const Blob& frame, const std::string& client = "c1") {
    send({Role::client, client}, frame);
  }
};

TEST_F(Submits, AreInputsOnceTheyAreWhole) {
  const auto one = chunks_of(picture("j1"));
  const auto other = chunks_of(picture("j2"));
  ASSERT_GT(one.size(), 2U);
  for (std::size_t i = 0; i < one.size(); ++i) {
    EXPECT_TRUE(news_.empty());
    submit(one[i], "c1");
    submit(other[i], "c2");
  }
  const auto inputs = taken<UserInput>();
  ASSERT_EQ(inputs.size(), 2U);
  EXPECT_EQ(news_.size(), 2U);
  EXPECT_EQ(inputs[0].model.text, "net");
  EXPECT_EQ(inputs[0].payload, picture("j1").picture);
  EXPECT_EQ(inputs[0].job_id, "j1");
  EXPECT_EQ(inputs[0].correlation, "j1");
  EXPECT_EQ(inputs[0].response_topic, "my/answers");
  EXPECT_EQ(inputs[0].source, "door");
  EXPECT_EQ(inputs[0].keep, "newest");
  EXPECT_EQ(inputs[1].job_id, "j2");
}

TEST_F(Submits, MayComeAgainAfterABrokenConnection) {
  const auto chunks = chunks_of(picture("j1"));
  submit(chunks[0]);
  inbox_.drop_all();
  submit(chunks[1]);
  EXPECT_EQ(taken<FrameDropped>().size(), 1U);
  for (const Blob& chunk : chunks_of(picture("j1"), 2)) submit(chunk);
  EXPECT_EQ(taken<UserInput>().size(), 1U);
}

TEST_F(Submits, AreBounded) {
  const auto begin = [&](const std::string& client, std::size_t bytes) {
    const protocol::Chunk chunk{1, {}, 0, "", 0, bytes, Blob::copy_of("begins")};
    submit(protocol::encode(chunk), client);
  };
  begin("c", protocol::kMaxFrameBytes + 1);
  EXPECT_EQ(taken<FrameDropped>().size(), 1U);
  for (int i = 0; i < 20; ++i) begin("c" + std::to_string(i), protocol::kMaxFrameBytes);
  EXPECT_GT(taken<FrameDropped>().size(), 10U) << "so many are not put together at a time";
  inbox_.drop_silent(now_ + Milliseconds(60'000));
  for (const Blob& chunk : chunks_of(picture("j1"))) submit(chunk, "late");
  EXPECT_EQ(taken<UserInput>().size(), 1U) << "who fell silent is forgotten";
}

TEST_F(Submits, AreAllThatClientsSendInChunks) {
  for (const protocol::Message& message :
       {protocol::Message(protocol::Query{1, "status", ""}),
        protocol::Message(protocol::Chunk{7, {}, 0, "", 0, 3, Blob::copy_of("abc")})}) {
    news_.clear();
    for (const Blob& chunk : chunks_of(message, 10 + message.index())) submit(chunk);
    EXPECT_EQ(news_.size(), 1U);
    EXPECT_EQ(taken<FrameDropped>().size(), 1U);
  }
  news_.clear();
  for (const Blob& chunk : chunks_of(picture("j1"))) send({Role::manager, "m1"}, chunk);
  EXPECT_TRUE(taken<UserInput>().empty());
}

}  // namespace
}  // namespace hyps::bus
