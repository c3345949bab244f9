// A whole cluster whose broker asks for certificates, and people who use it side by side.
#include "tests/integration/access/guarded_cluster.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;
using testing::Not;

TEST_F(GuardedCluster, AnswersWhoMayAsk) {
  const Outcome answer = hyps("alice", {"infer", "--model", "shapes", star_});
  EXPECT_EQ(answer.code, 0) << answer.errors;
  EXPECT_THAT(answer.output, HasSubstr("star"));
  const Outcome order = hyps("alice", {"remove", "shapes", "--force"});
  EXPECT_NE(order.code, 0);
  EXPECT_THAT(order.errors, HasSubstr("alice may not do this"));
  EXPECT_NE(hyps("bob", {"infer", "--model", "shapes", "--timeout", "3", star_}).code, 0);
  EXPECT_THAT(hyps("operator", {"get", "jobs"}).output, Not(HasSubstr("bob")));

  // Two commands of one user, at a time; and a worker's connections do not throw each other out.
  Process first(command("operator", {"infer", star_}), folder_.path() / "first");
  Process second(command("operator", {"infer", star_}), folder_.path() / "second");
  EXPECT_EQ(first.wait_ms(60'000), 0) << text_of(folder_.path() / "first");
  EXPECT_EQ(second.wait_ms(60'000), 0) << text_of(folder_.path() / "second");
  for (const char* name : {"hub", "worker-1", "manager", "voter"}) {
    EXPECT_THAT(text_of(log(name)), Not(HasSubstr("bus.lost"))) << name;
  }
}

// So many pictures a second for each user, of ten seconds at a time (user_jobs_per_second).
TEST_F(GuardedCluster, RefusesAUserWhoSendsTooManyPictures) {
  const std::vector<std::string> many(14, star_);
  std::vector<std::string> words{"infer", "--model", "shapes"};
  words.insert(words.end(), many.begin(), many.end());
  const Outcome alice = hyps("alice", words);
  EXPECT_EQ(alice.code, 1);
  EXPECT_THAT(alice.output, HasSubstr("alice sent more than 1 images per second"));
  EXPECT_EQ(hyps("operator", {"infer", star_}).code, 0) << "others go on";
}

TEST_F(GuardedCluster, RefusesAPictureOfTooManyPixels) {
  const std::string large = folder_.path() / "large.ppm";
  std::ofstream(large) << "P6 17000 17000 255\n" << std::string(1000, 'x');
  const Outcome outcome = hyps("alice", {"infer", "--model", "shapes", large});
  EXPECT_EQ(outcome.code, 1);
  EXPECT_THAT(outcome.output, HasSubstr("send one of at most 256 million"));
}

TEST_F(GuardedCluster, GoesOnWhenAllConnectionsAreTaken) {
  std::vector<std::unique_ptr<Guest>> crowd;
  const auto let_in_another = [&] {
    crowd.push_back(std::make_unique<Guest>(guarded_.people(), guarded_.certificate("alice"),
                                            fmt::format("hyps-{}", crowd.size()),
                                            guarded_.folder() / "ca.crt"));
    return crowd.back()->is_in();
  };
  const auto is_full = [&] {
    return guarded_.publish(guarded_.certificate("operator"), guarded_.people()).code != 0;
  };
  while (crowd.size() < 40) ASSERT_TRUE(let_in_another()) << crowd.size();
  // Mosquitto 2.0.11 loses count of those who have gone, and lets others in for them.
  const Outcome broker = run_program({"mosquitto", "-h"});
  if ((broker.output + broker.errors).find("version 2.0.11") == std::string::npos) {
    for (int i = 0; i < 3 && !is_full(); ++i) let_in_another();
    EXPECT_TRUE(is_full());
  }
  EXPECT_EQ(guarded_.publish(guarded_.certificate("worker-1"), guarded_.services()).code, 0)
      << "services have their own";
  crowd.clear();
  EXPECT_EQ(hyps("operator", {"infer", star_}).code, 0);
}

TEST_F(GuardedCluster, ErrorsNameTheirCauseAndAGuestMayLook) {
  for (const char* name : {"guest", "revoked"}) guarded_.issue(name);
  ASSERT_EQ(guarded_.certs({"revoke", "revoked"}).code, 0);
  ASSERT_TRUE(certs::Authority::open(guarded_.folder())->issue({"expired", "user"}, -1).ok());
  EXPECT_THAT(hyps("revoked", {"get", "workers"}).errors, HasSubstr("has been revoked"));
  EXPECT_THAT(hyps("expired", {"get", "workers"}).errors, HasSubstr("has expired"));
  EXPECT_THAT(hyps("guest", {"get", "workers"}).output, HasSubstr("worker-1"));
  EXPECT_EQ(hyps("guest", {"describe", "model", "none"}).code, 3);
  EXPECT_THAT(hyps("guest", {"drain", "worker-1"}).errors, HasSubstr("guest may not do this"));
  for (const std::string name : {"bob", "guest"}) {
    EXPECT_THAT(hyps(name, {"infer", "--model", "shapes", star_}).errors,
                HasSubstr(name + " may not use the model 'shapes'"));
  }
  EXPECT_THAT(hyps("bob", {"infer", star_}).errors, HasSubstr("--model"));
  std::filesystem::remove(guarded_.folder() / "alice/alice.key");
  EXPECT_THAT(hyps("alice", {"infer", star_}).errors, HasSubstr("alice.key"));
}

}  // namespace
}  // namespace hyps::test
