#include "common/cluster/messaging/topics.hpp"

#include <gtest/gtest.h>

#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {
namespace {

TEST(Topics, of_a_peer_are_below_its_role_and_name) {
  const Peer peer{Role::worker, "w1"};
  EXPECT_EQ(inbox(peer), "hyps/w/w1/in");
  EXPECT_EQ(outbox(peer), "hyps/w/w1/out");
  EXPECT_EQ(inbox({Role::manager, "m"}), "hyps/m/m/in");
  EXPECT_EQ(inbox({Role::client, "c"}), "hyps/c/c/in");
  EXPECT_EQ(all_outboxes(Role::worker), "hyps/w/+/out");
  EXPECT_EQ(to_string(peer), "worker w1");
}

TEST(Topics, an_outbox_names_its_peer) {
  for (const Role role : {Role::worker, Role::manager, Role::client, Role::voter}) {
    const Peer peer{role, "a.b-c_1"};
    EXPECT_EQ(peer_of_outbox(outbox(peer)), peer);
  }
}

TEST(Topics, a_client_known_by_name_has_several_addresses) {
  const Peer client{Role::client, "alice/3f2a"};
  EXPECT_EQ(outbox(client), "hyps/c/alice/3f2a/out");
  EXPECT_EQ(peer_of_outbox(outbox(client)), client);
  EXPECT_TRUE(matches(kAllNamedClients, outbox(client)));
  EXPECT_EQ(user_of(client), "alice");
  EXPECT_EQ(user_of({Role::client, "cli-1"}), "");
  EXPECT_FALSE(peer_of_outbox("hyps/w/alice/3f2a/out"));
}

TEST(Topics, foreign_ones_name_nobody) {
  for (const char* topic :
       {"", "/", "hyps", "hyps/w/w1/in", "hyps/x/w1/out", "hyps/w//out", "hyps/w/w1/out/",
        "hyps/w/../out", "other/w/w1/out", "hyps/w/a b/out"}) {
    EXPECT_FALSE(peer_of_outbox(topic)) << topic;
  }
  for (const char* topic : {"hyps/input", "hyps//input", "hyps/a/b/input", "hyps/+/input", "input",
                            "hyps/a/output", "HYPS/a/input", "hyps/worker/input/status"}) {
    EXPECT_FALSE(parse_input_topic(topic)) << topic;
  }
  for (const char* topic :
       {"hyps/status", "hyps/a/status", "hyps/a/b/c/status", "hyps/a//status"}) {
    EXPECT_FALSE(parse_status_topic(topic)) << topic;
  }
}

TEST(Topics, of_models_and_services_round_trip) {
  const ModelName model("vgg16");
  EXPECT_EQ(input_topic(model), "hyps/vgg16/input");
  EXPECT_EQ(output_topic(model), "hyps/vgg16/output");
  EXPECT_EQ(events_topic(model), "hyps/vgg16/events");
  EXPECT_EQ(input_topic(model, "door"), "hyps/vgg16/input/door");
  for (const char* source : {"", "door", "home/door"}) {
    const auto input = parse_input_topic(input_topic(model, source));
    ASSERT_TRUE(input);
    EXPECT_EQ(input->model, model);
    EXPECT_EQ(input->source, source);
    EXPECT_TRUE(matches(kAllInputs, input_topic(model, source)));
  }
  const auto status = parse_status_topic(status_topic("worker", "w1"));
  ASSERT_TRUE(status);
  EXPECT_EQ(status->service, "worker");
  EXPECT_EQ(status->id, "w1");
}

TEST(Topics, a_model_may_not_take_the_place_of_a_role_or_service) {
  for (const char* name : {"w", "m", "c", "hub", "manager", "worker", "status"}) {
    EXPECT_TRUE(is_reserved(ModelName(name))) << name;
  }
  EXPECT_FALSE(is_reserved(ModelName("vgg16")));
}

}  // namespace
}  // namespace hyps::bus
