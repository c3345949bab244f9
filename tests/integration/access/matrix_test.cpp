// Each kind of client tries every topic of every other one.
#include <gmock/gmock.h>

#include <map>

#include "common/cluster/messaging/topics.hpp"
#include "tests/integration/access/guarded.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;

// Whoever there is: two of each, the second user for one model only.
const std::vector<certs::Holder>& holders() {
  static const std::vector<certs::Holder> all = [] {
    std::vector<certs::Holder> made;
    for (const std::string& kind : bus::kinds_of_clients()) {
      if (kind == "hub") continue;
      made.push_back({kind + "-1", kind});
      made.push_back({kind + "-2", kind});
      if (kind == "user") made.back().models = {"cars"};
    }
    return made;
  }();
  return all;
}

// What may stand for the wildcards of a filter.
std::string concrete(std::string filter, const std::string& name) {
  for (const auto& [word, value] : std::map<std::string, std::string>{
           {bus::kOwnName, name}, {bus::kModel, "shapes"}, {"+", "any"}, {"#", "any"}}) {
    for (std::size_t at = 0; (at = filter.find(word)) != std::string::npos;)
      filter.replace(at, word.size(), value);
  }
  return filter;
}

std::set<std::string> all_topics() {
  std::set<std::string> topics{"hyps/x", "x", "hyps/cars/input", "hyps/cars/output"};
  for (const bus::Right& right : bus::rights()) {
    for (const certs::Holder& holder : holders()) topics.insert(concrete(right.topic, holder.name));
  }
  return topics;
}

bool may(const certs::Holder& holder, const std::string& topic,
         bool (bus::Permissions::*access)(const std::string&) const) {
  certs::Policy policy;
  for (const certs::Holder& one : holders()) policy.users[one.name] = one;
  return (bus::Permissions(holder).*access)(bus::classify(topic, policy));
}

class Access : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    mosquitto_lib_init();
    guarded_ = new Guarded;
    for (const certs::Holder& holder : holders()) {
      std::vector<std::string> more{"--as", holder.role};
      for (const std::string& model : holder.models) more.insert(more.end(), {"--model", model});
      guarded_->issue(holder.name, more);
    }
    guarded_->start_broker();
  }
  static void TearDownTestSuite() {
    delete guarded_;
    mosquitto_lib_cleanup();
  }
  static std::unique_ptr<Guest> guest(const std::string& name, int port, const std::string& id = {},
                                      const std::string& connection = {}) {
    return std::make_unique<Guest>(port, guarded_->certificate(name),
                                   id.empty() ? "test-" + name : id, guarded_->folder() / "ca.crt",
                                   connection);
  }
  static std::unique_ptr<Guest> hub() { return guest("hub", guarded_->services()); }

  static inline Guarded* guarded_ = nullptr;
};

TEST_F(Access, EachHearsItsOwnTopicsOnly) {
  std::map<std::string, std::unique_ptr<Guest>> guests;
  for (const certs::Holder& holder : holders()) {
    auto& one = guests[holder.name] = guest(holder.name, guarded_->services());
    ASSERT_TRUE(one->is_in()) << holder.name;
    // Its own as well: the broker delivers by the filter, and asks the list for each message.
    one->subscribe("#");
  }
  const auto hub = Access::hub();
  ASSERT_TRUE(hub->is_in());
  const std::set<std::string> topics = all_topics();
  std::map<std::string, std::set<std::string>> expected;
  for (const certs::Holder& holder : holders()) {
    for (const std::string& topic : topics) {
      if (may(holder, topic, &bus::Permissions::may_read)) expected[holder.name].insert(topic);
    }
    ASSERT_FALSE(expected[holder.name].empty()) << holder.name;
  }
  // In order, so who has heard its last one has been sent all of them.
  for (const std::string& topic : topics) hub->say(topic);
  for (const certs::Holder& holder : holders()) {
    EXPECT_TRUE(guests[holder.name]->hears(*expected[holder.name].rbegin())) << holder.name;
  }
  for (const certs::Holder& holder : holders()) {
    EXPECT_EQ(guests[holder.name]->heard(), expected[holder.name]) << holder.name;
  }
}

TEST_F(Access, EachWritesItsOwnTopicsOnly) {
  for (const certs::Holder& holder : holders()) {
    const auto listener = hub();
    ASSERT_TRUE(listener->is_in());
    listener->subscribe("#");
    const auto one = guest(holder.name, guarded_->services());
    ASSERT_TRUE(one->is_in()) << holder.name;
    std::set<std::string> expected;
    for (const std::string& topic : all_topics()) {
      if (may(holder, topic, &bus::Permissions::may_write)) expected.insert(topic);
      one->say(topic);
    }
    // What the broker refused is passed over; the last one it takes comes last.
    if (!expected.empty()) {
      EXPECT_TRUE(listener->hears(*expected.rbegin())) << holder.name;
    }
    EXPECT_EQ(listener->heard(), expected) << holder.name;
  }
}

