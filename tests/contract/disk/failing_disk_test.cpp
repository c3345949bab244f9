// Fails each write and sync of the store in turn. This program replaces those system calls.
#include <gmock/gmock.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <thread>

#include "common/base/file.hpp"
#include "common/cluster/store/store.hpp"

namespace {

constexpr int kNever = 1 << 30;
std::atomic<int> calls_left{kNever};  // All later calls fail.
std::atomic<int> failure{0};

bool fails(int fd) {
  if (fd <= STDERR_FILENO || calls_left-- > 0) return false;
  errno = failure;
  return true;
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" ssize_t write(int fd, const void* data, size_t size) {
  return fails(fd) ? -1 : ::syscall(SYS_write, fd, data, size);
}
// Nothing here survives a crash, so a real sync would only take time.
extern "C" int fsync(int fd) { return fails(fd) ? -1 : 0; }
extern "C" int fdatasync(int fd) { return fails(fd) ? -1 : 0; }
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

namespace hyps::store {
namespace {

Status put(Store& store, const std::string& key, bool is_synced = false) {
  return store.write(Batch{{{key, Blob::of(std::string(5000, key.back()))}}, {}, {}, is_synced});
}

// Returns the keys that the store has confirmed as durable.
std::vector<std::string> use(Store& store) {
  std::vector<std::string> confirmed;
  for (const char* key : {"a/1", "f/2", "a/3"}) {
    const bool is_written = put(store, key).ok();
    if (store.sync().ok() && is_written) confirmed.emplace_back(key);
  }
  (void)store.reclaim();
  if (put(store, "a/4", /*is_synced=*/true).ok()) confirmed.emplace_back("a/4");
  (void)store.sync();
  return confirmed;
}

bool recovers(Store& store) {
  for (int attempt = 0; attempt < 1000; ++attempt) {
    if (put(store, "a/5").ok() && store.sync().ok()) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  return false;
}

class FailingDisk : public testing::TestWithParam<int> {};

TEST_P(FailingDisk, TheStoreRecoversAndKeepsWhatItConfirmed) {
  failure = GetParam();
  int call = 0;
  for (bool has_failed = true; has_failed; ++call) {
    SCOPED_TRACE(call);
    const TemporaryFolder folder;
    auto store = open_rocksdb(folder.path()).value();
    calls_left = call;
    std::vector<std::string> confirmed = use(*store);
    has_failed = calls_left.exchange(kNever) < 0;
    ASSERT_TRUE(recovers(*store));
    confirmed.emplace_back("a/5");
    store.reset();
    store = open_rocksdb(folder.path()).value();
    EXPECT_EQ(store->warning(), "");
    for (const std::string& key : confirmed) {
      const auto value = store->get(key);
      EXPECT_TRUE(value && value->text() == std::string(5000, key.back())) << key;
    }
  }
  EXPECT_GT(call, 20);
}

INSTANTIATE_TEST_SUITE_P(Errors, FailingDisk, testing::Values(ENOSPC, EIO));

}  // namespace
}  // namespace hyps::store
