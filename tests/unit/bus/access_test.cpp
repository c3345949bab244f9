#include "common/cluster/messaging/access.hpp"

#include <gmock/gmock.h>

#include <array>

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {
namespace {

// Returns "w", "r", "wr" or nothing.
std::string rights_of(const certs::Holder& holder, const std::string& topic) {
  const certs::Policy policy{.users = {{holder.name, holder}, {"other", {"other", "operator"}}}};
  const Permissions permissions(holder);
  const std::string kind = classify(topic, policy);
  return std::string(permissions.may_write(kind) ? "w" : "") +
         (permissions.may_read(kind) ? "r" : "");
}

TEST(Rights, of_a_service_are_those_of_its_own_topics) {
  for (const Role role : {Role::worker, Role::manager, Role::voter}) {
    const certs::Holder holder{"me", service_of(role)};
    EXPECT_EQ(rights_of(holder, inbox({role, "me"})), "r");
    EXPECT_EQ(rights_of(holder, outbox({role, "me"})), "w");
    for (const std::string& topic :
         {inbox({role, "other"}), outbox({role, "other"}), input_topic(ModelName("m1")),
          output_topic(ModelName("m1")), std::string(kClusterStatus), std::string("my/reply")})
      EXPECT_EQ(rights_of(holder, topic), "") << topic;
  }
}

TEST(Rights, of_a_user_are_those_of_a_plain_client) {
  const certs::Holder all{"me", "user"};
  const certs::Holder restricted{"me", "user", {"cars"}};
  for (const auto& [topic, of_all, of_restricted] :
       std::vector<std::array<const char*, 3>>{{"hyps/cars/input", "w", "w"},
                                               {"hyps/cars/input/door", "w", "w"},
                                               {"hyps/cars/output/short", "r", "r"},
                                               {"hyps/dogs/input", "w", ""},
                                               {"hyps/dogs/output", "r", ""},
                                               {"hyps/dogs/events", "r", ""},
                                               {"hyps/camera/door/events", "r", ""},
                                               {"hyps/query", "w", ""},
                                               {"hyps/status", "r", "r"},
                                               {"hyps/incidents", "r", ""},
                                               {"hyps/c/me/reply", "r", "r"},
                                               {"answers/me/1", "r", "r"},
                                               {"hyps/c/nobody/reply", "r", ""},
                                               {"my/reply", "wr", ""}}) {
    EXPECT_EQ(rights_of(all, topic), of_all) << topic;
    EXPECT_EQ(rights_of(restricted, topic), of_restricted) << topic;
  }
}

TEST(Rights, of_a_user_reach_no_service_through_a_wildcard) {
  for (const char* topic :
       {"hyps/c/input/1/out", "hyps/w/input/out", "hyps/c/nobody/out", "hyps/c/nobody/1/in",
        "hyps/c/other/reply", "hyps/c/hyps-operator/1", "answers/other/1", "hyps/hub/resume",
        "hyps/camera/input/switch", "hyps/camera/door/switch", "hyps/gateway/input/beat",
        "homeassistant/status", "home/device/hyps_1/picture", "$SYS/broker/uptime"})
    EXPECT_EQ(rights_of({"me", "user"}, topic), "") << topic;
  EXPECT_EQ(rights_of({"me", "user"}, "hyps/gateway/input/status"), "r");
  EXPECT_EQ(rights_of({"me", "home-assistant"}, "home/device/hyps_1/picture"), "wr");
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
