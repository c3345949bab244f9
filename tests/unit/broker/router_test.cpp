#include "services/broker/router.hpp"

#include <gmock/gmock.h>

namespace hyps::broker {
namespace {

constexpr std::int64_t kMegabyte = 1 << 20;
const Client kHubsSession{"inputs", "hub", &kMegabyte};

Options limits(std::int64_t memory_mb) {
  return {.input_session = "inputs",
          .memory_bytes = memory_mb * kMegabyte,
          .max_queued_bytes = 32 * kMegabyte,
          .max_queued_messages = 100,
          .max_inflight_bytes = 8 * kMegabyte};
}

bus::Message image_of(std::int64_t bytes, const char* topic = "hyps/net/input") {
  return {topic, Blob::of(std::string(static_cast<std::size_t>(bytes), 'x'))};
}

int count_admitted(Router& router, const bus::Message& image, int images) {
  for (int admitted = 0; admitted < images; ++admitted) {
    router.on_message({"camera"}, image);
    if (!router.may_read(kHubsSession, image.topic, image.payload.text())) return admitted;
  }
  return images;
}

TEST(Routing, ImagesAreAdmittedWhileTheQueueAndTheMemoryHoldThem) {
  const auto admitted = [](std::int64_t memory_mb, std::int64_t bytes) {
    Router router(limits(memory_mb), {});
    return count_admitted(router, image_of(bytes), 60);
  };
  EXPECT_EQ(admitted(96, 100), 50);
  EXPECT_EQ(admitted(96, 3 * kMegabyte), 10);
  EXPECT_EQ(admitted(96, 16 * kMegabyte), 1);
  EXPECT_EQ(admitted(59, 3 * kMegabyte), 5);
  EXPECT_EQ(admitted(59, 16 * kMegabyte), 0);
}

TEST(Routing, TheQueuesOfOtherClientsCountTowardsTheMemory) {
  Router router(limits(96), {});
  for (int second = 0; second < 3; ++second) {
    router.may_read({kStatisticsClient}, kUptimeTopic, "1");
    router.may_read({kStatisticsClient}, kStoredBytesTopic, "33000000");
    router.tick({}, 0, true);
  }
  EXPECT_EQ(count_admitted(router, image_of(16 * kMegabyte), 1), 0);
  EXPECT_EQ(count_admitted(router, image_of(3 * kMegabyte), 1), 1);
}

TEST(Routing, WhatTheHubHasTakenMakesSpaceAndFramesNeedNone) {
  Router router(limits(96), {});
  router.on_unsubscribe(kHubsSession, bus::kAllInputs);
  router.on_subscribe(kHubsSession, "hyps/net/input/#", 1);
  EXPECT_EQ(count_admitted(router, image_of(1), 60), 50);
  EXPECT_EQ(count_admitted(router, image_of(1, "hyps/frames/input"), 60), 60);
  for (const char* serial : {"9999", "x", "20"})
    router.on_message(kHubsSession, {bus::plugin::kTakenTopic, Blob::copy_of(serial)});
  EXPECT_EQ(count_admitted(router, image_of(1), 60), 20);
}

TEST(Routing, ALargeImageAndThoseBehindItReachTheHubOnlyThroughAConnectedSession) {
  Router router(limits(96), {});
  const Client hub{"hub", "hub"};
  router.on_message(hub, {bus::plugin::kResumeTopic, Blob::copy_of("{}")});
  const auto route = [&](std::int64_t bytes) {
    const bus::Message image = image_of(bytes);
    const std::string serial = router.on_message({"camera"}, image);
    EXPECT_TRUE(router.may_read(kHubsSession, image.topic, image.payload.text()));
    return serial + (router.may_read(hub, image.topic, image.payload.text()) ? ", live" : "");
  };
  EXPECT_EQ(route(kMegabyte), "1, live");
  router.on_message(kHubsSession, {bus::plugin::kTakenTopic, Blob::copy_of("1")});
  EXPECT_EQ(route(kMegabyte), "2 only");
  EXPECT_EQ(route(1), "3 only");
  router.on_message(kHubsSession, {bus::plugin::kTakenTopic, Blob::copy_of("2")});
  EXPECT_EQ(route(1), "4, live");
  router.on_disconnect(kHubsSession);
  EXPECT_EQ(route(kMegabyte), "5, live");
}

TEST(Routing, ARefusalNamesItsImageAndGoesToNoTopicOfTheCluster) {
  bus::Message image{"hyps/net/input/door", Blob::copy_of("abc"), false, "", "tag",
                     {{"name", "n"}}};
  for (const std::string topic : {"answers/me", "hyps/c/me/reply"}) {
    image.response_topic = topic;
    EXPECT_EQ(refusal_of(image, {ModelName("net"), "door"}, "full").topic, topic);
  }
  for (const char* topic : {"", "hyps/w/w1/in", "hyps/c/me/x/out", "$SYS/x", "a/#"}) {
    image.response_topic = topic;
    const bus::Message refusal = refusal_of(image, {ModelName("net"), "door"}, "full");
    EXPECT_EQ(refusal.topic, "hyps/net/output");
    EXPECT_EQ(refusal.correlation, "tag");
    EXPECT_EQ(
        refusal.payload.text(),
        R"({"culprit":"cluster","error":"full","error_code":"broker_full",)"
        R"("image_sha256":"ba7816bf8f01cfea414140de5dae2223b00361a396177a9c)"
        R"(b410ff61f20015ad","job":"","model":"net","name":"n","retryable":true,"source":"door",)"
        R"("state":"refused"})");
  }
}

TEST(Routing, OnlyTheHubCanMarkAResult) {
  Router router(limits(96), {});
  const Client hub{"hub", "hub"};
  router.on_message(hub, {bus::plugin::kResumeTopic, Blob::copy_of(R"({"run":7})")});
  bus::Message repeat{"hyps/net/output", Blob::copy_of("{}")};
  repeat.properties = {{bus::plugin::kMarkProperty, "7 0 1 1"}};
  for (const Client& sender : {Client{"hub", "mallory"}, hub}) {
    router.on_message(sender, repeat);
    EXPECT_EQ(router.may_read({"live"}, repeat.topic, repeat.payload.text()), sender.user != "hub");
  }
}

}  // namespace
}  // namespace hyps::broker
