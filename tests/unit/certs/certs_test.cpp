#include "common/cluster/security/certs.hpp"

#include <gmock/gmock.h>
#include <sys/stat.h>

#include "common/base/file.hpp"

namespace hyps::certs {
namespace {

using testing::HasSubstr;

class Certs : public testing::Test {
 protected:
  [[nodiscard]] int rights_of(const std::string& file) const {
    struct stat found {};
    return ::stat((folder_.path() / file).c_str(), &found) == 0 ? found.st_mode & 0777 : -1;
  }
  TemporaryFolder folder_;
  Authority authority_ = std::move(Authority::create(folder_.path())).value();
};

TEST_F(Certs, HaveTheirHoldersNameAndAKeyThatFewCanRead) {
  ASSERT_TRUE(authority_.issue({"w1", "worker", {"pulse"}}, 10).ok());
  EXPECT_EQ(name_in(folder_.path() / "w1/w1.crt").value(), "w1");
  EXPECT_EQ(name_in(folder_.path() / "w1/w1-pulse.crt").value(), "w1-pulse");
  EXPECT_EQ(rights_of("ca.key"), 0600);
  EXPECT_EQ(rights_of("w1/w1.key") & 0037, 0);
  EXPECT_EQ(name_in(folder_.path() / "w1/w1.key").error().kind, ErrorKind::corrupt);
  EXPECT_EQ(name_in(folder_.path() / "w2/w2.crt").error().kind, ErrorKind::not_found);
}

TEST_F(Certs, NameOneHolderEach) {
  ASSERT_TRUE(authority_.issue({"w1", "worker", {"pulse"}}, 10).ok());
  EXPECT_TRUE(authority_.issue({"w1", "worker", {"pulse"}}, 10).ok()) << "renewed";
  EXPECT_THAT(authority_.issue({"w1", "user"}, 10).error().message, HasSubstr("the worker w1"));
  EXPECT_THAT(authority_.issue({"w1-pulse", "user"}, 10).error().message, HasSubstr("worker w1"));
  EXPECT_EQ(authority_.issue({"a/b", "user"}, 10).error().kind, ErrorKind::invalid);
}

TEST_F(Certs, AreKnownToWhoOpensTheFolderUntilTheyAreRevoked) {
  ASSERT_TRUE(authority_.issue({"bob", "user", {}, {"cars"}}, 10).ok());
  auto other = Authority::open(folder_.path());
  ASSERT_TRUE(other.ok());
  EXPECT_THAT(other->identities().at("bob").models, testing::ElementsAre("cars"));
  ASSERT_TRUE(other->issue({"alice", "user"}, 10).ok());
  EXPECT_TRUE(authority_.revoke("alice").ok()) << "made by another process meanwhile";
  EXPECT_EQ(authority_.revoke("alice").error().kind, ErrorKind::not_found);
  EXPECT_TRUE(authority_.identities().contains("bob"));
}

TEST_F(Certs, AreNotOverwrittenByANewAuthority) {
  EXPECT_EQ(Authority::create(folder_.path()).error().kind, ErrorKind::invalid);
  const TemporaryFolder empty;
  EXPECT_EQ(Authority::open(empty.path()).error().kind, ErrorKind::not_found);
}

}  // namespace
}  // namespace hyps::certs
