// What the core makes of requests for backups.
#include <gtest/gtest.h>

#include "common/base/json.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

class Backups : public testing::Test {
 protected:
  void ask(std::uint64_t request, const std::string& name) {
    w_.to_client.clear();
    w_.request(protocol::Backup{request, name});
  }
  void written(Result<std::string> folder) { w_.step(BackupWritten{std::move(folder)}); }
  // What the client was told: the folder, or "refused: why"; "" when nothing.
  std::string told() {
    if (w_.to_client.empty()) return {};
    EXPECT_EQ(w_.to_client.size(), 1U);
    if (const auto* reply = std::get_if<protocol::Reply>(&w_.to_client.back())) {
      return parse_json(reply->json).value("folder", "none");
    }
    return "refused: " + std::get<protocol::Refused>(w_.to_client.back()).message;
  }

  static Config with_backup_folder() {
    Config config;
    config.backup_folder = "/b";
    return config;
  }

  World w_{with_backup_folder()};
};

TEST_F(Backups, AreAnsweredWhenWritten) {
  ask(1, "2026/monday");
  EXPECT_EQ(w_.backups, std::vector<std::string>{"2026/monday"});
  EXPECT_EQ(told(), "");
  written(std::string("/var/backups/2026/monday"));
  EXPECT_EQ(told(), "/var/backups/2026/monday");
}

TEST_F(Backups, ThatFailAreToldSo) {
  ask(1, "monday");
  written(Error{ErrorKind::io, "no space left"});
  EXPECT_EQ(told(), "refused: no space left");
}

TEST_F(Backups, AskedForAgainAreTheSame) {
  ask(1, "monday");
  ask(1, "monday");
  EXPECT_EQ(w_.backups.size(), 1U);
  written(std::string("/b/monday"));
  EXPECT_EQ(told(), "/b/monday");
  ask(1, "monday");
  EXPECT_EQ(told(), "/b/monday") << "its answer was lost on the way";
  EXPECT_EQ(w_.backups.size(), 1U);
  ask(2, "tuesday");
  EXPECT_EQ(w_.backups.size(), 2U);
}

TEST_F(Backups, AreWrittenOneAtATime) {
  ask(1, "monday");
  ask(2, "tuesday");
  EXPECT_NE(told().find("another backup is being written"), std::string::npos) << told();
  EXPECT_EQ(w_.backups.size(), 1U);
}

TEST_F(Backups, LeadNowhereButBelowTheirFolder) {
  for (const char* name : {".", "..", "../x", "x/../../y", "/etc", "x//y", "x/", "x/.", "a b",
                           ".hidden", "-rf", "x\\y", "x\ny"}) {
    ask(1, name);
    EXPECT_NE(told().find("is not a valid backup name"), std::string::npos) << name;
  }
  ask(1, std::string(300, 'x'));
  EXPECT_NE(told().find("is not a valid"), std::string::npos);
  std::string deep = "x";
  for (int i = 0; i < 500; ++i) deep += "/x";
  ask(1, deep);
  EXPECT_NE(told().find("is not a valid"), std::string::npos);
  EXPECT_TRUE(w_.backups.empty());
}

TEST_F(Backups, AreNotForWorkersToAskFor) {
  w_.from_worker("w1", protocol::Backup{1, "monday"});
  EXPECT_TRUE(w_.backups.empty());
  EXPECT_EQ(w_.state().tally.dropped_frames, 1);
}

TEST_F(Backups, AreDownloadedOnlyByTheOperatorWhoAsked) {
  const Peer asker{bus::Role::client, "asker"};
  const Peer manager{bus::Role::manager, "asker"};
  const protocol::FileRef file{"CURRENT", 4, digest_of("text")};
  const auto is_refused = [&](const Peer& peer) {
    const std::size_t before = w_.backup_parts.size();
    w_.step(FromPeer{peer, protocol::PartGet{file.digest, 0}});
    return w_.backup_parts.size() == before;
  };
  w_.step(FromPeer{manager, protocol::Backup{1, ""}});
  EXPECT_TRUE(w_.backups.empty());
  w_.step(FromPeer{asker, protocol::Backup{1, ""}});
  EXPECT_EQ(w_.backups, std::vector<std::string>{""});
  w_.step(BackupWritten{std::string("/outgoing"), {file}});
  EXPECT_TRUE(is_refused(manager));
  EXPECT_TRUE(is_refused({bus::Role::client, "other"}));
  EXPECT_TRUE(is_refused({bus::Role::worker, "w1"}));
  EXPECT_FALSE(is_refused(asker));
}

TEST_F(Backups, AreDeletedAMinuteAfterTheLastPartWasDownloaded) {
  const protocol::FileRef file{"CURRENT", 4, digest_of("text")};
  ask(1, "");
  w_.step(BackupWritten{std::string("/outgoing"), {file}});
  w_.advance(50'000);
  w_.request(protocol::PartGet{file.digest, 0});
  w_.advance(50'000);
  EXPECT_EQ(w_.dropped_backups, 0);
  w_.advance(11'000);
  EXPECT_EQ(w_.dropped_backups, 1);
  ask(2, "");
  EXPECT_EQ(w_.backups.size(), 1U) << "the folder is still being deleted";
  written(std::string("/outgoing"));
  EXPECT_EQ(told(), "");
  ask(2, "");
  EXPECT_EQ(w_.backups.size(), 2U);
}

}  // namespace
}  // namespace hyps::hub
