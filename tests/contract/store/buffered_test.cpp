// The write buffer in front of a disk that hangs or fails.
#include <gmock/gmock.h>

#include <atomic>
#include <thread>

#include "common/cluster/store/buffered_store.hpp"
#include "tests/support/memory_store.hpp"

namespace hyps::store {
namespace {

class HangingDisk final : public Store {
 public:
  using Found = std::function<bool(std::string_view, const Blob&)>;
  Status write(std::span<const Batch> batches) override {
    while (hangs) std::this_thread::sleep_for(Milliseconds(1));
    return fails ? Error{ErrorKind::io, "disk full"} : content_->write(batches);
  }
  Status sync() override { return {}; }
  Result<Blob> get(std::string_view key) const override { return content_->get(key); }
  Status scan(std::string_view, const Found&) const override { return {}; }
  Status scan_keys(std::string_view, const std::function<bool(std::string_view)>&) const override {
    return {};
  }
  Status backup(const std::filesystem::path&) const override { return {}; }
  Status reclaim() override { return {}; }
  [[nodiscard]] std::int64_t free_bytes() const override { return 0; }
  [[nodiscard]] std::int64_t total_bytes() const override { return 0; }

  std::atomic<bool> hangs = true;
  std::atomic<bool> fails = false;

 private:
  std::unique_ptr<Store> content_ = make_memory_store();
};

class Buffered : public testing::Test {
 protected:
  void TearDown() override { disk->hangs = false; }
  Status put(const std::string& key, std::string value) {
    return store->write(Batch{{{key, Blob::of(std::move(value))}}, {}, {}});
  }

  std::shared_ptr<HangingDisk> disk = std::make_shared<HangingDisk>();
  std::shared_ptr<Store> store = make_buffered_store(disk, {Milliseconds(1), 100'000});
};

TEST_F(Buffered, ReadsSeeTheBacklogAndASyncWaitsForIt) {
  for (const char* key : {"a", "b/1", "b/2", "c"}) ASSERT_TRUE(put(key, "old").ok());
  ASSERT_TRUE(store->write(Batch{{{"b/2", Blob::of(std::string("new"))}}, {"a"}, {"b/"}}).ok());
  const auto check = [](const Store& any) {
    EXPECT_FALSE(any.get("a").ok());
    EXPECT_FALSE(any.get("b/1").ok());
    EXPECT_EQ(any.get("b/2")->text(), "new");
    EXPECT_EQ(any.get("c")->text(), "old");
  };
  EXPECT_TRUE(store->has_backlog());
  check(*store);
  disk->hangs = false;
  ASSERT_TRUE(store->sync().ok());
  check(*disk);
}

TEST_F(Buffered, AFullBacklogRefusesImagesButTakesRecords) {
  ASSERT_TRUE(put("first", std::string(100'000, 'x')).ok());
  EXPECT_EQ(put("second", std::string(100'000, 'x')).error().kind, ErrorKind::overloaded);
  EXPECT_TRUE(put("record", "small").ok());
}

TEST_F(Buffered, ALateFailureIsReportedAndTheWriteIsRetried) {
  ASSERT_TRUE(put("a", "1").ok());
  disk->fails = true;
  disk->hangs = false;
  EXPECT_FALSE(store->sync().ok());
  EXPECT_FALSE(put("b", "2").ok());
  disk->fails = false;
  while (!store->sync().ok()) std::this_thread::sleep_for(Milliseconds(10));
  EXPECT_TRUE(disk->get("a").ok());
  EXPECT_FALSE(store->get("b").ok());
}

TEST_F(Buffered, APromptFailureLeavesNothingBehind) {
  disk->hangs = false;
  disk->fails = true;
  store = make_buffered_store(disk, {.wait = Milliseconds(60'000)});
  EXPECT_FALSE(put("a", "1").ok());
  EXPECT_FALSE(store->has_backlog());
}

}  // namespace
}  // namespace hyps::store
