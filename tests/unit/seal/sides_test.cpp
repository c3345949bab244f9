#include "tests/unit/seal/ends.hpp"

namespace hyps::seal {
namespace {

using testing::HasSubstr;
using namespace hyps::test;

class Sealing : public testing::Test {
 protected:
  static Blob text(const char* of) { return Blob::copy_of(std::string_view(of)); }
  HubSide::Taken tell_hub(const std::optional<Blob>& packet) {
    return hub_.take(kWorker, kOut, packet.value());
  }

  Certified certified_;
  std::shared_ptr<const Credentials> hubs_ = credentials(certified_.of("hub", "hub"));
  std::shared_ptr<const Credentials> workers_ = credentials(certified_.of("w1", "worker"));
  HubSide hub_{hubs_};
  PeerSide peer_{workers_, false};
};

TEST_F(Sealing, CarriesMessagesBothWaysThatNobodyElseReads) {
  const auto met = meet(peer_, hub_);
  ASSERT_TRUE(met.is_open) << met.problem;
  const Blob map = text("a feature map");
  const auto up = peer_.seal(Lane::bulk, kOut, map);
  const auto down = hub_.seal(Lane::bulk, kWorker, kIn, map);
  EXPECT_THAT(std::string(up->text()), testing::Not(HasSubstr("feature")));
  EXPECT_THAT(std::string(down->text()), testing::Not(HasSubstr("feature")));
  EXPECT_EQ(tell_hub(up).message, map);
  EXPECT_EQ(peer_.take(kIn, *down, {}).message, map);
}

TEST_F(Sealing, RefusesWhatWasChangedOrCameBeforeOrIsForAnotherTopic) {
  ASSERT_TRUE(meet(peer_, hub_).is_open);
  const Blob packet = peer_.seal(Lane::control, kOut, text("done")).value();
  for (std::size_t i = 0; i < packet.size(); ++i) {
    std::string changed(packet.text());
    changed[i] = static_cast<char>(changed[i] ^ 1);
    EXPECT_FALSE(tell_hub(Blob::of(changed)).message) << "byte " << i;
    EXPECT_FALSE(tell_hub(packet.slice(0, i)).message) << "cut to " << i;
  }
  EXPECT_FALSE(hub_.take(kWorker, "hyps/w/w1/beat", packet).message);
  EXPECT_TRUE(tell_hub(packet).message) << "and goes on";
  EXPECT_THAT(tell_hub(packet).problem, HasSubstr("replayed packet"));
  EXPECT_TRUE(tell_hub(peer_.seal(Lane::bulk, kOut, text("map"))).message) << "lanes apart";
}

TEST_F(Sealing, RefusesWhatAnEarlierProcessSealed) {
  ASSERT_TRUE(meet(peer_, hub_).is_open);
  const Blob old = peer_.seal(Lane::control, kOut, text("done")).value();
  HubSide restarted(hubs_);
  const auto taken = restarted.take(kWorker, kOut, old);
  EXPECT_FALSE(taken.message);
  // Told so, the worker makes a new channel.
  ASSERT_TRUE(greet(peer_, restarted, peer_.take(kIn, taken.answer.value(), {})).is_open);
  EXPECT_TRUE(restarted.take(kWorker, kOut, *peer_.seal(Lane::control, kOut, text("new"))).message);
  EXPECT_FALSE(restarted.take(kWorker, kOut, old).message);
}

TEST_F(Sealing, TakesWhatWasUnderWayWhenANewChannelWasMade) {
  ASSERT_TRUE(meet(peer_, hub_).is_open);
  const auto up = peer_.seal(Lane::control, kOut, text("done"));
  const auto down = hub_.seal(Lane::control, kWorker, kIn, text("run"));
  peer_.disconnected();
  ASSERT_TRUE(meet(peer_, hub_).is_open);
  EXPECT_TRUE(tell_hub(up).message);
  EXPECT_TRUE(peer_.take(kIn, *down, {}).message);
}

TEST_F(Sealing, TrustsNobodyWithAnothersCertificate) {
  ASSERT_TRUE(meet(peer_, hub_).is_open);
  const struct {
    std::string name;
    std::string kind;
  } others[] = {{"w2", "worker"}, {"alice", "user"}};
  for (const auto& other : others) {
    PeerSide liar(credentials(certified_.of(other.name, other.kind)), true);
    const auto met = meet(liar, hub_);
    EXPECT_FALSE(met.is_open);
    EXPECT_THAT(met.problem, HasSubstr("not to worker w1"));
  }
  Certified foreign;
  PeerSide stranger(credentials(foreign.of("w1", "worker")), true);
  EXPECT_FALSE(meet(stranger, hub_).is_open);
}

TEST_F(Sealing, TakesNeitherAWorkerNorTheBrokerForTheHub) {
  PeerSide strict(workers_, true);
  HubSide worker(credentials(certified_.of("w2", "worker")));
  EXPECT_THAT(meet(strict, worker).problem, HasSubstr("expected a hub's"));
  HubSide broker(credentials(certified_.of("broker", certs::kBroker)));
  const auto met = meet(strict, broker);
  EXPECT_FALSE(met.is_open);
  EXPECT_THAT(met.problem, HasSubstr("purpose"));
  EXPECT_FALSE(strict.seal(Lane::control, kOut, text("done")));
}

TEST_F(Sealing, FollowsAHubWithoutSealingUnlessItIsRequired) {
  (void)peer_.connected({});
  const auto met = peer_.hub_came(false, {});
  EXPECT_TRUE(met.is_open);
  EXPECT_NE(met.problem, "") << "nobody is left to find out";
  EXPECT_EQ(peer_.seal(Lane::control, kOut, text("hello")), text("hello"));
  EXPECT_EQ(peer_.take(kIn, text("run"), {}).message, text("run"));

  PeerSide strict(workers_, true);
  (void)strict.connected({});
  EXPECT_FALSE(strict.hub_came(false, {}).is_open);
  EXPECT_FALSE(strict.seal(Lane::control, kOut, text("hello")));
  EXPECT_FALSE(strict.take(kIn, text("run"), {}).message);
}

TEST_F(Sealing, TheHubExchangesNothingUnsealedWithAService) {
  EXPECT_FALSE(tell_hub(text("hello")).message);
  EXPECT_FALSE(hub_.seal(Lane::control, kWorker, kIn, text("run")));
  ASSERT_TRUE(meet(peer_, hub_).is_open);
  EXPECT_FALSE(tell_hub(text("forged")).message);
  EXPECT_FALSE(peer_.take(kIn, text("forged"), {}).message);
  hub_.left(kWorker.address);
  EXPECT_FALSE(tell_hub(text("hello")).message);
}

TEST_F(Sealing, ACertificateRestrictsWhatAWorkerMayClaim) {
  const auto restriction_of = [&](PeerSide& peer) {
    EXPECT_TRUE(meet(peer, hub_).is_open);
    return tell_hub(peer.seal(Lane::control, kOut, text("hello"))).restriction;
  };
  PeerSide host(credentials(certified_.of("w2", "worker")), false);
  EXPECT_EQ(restriction_of(host), Restriction::accelerator);
  EXPECT_EQ(restriction_of(peer_), Restriction::none);
  EXPECT_FALSE(tell_hub(host.seal(Lane::control, kOut, text("late"))).message);
  hub_.left(kWorker.address);
  PeerSide open(credentials(certified_.of("w3", kOpenWorker)), false);
  EXPECT_FALSE(meet(open, hub_).is_open) << "only a safe worker may host";
}

TEST_F(Sealing, GreetsAgainWhenTheGreetingWasLost) {
  (void)peer_.connected({});
  ASSERT_TRUE(peer_.hub_came(true, {}).send);
  EXPECT_FALSE(peer_.tick(Milliseconds(100)).send);
  EXPECT_TRUE(greet(peer_, hub_, peer_.tick(Milliseconds(10'000))).is_open);
  EXPECT_FALSE(peer_.tick(Milliseconds(20'000)).send);
}

TEST_F(Sealing, OutlivesGreetingsThatAreNone) {
  ASSERT_TRUE(meet(peer_, hub_).is_open);
  for (const auto step : {Greeting::Step::hello, Greeting::Step::answer, Greeting::Step::finish,
                          Greeting::Step::refused, Greeting::Step::unknown}) {
    const Blob greeting = packed({7, step, "no TLS at all"});
    EXPECT_FALSE(tell_hub(greeting).message);
    EXPECT_FALSE(peer_.take(kIn, greeting, {}).is_open);
  }
  EXPECT_FALSE(tell_hub(text("HYPK")).message);
  EXPECT_TRUE(tell_hub(peer_.seal(Lane::control, kOut, text("done"))).message);
}

// The other end has the default limit, and so behaves like a release that never rekeys.
TEST_F(Sealing, EitherEndReplacesKeysByVolumeWithoutLosingAPacket) {
  const Blob chunk = Blob::of(std::string(3 * kRecordBytes + 1, 'x'));
  for (const bool is_hub : {false, true}) {
    HubSide hub(hubs_, is_hub ? 16 : kRekeyAfterRecords);
    PeerSide peer(workers_, true, is_hub ? kRekeyAfterRecords : 16);
    ASSERT_TRUE(meet(peer, hub).is_open);
    std::set<std::uint64_t> channels;
    for (int i = 1; i <= 10; ++i) {
      const Blob up = peer.seal(Lane::bulk, kOut, chunk).value();
      const Blob down = hub.seal(Lane::bulk, kWorker, kIn, chunk).value();
      channels.insert(channel_of(up.text()).value());
      const auto taken = hub.take(kWorker, kOut, up);
      EXPECT_EQ(taken.message, chunk);
      greet(peer, hub,
            taken.answer ? peer.take(kIn, *taken.answer, {}) : peer.tick(Milliseconds(i * 10'000)));
      EXPECT_EQ(peer.take(kIn, down, {}).message, chunk) << "it was in flight during the handshake";
    }
    EXPECT_GE(channels.size(), 4U);
    EXPECT_LE(channels.size(), 5U);
  }
}

}  // namespace
}  // namespace hyps::seal
