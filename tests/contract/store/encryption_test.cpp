// A store that is encrypted: what its files tell, who opens it, and how it becomes so.
#include "common/cluster/store/encryption.hpp"

#include <gmock/gmock.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <filesystem>
#include <map>
#include <thread>

#include "common/base/digest.hpp"
#include "common/base/file.hpp"
#include "common/base/random.hpp"
#include "common/cluster/store/rewriting.hpp"
#include "common/cluster/store/store.hpp"
#include "tests/support/memory_store.hpp"

namespace hyps::store {
namespace {

namespace fs = std::filesystem;
using testing::HasSubstr;

constexpr const char* kSecretKey = "j/who-asked/answer";
constexpr const char* kSecretValue = "a-bicycle-at-the-door";

std::string key_of(char letter) {
  std::string key(kKeyBytes, letter);
  key.front() = '\0';
  return key;
}

Encryption with(std::string key, bool is_wanted = true) { return {std::move(key), is_wanted, {}}; }

std::unique_ptr<Store> must_open(const fs::path& folder, const Encryption& encryption) {
  auto store = open_rocksdb(folder, encryption);
  if (store.ok()) return std::move(store).value();
  ADD_FAILURE() << store.error().message;
  return make_memory_store();
}

Error refusal(const fs::path& folder, const Encryption& encryption) {
  const auto store = open_rocksdb(folder, encryption);
  if (!store.ok()) return store.error();
  ADD_FAILURE() << folder << " is opened";
  return {};
}

std::string large_value(int n) {
  std::string value;
  while (value.size() < 200'000) value += kSecretValue + std::to_string(n);
  return value;
}

constexpr int kValues = 40;

void fill(Store& store) {
  for (int n = 0; n < kValues; ++n) {
    Batch batch;
    const std::string key = kSecretKey + std::to_string(n);
    batch.puts = {{key, Blob::copy_of(kSecretValue + std::to_string(n))},
                  {key + "/map", Blob::of(large_value(n))}};
    batch.sync = n == kValues - 1;
    ASSERT_TRUE(store.write(batch).ok());
  }
}

void expect_filled(const Store& store) {
  EXPECT_EQ(store.warning(), "");
  for (int n = 0; n < kValues; ++n) {
    const std::string key = kSecretKey + std::to_string(n);
    const auto small = store.get(key);
    const auto large = store.get(key + "/map");
    ASSERT_TRUE(small.ok() && large.ok()) << n;
    EXPECT_EQ(small->text(), kSecretValue + std::to_string(n));
    EXPECT_EQ(digest_of(large->bytes()), digest_of(large_value(n)));
  }
}

// Files below the folder in which somebody finds a key or a value.
std::vector<std::string> telling_files(const fs::path& folder) {
  std::vector<std::string> telling;
  for (const auto& entry : fs::recursive_directory_iterator(folder)) {
    if (!entry.is_regular_file()) continue;
    const auto content = read_file(entry.path(), 1U << 30U);
    EXPECT_TRUE(content.ok());
    for (const char* secret : {kSecretKey, kSecretValue}) {
      if (content->text().find(secret) != std::string_view::npos) {
        telling.push_back(entry.path().string());
      }
    }
  }
  return telling;
}

std::map<std::string, std::string> files_of(const fs::path& folder) {
  std::map<std::string, std::string> files;
  for (const auto& entry : fs::directory_iterator(folder)) {
    if (entry.is_regular_file()) files[entry.path()] = read_file(entry.path(), 1U << 30U)->text();
  }
  return files;
}

TEST(Encryption, NoFileTellsAKeyOrAValue) {
  const TemporaryFolder folder;
  const fs::path db = folder.path() / "db";
  {
    const auto readable = must_open(folder.path() / "readable", {});
    fill(*readable);
    EXPECT_FALSE(telling_files(folder.path()).empty()) << "this test finds them";
  }
  fs::remove_all(folder.path() / "readable");
  {
    const auto store = must_open(db, with(key_of('a')));
    fill(*store);
    EXPECT_EQ(telling_files(folder.path()), std::vector<std::string>()) << "in the log";
  }
  const auto store = must_open(db, with(key_of('a')));
  ASSERT_TRUE(store->reclaim().ok());
  ASSERT_TRUE(store->backup(folder.path() / "backup").ok());
  EXPECT_EQ(telling_files(folder.path()), std::vector<std::string>()) << "in tables and the backup";
  expect_filled(*store);
  expect_filled(*must_open(folder.path() / "backup", with(key_of('a'))));
  EXPECT_TRUE(is_encrypted(folder.path() / "backup"));
}

TEST(Encryption, TwoFilesOfTheSameContentDiffer) {
  const TemporaryFolder folder;
  for (const char* name : {"a", "b"}) {
    fill(*must_open(folder.path() / name, with(key_of('a'))));
    must_open(folder.path() / name, with(key_of('a'))).reset();
  }
  const auto a = read_file(folder.path() / "a" / "CURRENT", 1000);
  const auto b = read_file(folder.path() / "b" / "CURRENT", 1000);
  ASSERT_TRUE(a.ok() && b.ok());
  EXPECT_EQ(a->size(), b->size());
  EXPECT_NE(a->text(), b->text());
}

TEST(Encryption, WithoutItsKeyAStoreIsRefusedAndUntouched) {
  const TemporaryFolder folder;
  const fs::path db = folder.path() / "db";
  fill(*must_open(db, with(key_of('a'))));
  const auto before = files_of(db);
  for (const auto& wrong : {with(""), with(key_of('b')), with(key_of('b'), false),
                            with(key_of('a').substr(1)), with(key_of('a') + "\n")}) {
    EXPECT_EQ(refusal(db, wrong).kind, ErrorKind::invalid);
  }
  EXPECT_THAT(refusal(db, with("")).message, HasSubstr("is encrypted"));
  EXPECT_THAT(refusal(db, with(key_of('b'))).message, HasSubstr("another key"));
  EXPECT_THAT(refusal(db, with("short")).message, HasSubstr("32 bytes, but this one has 5"));
  EXPECT_EQ(files_of(db), before);
  EXPECT_FALSE(fs::exists(folder.path() / "db.damaged"));
  expect_filled(*must_open(db, with(key_of('a'))));
}

TEST(Encryption, AStoreThatIsThereIsRewrittenAndBackAgain) {
  const TemporaryFolder folder;
  const fs::path db = folder.path() / "db";
  fill(*must_open(db, {}));
  ASSERT_TRUE(write_file(db / "store.key", key_of('a')));
  std::vector<std::int64_t> told;
  Encryption encryption = with(key_of('a'));
  encryption.rewrites = [&](std::int64_t bytes) { told.push_back(bytes); };
  for (int i = 0; i < 2; ++i) expect_filled(*must_open(db, encryption));
  ASSERT_EQ(told.size(), 1U) << "once";
  EXPECT_GT(told.front(), kValues * 200'000);
  EXPECT_EQ(telling_files(folder.path()), std::vector<std::string>());
  EXPECT_EQ(read_file(db / "store.key", 100)->text(), key_of('a')) << "no file of the store";

  encryption.is_wanted = false;
  for (int i = 0; i < 2; ++i) expect_filled(*must_open(db, encryption));
  EXPECT_EQ(told.size(), 2U);
  expect_filled(*must_open(db, {}));
}

TEST(Encryption, ABackupFromBeforeStaysAsItIs) {
  const TemporaryFolder folder;
  const fs::path db = folder.path() / "db";
  {
    const auto store = must_open(db, {});
    fill(*store);
    ASSERT_TRUE(store->backup(folder.path() / "backup").ok());
  }
  expect_filled(*must_open(db, with(key_of('a'))));
  EXPECT_FALSE(is_encrypted(folder.path() / "backup"));
  expect_filled(*must_open(folder.path() / "backup", {}));
}

TEST(Encryption, WhoHasItOpenIsNotDisturbed) {
  const TemporaryFolder folder;
  const fs::path db = folder.path() / "db";
  const auto store = must_open(db, {});
  fill(*store);
  EXPECT_EQ(refusal(db, with(key_of('a'))).kind, ErrorKind::io);
  EXPECT_FALSE(is_encrypted(db));
  expect_filled(*store);
}

// A log whose file was made, and had nothing in it yet, when the machine went down.
TEST(Encryption, EmptyFilesAreWhatACrashLeaves) {
  const TemporaryFolder folder;
  const fs::path db = folder.path() / "db";
  fill(*must_open(db, with(key_of('a'))));
  must_open(db, with(key_of('a'))).reset();
  for (const auto& entry : fs::directory_iterator(db)) {
    if (entry.path().extension() == ".log") fs::resize_file(entry.path(), 0);
  }
  expect_filled(*must_open(db, with(key_of('a'))));
}

// Killed at any moment of a rewriting, in either direction, it goes on.
TEST(Encryption, NothingIsLostWhenARewritingIsKilled) {
  const TemporaryFolder folder;
  const fs::path db = folder.path() / "db";
  const std::string key = key_of('a');
  fill(*must_open(db, {}));
  Random random(3);
  for (int round = 0; round < 16; ++round) {
    const bool to_encrypted = round % 2 == 0;
    std::array<int, 2> pipe_ends{};
    ASSERT_EQ(::pipe(pipe_ends.data()), 0);
    const pid_t child = ::fork();
    if (child == 0) {
      const auto env = make_encrypted_env(key);
      (void)rewrite(db, **env, to_encrypted,
                    [&](std::int64_t) { (void)!::write(pipe_ends[1], ".", 1); });
      ::_exit(0);
    }
    ::close(pipe_ends[1]);
    char dot = 0;
    EXPECT_EQ(::read(pipe_ends[0], &dot, 1), 1) << round;
    ::close(pipe_ends[0]);
    std::this_thread::sleep_for(std::chrono::microseconds(1U << random.below(18)));
    ::kill(child, SIGKILL);
    ::waitpid(child, nullptr, 0);
    if (is_encrypted(db)) {
      EXPECT_EQ(refusal(db, {}).kind, ErrorKind::invalid);
    }
    expect_filled(*must_open(db, with(key, to_encrypted)));
    EXPECT_EQ(is_encrypted(db), to_encrypted);
    EXPECT_EQ(telling_files(db).empty(), to_encrypted);
  }
}

TEST(Encryption, ADiskWithoutRoomForItIsToldAndTheStoreStays) {
  const TemporaryFolder folder;
  const fs::path disk = folder.path() / "disk";
  fs::create_directory(disk);
  const bool mounted = ::unshare(CLONE_NEWNS) == 0 &&
                       ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0 &&
                       ::mount("tmpfs", disk.c_str(), "tmpfs", 0, "size=32m") == 0;
  if (!mounted) GTEST_SKIP() << "needs root: a disk that can be filled cannot be mounted";
  fill(*must_open(disk / "db", {}));
  const std::string ballast(fs::space(disk).available - (4U << 20U), 'b');
  ASSERT_TRUE(write_file(disk / "ballast", ballast));
  const Error error = refusal(disk / "db", with(key_of('a')));
  EXPECT_EQ(error.kind, ErrorKind::overloaded) << error.message;
  EXPECT_THAT(error.message, HasSubstr("MB of disk space, but only"));
  EXPECT_FALSE(is_encrypted(disk / "db"));
  fs::remove(disk / "ballast");
  expect_filled(*must_open(disk / "db", with(key_of('a'))));
  (void)::umount2(disk.c_str(), MNT_DETACH);
}

TEST(EncryptedLog, MayEndInsideItsHeader) {
  for (const unsigned size : {0, 3, 7, 8, 10, 31, 32}) {
    SCOPED_TRACE(size);
    const TemporaryFolder folder;
    fill(*must_open(folder.path(), with(key_of('a'))));
    must_open(folder.path(), with(key_of('a')));  // This flushes the log and starts a new one.
    for (const auto& file : fs::directory_iterator(folder.path())) {
      if (file.path().extension() == ".log") fs::resize_file(file, size);
    }
    expect_filled(*must_open(folder.path(), with(key_of('a'), size != 31)));
  }
}

}  // namespace
}  // namespace hyps::store