// "hyps/+/input/out" would be an outbox, too.
TEST_F(Access, NobodyIsCalledLikeALevelOfATopic) {
  for (const char* name : {"out", "in", "beat", "status", "hyps-x", "a b", "worker-1-pulse"}) {
    EXPECT_NE(guarded_->certs({"issue", name, "--as", "user"}).code, 0) << name;
    EXPECT_FALSE(std::filesystem::exists(guarded_->certificate(name))) << name;
  }
}

// Not from the table, but as it is promised.
TEST_F(Access, WhatIsPromisedHoldsInTheTable) {
  for (const certs::Holder& holder : holders()) {
    if (holder.name.ends_with("-2")) continue;
    for (const char* topic :
         {"hyps/shapes/output", "hyps/shapes/events", "hyps/status", "hyps/w/worker-1/in",
          "hyps/w/worker-2/out", "hyps/w/worker-2/beat", "hyps/c/operator-2/s/out",
          "hyps/worker/worker-2/status", "hyps/hub/hub/status"}) {
      EXPECT_FALSE(may(holder, topic, &bus::Permissions::may_write))
          << holder.name << " writes " << topic;
    }
    for (const char* topic :
         {"hyps/w/worker-2/in", "hyps/w/worker-2/out", "hyps/shapes/input",
          "hyps/shapes/input/user-1", "hyps/c/operator-2/s/answer", "hyps/query"}) {
      EXPECT_FALSE(may(holder, topic, &bus::Permissions::may_read))
          << holder.name << " reads " << topic;
    }
  }
}

// The two connections of a worker, and clients that would like to be in their place.
TEST_F(Access, NobodyTakesAnothersPlace) {
  const auto worker = guest("worker-1", guarded_->services(), "hyps:worker-1:main");
  const auto pulse = guest("worker-1", guarded_->services(), "hyps:worker-1:pulse", "pulse");
  ASSERT_TRUE(worker->is_in());
  ASSERT_TRUE(pulse->is_in());
  for (const std::string id :
       {"worker-1", "hub", "hyps:worker-1:main", "hyps:hub:x", "hyps-inputs"}) {
    EXPECT_EQ(guest("user-1", guarded_->people(), id)->is_in(), !id.starts_with("hyps")) << id;
    if (id.starts_with("hyps")) {
      EXPECT_FALSE(guest("worker-2", guarded_->services(), id)->is_in()) << id;
    }
  }
  worker->subscribe("hyps/w/worker-1/in");
  const auto hub = Access::hub();
  ASSERT_TRUE(hub->is_in());
  hub->say("hyps/w/worker-1/in");
  EXPECT_TRUE(worker->hears("hyps/w/worker-1/in"));
  EXPECT_EQ(worker->losses() + pulse->losses(), 0);
}

TEST_F(Access, OnlyCertificatesThatCountLetIn) {
  const auto lets_in = [&](const std::string& certificate) {
    return guarded_->publish(certificate, guarded_->people()).code == 0;
  };
  EXPECT_FALSE(lets_in({})) << "none";
  EXPECT_FALSE(lets_in(guarded_->certificate("broker"))) << "a server's";

  const TemporaryFolder elsewhere;
  auto foreign = certs::Authority::create(elsewhere.path());
  ASSERT_TRUE(foreign.ok());
  ASSERT_TRUE(foreign->issue({"user-1", "user"}, 10).ok());
  EXPECT_FALSE(lets_in(elsewhere.path() / "user-1/user-1.crt")) << "of another authority";

  auto own = certs::Authority::open(guarded_->folder());
  ASSERT_TRUE(own.ok());
  ASSERT_TRUE(own->issue({"late", "user"}, -1).ok());
  EXPECT_FALSE(lets_in(guarded_->certificate("late"))) << "expired";

  guarded_->issue("mallory");
  EXPECT_TRUE(lets_in(guarded_->certificate("mallory")));
  EXPECT_EQ(guarded_->certs({"revoke", "mallory"}).code, 0);
  EXPECT_FALSE(lets_in(guarded_->certificate("mallory"))) << "revoked";
  EXPECT_TRUE(lets_in(guarded_->certificate("user-1")));
}

// A worker's certificate is no server's: its holder cannot stand in for the broker.
TEST_F(Access, NobodyElseIsTakenForTheBroker) {
  const int port = free_port().value();
  const std::string stolen = guarded_->folder() / "worker-1/worker-1";
  Mosquitto impostor(fmt::format("listener {} 127.0.0.1\nallow_anonymous true\ncafile {}/ca.crt\n"
                                 "certfile {}.crt\nkeyfile {}.key\n",
                                 port, guarded_->folder().string(), stolen, stolen),
                     port);
  impostor.start();
  EXPECT_EQ(guarded_->publish(guarded_->certificate("user-1"), guarded_->people()).code, 0);
  const Outcome betrayed = guarded_->publish(guarded_->certificate("user-1"), port);
  EXPECT_NE(betrayed.code, 0);
  EXPECT_THAT(betrayed.errors, HasSubstr("TLS error"));
}

}  // namespace
}  // namespace hyps::test
