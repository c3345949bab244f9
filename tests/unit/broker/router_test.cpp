#include "services/broker/router.hpp"

#include <gmock/gmock.h>

namespace hyps::broker {
namespace {

constexpr std::int64_t kMegabyte = 1 << 20;
const Client kHubsSession{bus::kInputSession, "hub", &kMegabyte};

Options limits(std::int64_t memory_mb) {
  return {.has_sessions = true,
          .memory_bytes = memory_mb * kMegabyte,
          .max_queued_bytes = 32 * kMegabyte,
          .max_queued_messages = 50};
}

bus::Message image_of(std::int64_t bytes, const char* topic = "hyps/net/input") {
  return {topic, Blob::of(std::string(static_cast<std::size_t>(bytes), 'x'))};
}

bool reaches(Router& router, const Client& client, const bus::Message& message) {
  return router.may_read(client, message.topic, message.payload.text());
}

int count_admitted(Router& router, const bus::Message& image, int images) {
  for (int admitted = 0; admitted < images; ++admitted) {
    router.on_message({"camera"}, image);
    if (!reaches(router, {"watcher"}, image)) return admitted;
  }
  return images;
}

void send_taken(Router& router, const bus::plugin::Taken& taken,
                const Client& from = kHubsSession) {
  router.on_message(from, {bus::plugin::kTakenTopic, Blob::of(bus::plugin::encode(taken))});
}

// The probe for a new reader does not count.
std::ptrdiff_t count_deliveries(Router& router) {
  return std::ranges::count_if(router.tick({}, 0, true).deliveries,
                               [](const bus::Message& one) { return !one.payload.empty(); });
}

TEST(Routing, WithoutADiskImagesAreAdmittedWhileTheQueueAndTheMemoryHoldThem) {
  const auto admitted = [](std::int64_t memory_mb, std::int64_t bytes) {
    Router router(limits(memory_mb), {});
    return count_admitted(router, image_of(bytes), 60);
  };
  EXPECT_EQ(admitted(96, 100), 50);
  EXPECT_EQ(admitted(96, 3 * kMegabyte), 10);
  EXPECT_EQ(admitted(96, 16 * kMegabyte), 1);
  EXPECT_EQ(admitted(59, 3 * kMegabyte), 8);
  EXPECT_EQ(admitted(59, 16 * kMegabyte), 0);
}

TEST(Routing, TheQueuesOfOtherClientsCountTowardsTheMemory) {
  Router router(limits(96), {});
  router.may_read({kStatisticsClient}, kStoredBytesTopic, "33000000");
  EXPECT_EQ(count_admitted(router, image_of(16 * kMegabyte), 1), 0);
  EXPECT_EQ(count_admitted(router, image_of(3 * kMegabyte), 1), 1);
}

TEST(Routing, WhatTheHubHasTakenMakesSpaceAndFramesNeedNone) {
  Router router(limits(96), {});
  send_taken(router, {7, {}, {true, "", {"frames"}}});
  EXPECT_EQ(count_admitted(router, image_of(1), 60), 50);
  EXPECT_EQ(count_admitted(router, image_of(1, "hyps/frames/input"), 60), 60);
  EXPECT_EQ(count_deliveries(router), 26);
  send_taken(router, {7, {1, 40}});  // It has not been sent.
  send_taken(router, {7, {1, 25}}, {"mallory"});
  send_taken(router, {7, {1, 20}});
  EXPECT_EQ(count_admitted(router, image_of(1), 60), 20);
}

TEST(Routing, AQueuedImageReachesTheHubOnlyThroughTheFeedAtAnyQos) {
  for (const int qos : {0, 1, 2}) {
    Router router(limits(96), {});
    const Client hub{"hub", "hub"};
    router.on_message(hub, {bus::plugin::kResumeTopic, Blob::copy_of("{}")});
    send_taken(router, {7});
    const bus::Message image = image_of(10);
    EXPECT_TRUE(router.on_message({"camera"}, image, qos).needs_queued_property);
    if (qos == 2) router.on_message({"other"}, {"before/the/release", Blob::copy_of("x")});
    EXPECT_FALSE(reaches(router, hub, image));
    EXPECT_FALSE(reaches(router, kHubsSession, image));
    EXPECT_TRUE(reaches(router, {"watcher"}, image));
    EXPECT_EQ(count_deliveries(router), 1);
  }
}

TEST(Routing, AnImageWithQos2CountsOnceIfItsPublisherMustRepeatIt) {
  Router router(limits(96), {});
  send_taken(router, {7});
  const Client camera{"camera"};
  const std::array copies{image_of(10), image_of(10), image_of(10)};
  router.on_message(camera, copies[0], 2);
  router.on_disconnect(camera);
  router.on_message(camera, copies[1], 2);
  EXPECT_EQ(count_deliveries(router), 1);
  router.on_message(camera, copies[2], 2);
  EXPECT_EQ(count_deliveries(router), 1);
}

TEST(Routing, FramesDoNotWaitForTheHubAndAFollowerGetsNewImagesToRefuse) {
  Router router(limits(96), {{}, {true, "", {"frames"}}});
  const bus::Message frame = image_of(1, "hyps/frames/input");
  EXPECT_FALSE(router.on_message({"camera"}, frame).needs_queued_property);
  EXPECT_FALSE(reaches(router, kHubsSession, frame));
  send_taken(router, {});
  const bus::Message image = image_of(1);
  EXPECT_FALSE(router.on_message({"camera"}, image).needs_queued_property);
  EXPECT_TRUE(reaches(router, kHubsSession, image));
}

TEST(Routing, ABrokerWithABridgeQueuesNothingUntilItHasSeenAHub) {
  Router router({.has_outward_bridge = true}, {});
  EXPECT_FALSE(router.on_message({"camera"}, image_of(1)).needs_queued_property);
  send_taken(router, {7, {}, {true}});
  EXPECT_TRUE(router.on_message({"camera"}, image_of(1)).needs_queued_property);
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
