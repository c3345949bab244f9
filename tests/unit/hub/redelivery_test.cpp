#include "services/hub/driver/redelivery.hpp"

#include <gmock/gmock.h>

#include "world.hpp"

namespace hyps::hub {
namespace {

class Redelivering : public testing::Test, public bus::Session {
 protected:
  static constexpr const char* kClaim = "hub 1 inputs";

  void SetUp() override {
    w.add_worker("w1", true);
    w.deploy();
  }
  void subscribe(const std::string& /*filter*/) override {}
  void unsubscribe(const std::string& /*filter*/) override {}
  void watch(const std::string& /*filter*/) override {}
  void acknowledge() override { ++acknowledged; }
  void publish(bus::Message /*message*/) override {}

  static bus::Message image(const char* text) { return {"hyps/net/input", Blob::copy_of(text)}; }
  static bus::Message claim(const char* text = kClaim) {
    return {bus::kHubClaim, Blob::copy_of(text)};
  }

  World w;
  std::string taken;
  int acknowledged = 0;
  Redelivery inputs{w.state(), kClaim, [this](const Event& event) {
                      if (const auto* input = std::get_if<UserInput>(&event))
                        taken += input->payload.text();
                      w.step(event);
                    }};
};

TEST_F(Redelivering, ALiveCopyWithoutATwinSwallowsNoLaterImage) {
  inputs.attach(*this);
  inputs.on_session_connected();
  inputs.on_batch({claim()});
  inputs.take_live(image("a"));
  w.advance(10);
  inputs.take_live(image("b"));
  inputs.on_batch({image("b")});
  inputs.end_round();
  w.advance(1000);
  inputs.tick();
  inputs.on_batch({image("a")});
  EXPECT_EQ(taken, "aba");
}

TEST_F(Redelivering, TheBacklogComesFirstAndEachImageOnce) {
  inputs.take_live(image("b"));
  inputs.attach(*this);
  inputs.take_live(image("a"));
  inputs.on_batch({image("a"), image("a"), image("b"), claim()});
  EXPECT_EQ(taken, "aaba");
  inputs.on_batch({image("a"), image("c")});
  inputs.take_live(image("c"));
  inputs.take_live(image("a"));
  EXPECT_EQ(taken, "aabaca");
}

TEST_F(Redelivering, ASlowDiskDelaysTheAcknowledgementButNoFrame) {
  w.disk_syncs = false;
  inputs.attach(*this);
  inputs.on_batch({image("a")});
  inputs.end_round();
  EXPECT_EQ(acknowledged, 0);
  bus::Message frame = image("f");
  frame.properties = {{"durability", "none"}};
  EXPECT_FALSE(inputs.take_live(frame));
  w.step(Synced{});
  inputs.end_round();
  EXPECT_EQ(acknowledged, 1);
}

TEST_F(Redelivering, ItSkipsWhatAHubWithoutThisSessionHasServed) {
  inputs.attach(*this);
  inputs.on_batch({image("a"),
                   claim("old 2"),
                   image("b"),
                   {"hyps/hub/old/status", Blob::copy_of("offline")},
                   image("c"),
                   claim("hub 3 inputs"),
                   image("d"),
                   claim()});
  EXPECT_EQ(taken, "acd");
}

TEST_F(Redelivering, WithoutASessionTheHubServesAndSaysSo) {
  inputs.take_live(image("a"));
  inputs.tick();
  w.advance(3100);
  inputs.tick();
  inputs.take_live(image("a"));
  EXPECT_EQ(taken, "aa");
  EXPECT_EQ(w.query("status")["advice"].back(), kNoSessionAdvice);
}

}  // namespace
}  // namespace hyps::hub
