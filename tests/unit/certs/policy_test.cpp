#include "common/cluster/security/policy.hpp"

#include <gtest/gtest.h>

#include "common/base/file.hpp"
#include "common/cluster/security/certs.hpp"

namespace hyps::certs {
namespace {

namespace fs = std::filesystem;

// The second folder is another control node's, which has no authority.
class Policies : public testing::Test {
 protected:
  Policies() {
    EXPECT_TRUE(authority_.issue({kBroker, kBroker}, 10));
    publish(first_, "alice");
    for (const char* name : {kBroker, "hyps-access"})
      fs::copy(first_.path() / name, second_.path() / name);
  }
  static std::string publish(const TemporaryFolder& folder, const std::string& user) {
    EXPECT_TRUE(write_policy(folder.path(), {.users = {{user, {user, "user"}}}}));
    return read_policy_text(folder.path() / kPolicyFile).value();
  }
  std::string user_after_receiving(const std::string& text) {
    const fs::path file = second_.path() / kReceivedPolicyFile;
    EXPECT_TRUE(write_file(file, text));
    return current_policy(second_.path(), file).value().users.begin()->first;
  }

  TemporaryFolder first_;
  TemporaryFolder second_;
  Authority authority_ = std::move(Authority::create(first_.path())).value();
};

TEST_F(Policies, TheLaterOneCounts) {
  const std::string with_bob = publish(first_, "bob");
  EXPECT_EQ(user_after_receiving(with_bob), "bob");
  EXPECT_TRUE(write_file(second_.path() / kPolicyFile, publish(first_, "carol")));
  EXPECT_EQ(user_after_receiving(with_bob), "carol");
}

TEST_F(Policies, OnlyTheAuthoritysOwnTextIsReceived) {
  std::string changed = publish(first_, "bob");
  changed.replace(changed.find("bob"), 3, "eve");
  const TemporaryFolder other;
  ASSERT_TRUE(Authority::create(other.path()));
  publish(other, "eve");
  const std::string earlier = "999999999999\n{\"acl\":\"\"}\n";
  const std::string of_earlier_release =
      earlier + sign_text(first_.path() / "ca.key", earlier).value();
  for (const std::string& text : {changed, publish(other, "eve"), of_earlier_release, std::string(),
                                  std::string("z"), std::string("z\n")})
    EXPECT_EQ(user_after_receiving(text), "alice") << text;
}

TEST_F(Policies, OneWithoutASignatureYieldsToAnySignedOne) {
  const std::string with_bob = publish(first_, "bob");
  const std::string local = publish(second_, "carol");
  EXPECT_EQ(user_after_receiving(""), "carol");
  EXPECT_EQ(user_after_receiving(with_bob), "bob");
  EXPECT_LT(policy_version(local), policy_version(with_bob));
}

}  // namespace
}  // namespace hyps::certs
