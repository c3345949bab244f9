#include "services/broker/gate.hpp"

#include <gmock/gmock.h>

#include <array>

namespace hyps::broker {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class Gates : public testing::Test {
 protected:
  Gates() {
    for (const char* name : {"app", "door", "shed"}) policy.users[name] = {name, "user", {}, name};
    policy.users["shed"].models = {"cars"};
    for (const char* name : {"hub", "operator"}) policy.users[name] = {name, name};
    policy.users["w1"] = policy.users["w1-pulse"] = {"w1", "worker"};
    gate.set_policy(policy);
  }
  void admit_anonymous() {
    policy.users["anonymous"] = {"anonymous", "user", {}, "unknown"};
    gate.set_policy(policy);
  }
  // Returns the user, or an empty text after a refusal.
  std::string log_in(const Credentials& credentials, const char* id = "", const char* keeper = "") {
    const std::string own = *id == 0 ? "client" + std::to_string(count) : id;
    return gate.admit({own, "", &connections.at(count++)}, credentials, keeper).value_or("");
  }
  static Credentials password(const char* name) { return {name, name}; }
  static Credentials certificate(const char* name) { return {name, "", std::string("S-") + name}; }
  std::string stamp(const char* user, const char* topic, const char* reply = "") const {
    const auto added = gate.stamp(user, {.topic = topic, .response_topic = reply});
    return added ? added->first + "=" + added->second : "";
  }

  certs::Policy policy;
  Gate gate;
  std::array<char, 32> connections{};
  std::size_t count = 0;
};

TEST_F(Gates, AdmitOnlyWhatThePolicyNames) {
  EXPECT_EQ(log_in(password("app")), "app");
  EXPECT_EQ(log_in(certificate("w1")), "w1");
  for (const Credentials& wrong : {Credentials{}, Credentials{"app"}, Credentials{"app", "door"},
                                   Credentials{"hub"}, password("hub"), certificate("eve")})
    EXPECT_EQ(log_in(wrong), "") << wrong.user;
}

TEST_F(Gates, AdmitAnonymousClientsUnderNoOtherName) {
  policy.users["anonymous"] = {"anonymous", "operator"};  // It is an earlier release's certificate.
  gate.set_policy(policy);
  EXPECT_EQ(log_in({}), "");
  admit_anonymous();
  EXPECT_EQ(log_in({}), "anonymous");
  EXPECT_EQ(log_in({"hub"}), "anonymous");
  EXPECT_EQ(log_in({"app", "wrong"}), "");
}

TEST_F(Gates, ExpelWhatHasBeenRevoked) {
  log_in(password("app"), "a");
  log_in(password("door"), "b");
  log_in(certificate("w1"), "c");
  log_in(password("shed"), "d");
  EXPECT_THAT(gate.set_policy(policy), IsEmpty());
  policy.users.erase("app");
  policy.users["door"].password_hash = "new";
  policy.revoked = {"S-w1"};
  EXPECT_THAT(gate.set_policy(policy), ElementsAre("a", "b", "c"));
  EXPECT_EQ(log_in(certificate("w1")), "");
  EXPECT_FALSE(gate.may_read("app", "hyps/shapes/output"));
}

TEST_F(Gates, KeepTheServicesClientIds) {
  for (const char* id : {"hyps:w1:x", "hyps:hub:x", "hyps-inputs", "hyps:@statistics", "hyps:"})
    EXPECT_EQ(log_in(password("app"), id), "") << id;
  EXPECT_EQ(log_in(certificate("w1"), "hyps:hub:x"), "");
  EXPECT_EQ(log_in(certificate("w1-pulse"), "hyps:w1:x"), "w1-pulse");
  EXPECT_EQ(log_in(certificate("hub"), "hyps-inputs"), "hub");
  for (const char* id : {"hub", "w1", "esp32:aa:bb", "hyps-results"})
    EXPECT_EQ(log_in(password("app"), id), "app") << id;
}

TEST_F(Gates, LetNobodyTakeAnotherUsersConnection) {
  EXPECT_EQ(log_in(password("app"), "x"), "app");
  EXPECT_EQ(log_in(password("app"), "x"), "app");
  gate.leave({"x", "app", connections.data()});  // The first connection has been replaced.
  EXPECT_EQ(log_in(password("door"), "x"), "");
  gate.leave({"x", "app", &connections[1]});
  EXPECT_EQ(log_in(password("door"), "x"), "door");
}

TEST_F(Gates, PassNoLastWillThatWouldNeedAStamp) {
  log_in(password("app"), "x");
  const Client client{"x", "app", connections.data()};
  EXPECT_TRUE(gate.may_write(client, "hyps/query"));
  gate.leave(client);
  EXPECT_FALSE(gate.may_write(client, "hyps/query"));
  EXPECT_FALSE(gate.may_write(client, "hyps/shapes/input"));
  EXPECT_TRUE(gate.may_write(client, "doorbell/status"));
}

TEST_F(Gates, PassASessionOnlyFromNobodyOrTheSharedUser) {
  admit_anonymous();
  EXPECT_EQ(log_in(password("app"), "a", "door"), "");
  EXPECT_EQ(log_in({}, "a", "app"), "");
  EXPECT_EQ(log_in(password("door"), "a", "app"), "door");
  EXPECT_EQ(log_in(password("app"), "b", "anonymous"), "app");
  EXPECT_EQ(log_in(password("app"), "c", "revoked"), "app");
  EXPECT_TRUE(gate.may_read("", "hyps/shapes/output"));
  EXPECT_FALSE(gate.may_read("", "hyps/shapes/input"));
}

TEST_F(Gates, NameSendersAndMarkWhatClientsCouldRead) {
  EXPECT_EQ(stamp("door", "hyps/shapes/input/app"), "hyps-sender=door");
  EXPECT_EQ(stamp("door", "hyps/query", "hyps/c/door/reply"), "hyps-public=1");
  EXPECT_EQ(stamp("operator", "hyps/query", "hyps/c/operator/reply"), "");
  for (const char* topic : {"hyps/query", "hyps/c/operator/query/out"}) {
    for (const char* reply : {"hyps/c/me/reply", "my/reply"})
      EXPECT_EQ(stamp("operator", topic, reply), "hyps-public=1") << topic << reply;
  }
  EXPECT_EQ(stamp("door", "my/topic", "my/reply"), "");
}

}  // namespace
}  // namespace hyps::broker
