// Tokens, and the certificates that a machine gets for one.
#include <gmock/gmock.h>

#include <filesystem>
#include <string>

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/cluster/security/policy.hpp"
#include "services/cli/cluster/authority.hpp"
#include "services/cli/joining/admission.hpp"
#include "services/cli/joining/tokens.hpp"

namespace hyps::cli {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Key;
using ::testing::Not;

class Joining : public ::testing::Test {
 protected:
  Joining() { EXPECT_TRUE(prepare_authority(folder(), {.passwords = certs::Passwords::plain})); }

  [[nodiscard]] const std::filesystem::path& folder() const { return folder_.path(); }
  [[nodiscard]] Token token(JoinZone zone) const {
    return create_token(folder(), zone, 24, now_).value();
  }
  [[nodiscard]] Result<JoinGrant> join(JoinZone zone, const std::string& name,
                                       const std::string& claim = "mine",
                                       JoinZone wanted = JoinZone::open) const {
    return admit_machine(folder(), {token(zone).secret, name, wanted, claim}, now_);
  }
  [[nodiscard]] std::string role_of(const std::string& name) const {
    return certs::read_policy(folder()).value().users[name].role;
  }

  const Moment now_{"boot", 100, 1'800'000'000};

 private:
  const TemporaryFolder folder_{"hyps-joining"};
};

TEST_F(Joining, TheTokenFixesTheZone) {
  EXPECT_THAT(join(JoinZone::open, "a").value().files,
              ElementsAre(Key("a/a-pulse.crt"), Key("a/a.crt"), Key("a/a.key"), Key("a/ca.crt")));
  EXPECT_EQ(role_of("a"), "open-worker");
  EXPECT_FALSE(join(JoinZone::open, "b", "mine", JoinZone::safe));
  EXPECT_FALSE(join(JoinZone::safe, "b", "mine", JoinZone::control));
  EXPECT_EQ(role_of("b"), "");
  const JoinGrant safe = join(JoinZone::control, "b").value();
  EXPECT_EQ(safe.zone, JoinZone::safe);
  EXPECT_THAT(safe.files, Contains(Key("b-gateway/b-gateway.key")));
  EXPECT_THAT(safe.files, Not(Contains(Key("hub/hub.key"))));
}

TEST_F(Joining, AControlNodeGetsNeitherTheAuthoritysKeyNorThePasswords) {
  const JoinGrant grant = join(JoinZone::control, "c", "mine", JoinZone::control).value();
  EXPECT_THAT(grant.files, Contains(Key("hub/hub.key")));
  EXPECT_THAT(grant.files.at(certs::kPolicyFile), HasSubstr("c-gateway"));
  EXPECT_THAT(grant.files, Not(Contains(Key("ca.key"))));
  EXPECT_THAT(grant.files, Not(Contains(Key("passwords.json"))));
}

TEST_F(Joining, NobodyTakesAnothersName) {
  ASSERT_TRUE(add_client(folder(), {"doorbell", "user"}));
  ASSERT_TRUE(issue_certificate(folder(), {"old", "worker"}));
  ASSERT_TRUE(issue_certificate(folder(), {"lone-gateway", "gateway"}));
  ASSERT_TRUE(join(JoinZone::safe, "pi"));
  const certs::Policy before = certs::read_policy(folder()).value();
  for (const char* name : {"pi",
                           "pi-pulse",
                           "pi-gateway",
                           "old",
                           "lone",
                           "doorbell",
                           "app",
                           "hub",
                           "hub-seat",
                           "operator",
                           "hyps-gateway-operator",
                           "broker",
                           "anonymous",
                           "ca",
                           "home-assistant",
                           "ca.key",
                           "hyps-access",
                           "../x",
                           "out",
                           ""})
    EXPECT_FALSE(join(JoinZone::safe, name, "another's")) << name;
  EXPECT_EQ(certs::read_policy(folder()).value(), before);
}

TEST_F(Joining, AMachineJoinsAgainAndChangesItsZone) {
  ASSERT_TRUE(join(JoinZone::safe, "pi"));
  ASSERT_TRUE(join(JoinZone::safe, "pi"));
  ASSERT_TRUE(join(JoinZone::open, "pi"));
  EXPECT_EQ(role_of("pi"), "open-worker");
  EXPECT_EQ(role_of("pi-gateway"), "");
  EXPECT_EQ(certs::read_policy(folder()).value().revoked.size(), 10U);
  ASSERT_TRUE(join(JoinZone::safe, "pi"));
  EXPECT_EQ(role_of("pi"), "worker");
}

TEST_F(Joining, ANameThatIsIssuedAgainBelongsToTheNewKey) {
  ASSERT_TRUE(join(JoinZone::open, "pi"));
  ASSERT_TRUE(revoke_certificates(folder(), "pi"));
  ASSERT_TRUE(issue_certificate(folder(), {"pi", "worker"}));
  EXPECT_FALSE(join(JoinZone::safe, "pi"));
  const Token safe = token(JoinZone::safe);
  const std::string key = read_text_file(folder() / "pi/pi.key", 4096).value();
  EXPECT_TRUE(admit_machine(
      folder(), {safe.secret, "pi", JoinZone::open, "new", {proof_of(key, safe.authority)}}, now_));
}

TEST_F(Joining, ATokenLastsADayWhateverTheClockDoes) {
  const Token made = token(JoinZone::safe);
  const auto is_valid = [&](const Moment& at) {
    return find_token(folder(), made.secret, at).ok();
  };
  EXPECT_TRUE(is_valid({"boot", 86'000, 0}));
  EXPECT_TRUE(is_valid({"boot", 86'000, 2 * now_.unix_s}));
  EXPECT_FALSE(is_valid({"boot", 86'500, now_.unix_s}));
  EXPECT_TRUE(is_valid({"later", 5, now_.unix_s + 86'000}));
  EXPECT_FALSE(is_valid({"later", 5, now_.unix_s + 86'400}));
  EXPECT_FALSE(is_valid({"later", 5, 0}));
  EXPECT_TRUE(valid_tokens(folder(), {"later", 5, 2 * now_.unix_s}).value().empty());
  EXPECT_FALSE(is_valid(now_));
}

TEST_F(Joining, OnlyAHashIsStoredAndItCanBeRevoked) {
  const Token made = create_token(folder(), JoinZone::safe, 1, Moment::now()).value();
  for (const auto& entry : std::filesystem::directory_iterator(folder() / kJoinsFolder))
    EXPECT_THAT(entry.path().string() + read_text_file(entry, 4096).value(),
                Not(HasSubstr(made.secret)));
  EXPECT_TRUE(revoke_tokens(folder(), made.id()));
  EXPECT_FALSE(find_token(folder(), made.secret, Moment::now()));
  EXPECT_FALSE(revoke_tokens(folder(), made.text()));
}

TEST(JoinMessages, AGrantCannotWriteOutsideItsFolder) {
  for (const char* path : {"../x", "/etc/x", "a/../../x"})
    EXPECT_FALSE(decode_join_grant(encode(JoinGrant{JoinZone::safe, {{path, ""}}}))) << path;
}

}  // namespace
}  // namespace hyps::cli
