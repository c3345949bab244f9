#include "common/cluster/messaging/access.hpp"

#include <gmock/gmock.h>

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {
namespace {

using testing::HasSubstr;
using testing::Not;

TEST(AccessList, of_a_worker_has_its_own_address_for_each_of_its_connections) {
  const std::string list = access_list({{"w1", "worker"}});
  EXPECT_THAT(list, HasSubstr("user w1\n"));
  EXPECT_THAT(list, HasSubstr("user w1-pulse\n"));
  EXPECT_THAT(list, HasSubstr("topic read hyps/w/w1/in\n"));
  EXPECT_THAT(list, HasSubstr("topic write hyps/w/w1/beat\n"));
  EXPECT_THAT(list, Not(HasSubstr("hyps/w/+")));
  EXPECT_THAT(list, Not(HasSubstr("input")));
}

TEST(AccessList, of_a_user_names_the_models_it_may_ask) {
  EXPECT_THAT(access_list({{"alice", "user"}}), HasSubstr("topic write hyps/+/input/alice\n"));
  const std::string list = access_list({{"bob", "user", {"cars", "dogs"}}});
  EXPECT_THAT(list, HasSubstr("topic write hyps/cars/input/bob\n"));
  EXPECT_THAT(list, HasSubstr("topic read hyps/dogs/output\n"));
  EXPECT_THAT(list, Not(HasSubstr("hyps/+/input")));
}

// What this code publishes on or subscribes to is in the table.
TEST(Rights, know_every_topic) {
  const auto is_known = [](const std::string& topic) {
    for (const Right& right : rights()) {
      for (const std::string& filter : topics_for(right, {"x", "user"})) {
        if (matches(filter, topic)) return true;
      }
    }
    return false;
  };
  const ModelName model("m1");
  for (const Role role : {Role::worker, Role::manager, Role::voter}) {
    EXPECT_TRUE(is_known(inbox({role, "x"})));
    EXPECT_TRUE(is_known(outbox({role, "x"})));
    EXPECT_TRUE(is_known(status_topic(service_of(role), "x")));
  }
  for (const std::string& topic :
       {inbox({Role::client, "x/1"}), outbox({Role::client, "x/1"}), beat_topic(WorkerId("x")),
        input_topic(model), input_topic(model, "x"), output_topic(model), events_topic(model),
        std::string(kClusterStatus), std::string(kQueries), status_topic("hub", "hub")}) {
    EXPECT_TRUE(is_known(topic)) << topic;
  }
}

TEST(Rights, belong_to_the_cluster_unless_a_client_is_answered_there) {
  for (const char* topic : {"hyps/m1/events", "hyps/m1/output", "hyps/m1/input/x", "hyps/status",
                            "hyps/w/w1/anything", "hyps/c/x/in", "hyps/c/x/1/out"}) {
    EXPECT_TRUE(belongs_to_cluster(topic)) << topic;
  }
  for (const char* topic : {"hyps/c/x/answer", "hyps/c/x/1/answer", "hyps/mine", "m1/events"}) {
    EXPECT_FALSE(belongs_to_cluster(topic)) << topic;
  }
}

}  // namespace
}  // namespace hyps::bus
