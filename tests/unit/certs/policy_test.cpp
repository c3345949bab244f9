#include "common/cluster/security/policy.hpp"

#include <gtest/gtest.h>

#include "common/base/file.hpp"
#include "common/cluster/security/certs.hpp"

namespace hyps::certs {
namespace {

class Policy : public testing::Test {
 protected:
  Policy() {
    for (const char* name : {"ca.crt", "revoked.crl"}) {
      std::filesystem::copy(first_.path() / name, second_.path());
    }
  }
  static std::string text_of(const TemporaryFolder& folder, const char* name) {
    return std::string(read_file(folder.path() / name, kMaxPolicyBytes).value().text());
  }
  static std::string publish(const TemporaryFolder& folder, const std::string& access_list) {
    EXPECT_TRUE(write_file(folder.path() / "acl", access_list));
    EXPECT_TRUE(write_policy(folder.path()));
    return text_of(folder, kPolicyFile);
  }
  Result<PolicyChange> install(const std::string& policy) {
    return install_policy(second_.path(), policy);
  }

  TemporaryFolder first_;
  TemporaryFolder second_;
  Authority authority_ = std::move(Authority::create(first_.path())).value();
};

TEST_F(Policy, CarriesBothListsAndCannotBeRolledBack) {
  ASSERT_TRUE(authority_.issue({"bob", "user"}, 10));
  const std::string with_bob = publish(first_, "user bob\n");
  EXPECT_EQ(install(with_bob).value(), PolicyChange::access_list);
  EXPECT_EQ(text_of(second_, "acl"), "user bob\n");

  ASSERT_TRUE(authority_.revoke("bob"));
  const std::string without_bob = publish(first_, "");
  EXPECT_EQ(install(without_bob).value(), PolicyChange::revocations);
  EXPECT_EQ(text_of(second_, "revoked.crl"), text_of(first_, "revoked.crl"));
  EXPECT_EQ(install(without_bob).value(), PolicyChange::none);
  EXPECT_EQ(install(with_bob).value(), PolicyChange::none);
  EXPECT_EQ(text_of(second_, "acl"), "");
}

TEST_F(Policy, OnlyTheAuthoritysOwnTextIsInstalled) {
  std::string changed = publish(first_, "user bob\n");
  changed.replace(changed.find("user bob"), 8, "user eve");
  const TemporaryFolder other;
  ASSERT_TRUE(Authority::create(other.path()));
  for (const std::string& policy :
       {changed, publish(other, ""), std::string(), std::string("\n")}) {
    EXPECT_EQ(install(policy).error().kind, ErrorKind::invalid) << policy;
  }
  EXPECT_FALSE(std::filesystem::exists(second_.path() / "acl"));
}

}  // namespace
}  // namespace hyps::certs
