// Recent checkpoints and image files: where values are, and what a power cut leaves of them.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <rocksdb/db.h>

#include <fstream>
#include <thread>

#include "common/base/file.hpp"
#include "common/base/random.hpp"
#include "tests/support/memory_store.hpp"

namespace hyps::store {
namespace {

namespace fs = std::filesystem;
using testing::ElementsAre;
using testing::IsEmpty;

constexpr const char* kImage = "c/j/@image";
constexpr const char* kMap = "c/j/map";

Blob noise(std::size_t size, std::uint64_t seed) {
  Random random(seed);
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.next());
  return Blob::of(std::move(bytes));
}

std::uintmax_t bytes_in(const fs::path& folder) {
  std::uintmax_t bytes = 0;
  std::error_code error;
  for (const auto& file : fs::directory_iterator(folder, error)) {
    const auto size = file.file_size(error);
    if (!error) bytes += size;
  }
  return bytes;
}

bool eventually(const std::function<bool()>& condition) {
  for (int i = 0; i < 3000 && !condition(); ++i) std::this_thread::sleep_for(Milliseconds(10));
  return condition();
}

Entries contents_of(const Store& store) {
  Entries entries;
  EXPECT_TRUE(store.scan("", [&](std::string_view key, const Blob& value) {
    return entries.emplace(key, value).second;
  }));
  return entries;
}

// The parameter is the encryption key.
class Tiers : public testing::TestWithParam<std::string> {
 protected:
  void open(Milliseconds age = Milliseconds(3'600'000)) {
    store_.reset();
    store_ = open_rocksdb(path_, encryption_, age).value();
  }
  void put_job() { ASSERT_TRUE(store_->write(Batch{{job_.begin(), job_.end()}, {}, {}})); }
  void close_and_remove(const char* folder) {
    store_.reset();
    fs::remove_all(path_ / folder);
  }

  const TemporaryFolder folder_;
  const fs::path path_ = folder_.path() / "db";
  Encryption encryption_{GetParam(), true, {}};
  const Entries job_{
      {kImage, noise(1'000'000, 1)}, {kMap, noise(500'000, 2)}, {"j/j", Blob::copy_of("record")}};
  std::unique_ptr<Store> store_;
};

TEST_P(Tiers, LargeValuesBypassTheMainStoreAndOutliveTheProcess) {
  open();
  put_job();
  ASSERT_TRUE(store_->sync());
  EXPECT_LT(bytes_in(path_), 100'000U);
  EXPECT_NEAR(static_cast<double>(bytes_in(path_ / "images")), 1e6, 100);
  EXPECT_GT(bytes_in(path_ / "recent"), 500'000U);
  EXPECT_TRUE(contents_of(*store_) == job_);
  open();
  EXPECT_TRUE(contents_of(*store_) == job_);
  EXPECT_THAT(store_->lost_keys(), IsEmpty());
}

TEST_P(Tiers, APowerCutTakesOnlyTheYoungCheckpoints) {
  open(Milliseconds(60));
  put_job();
  ASSERT_TRUE(eventually([&] { return bytes_in(path_) > 500'000; }));
  ASSERT_TRUE(eventually([&] { return bytes_in(path_ / "recent") < 100'000; }));
  open();
  ASSERT_TRUE(store_->write(Batch{{{"c/k/young", noise(100'000, 3)}}, {}, {}}));
  close_and_remove("recent");
  for (int start = 0; start < 2; ++start) {
    open();
    EXPECT_THAT(store_->lost_keys(), ElementsAre("c/k/young"));
    EXPECT_EQ(store_->get("c/k/young").error().kind, ErrorKind::not_found);
    EXPECT_TRUE(contents_of(*store_) == job_);
  }
  ASSERT_TRUE(store_->write(Batch{{}, {}, {"c/k/"}}));
  EXPECT_THAT(store_->lost_keys(), IsEmpty());
}

TEST_P(Tiers, AnyDamageToTheRecentStoreLosesAtMostItsValues) {
  Random random(1);
  for (int round = 0; round < 20; ++round) {
    open();
    put_job();
    if (round % 2 == 0) {
      ASSERT_TRUE(store_->reclaim());  // It moves the checkpoint from the log to a blob file.
    }
    store_.reset();
    for (const auto& file : fs::directory_iterator(path_ / "recent")) {
      const std::uintmax_t size = file.file_size();
      if (random.below(4) > 0) continue;
      fs::resize_file(file, random.below(2) * random.below(size + 1));
      if (random.below(2) == 0) fs::resize_file(file, size);
    }
    open();
    Entries expected = job_;
    for (const std::string& key : store_->lost_keys()) expected.erase(key);
    EXPECT_TRUE(expected.contains(kImage));
    EXPECT_TRUE(contents_of(*store_) == expected);
    EXPECT_EQ(store_->warning(), "");
  }
}

TEST_P(Tiers, ATornImageIsLostBeforeItsSyncAndCorruptAfterIt) {
  for (const std::uintmax_t size : {0U, 10U, 4096U}) {
    for (const bool is_synced : {false, true}) {
      close_and_remove("");
      open();
      put_job();
      ASSERT_TRUE(!is_synced || store_->sync());
      const fs::path file = fs::directory_iterator(path_ / "images")->path();
      store_.reset();
      fs::resize_file(file, size);
      open();
      EXPECT_EQ(store_->lost_keys().size(), is_synced ? 0U : 1U);
      EXPECT_EQ(store_->get(kImage).error().kind,
                is_synced ? ErrorKind::corrupt : ErrorKind::not_found);
    }
  }
}

TEST_P(Tiers, AnImageStaysUntilItsDeletionIsSynced) {
  open();
  put_job();
  std::ofstream(path_ / "images/notes.txt") << "mine";
  std::ofstream(path_ / "images/99.image") << "It has no pointer.";
  open();
  ASSERT_TRUE(store_->write(Batch{{}, {kImage}, {}}));
  EXPECT_GT(bytes_in(path_ / "images"), 1'000'000U);
  ASSERT_TRUE(store_->sync());
  EXPECT_LT(bytes_in(path_ / "images"), 40U);
  EXPECT_TRUE(fs::exists(path_ / "images/notes.txt"));
  EXPECT_FALSE(fs::exists(path_ / "images/99.image"));
}

TEST_P(Tiers, AnImageThatCannotBeSyncedStopsNoOtherWrite) {
  open();
  put_job();
  const fs::path file = *fs::directory_iterator(path_ / "images");
  fs::remove(file);
  fs::create_symlink(file, file);  // Opening it fails.
  EXPECT_FALSE(store_->sync());
  Batch outcome{{}, {kImage}, {}};
  outcome.sync = true;
  EXPECT_TRUE(store_->write(outcome));
  EXPECT_TRUE(store_->sync());
}

TEST_P(Tiers, AnAgeOfZeroKeepsCheckpointsInTheMainStore) {
  open(Milliseconds(0));
  put_job();
  EXPECT_FALSE(fs::exists(path_ / "recent"));
  EXPECT_TRUE(contents_of(*store_) == job_);
}

TEST_P(Tiers, ABackupHasEverything) {
  open();
  put_job();
  ASSERT_TRUE(store_->backup(folder_.path() / "copy"));
  close_and_remove("");
  EXPECT_TRUE(contents_of(*open_rocksdb(folder_.path() / "copy", encryption_).value()) == job_);
}

TEST_P(Tiers, EncryptionIsTurnedOnAndOffInAllTiers) {
  const auto is_readable = [&](const char* key) {
    return std::ranges::any_of(fs::recursive_directory_iterator(path_), [&](const auto& file) {
      return file.is_regular_file() &&
             read_file(file, 1U << 24U)->text().find(job_.at(key).text().substr(0, 64)) !=
                 std::string::npos;
    });
  };
  open();
  put_job();
  for (const bool is_wanted : {true, false}) {
    encryption_ = {std::string(kKeyBytes, 'k'), is_wanted, {}};
    open();
    EXPECT_TRUE(contents_of(*store_) == job_);
    store_.reset();
    EXPECT_EQ(is_readable(kImage), !is_wanted);
    EXPECT_EQ(is_readable(kMap), !is_wanted);
  }
}

TEST_P(Tiers, RandomWritesMatchAStoreInMemoryWhileCheckpointsMove) {
  const std::vector<std::string> keys{kImage, kMap, "c/j/other", "c/k/@image", "c/k/map", "j/j"};
  const std::vector<Blob> values{Blob(), noise(10, 1), noise(20'000, 2), noise(300'000, 3)};
  Random random(1);
  const auto any = [&](const auto& all) { return all[random.below(all.size())]; };
  MemoryStore model;
  open(Milliseconds(6));
  for (int round = 0; round < 150; ++round) {
    std::vector<Batch> batches(1 + random.below(3));
    for (Batch& batch : batches) {
      for (std::uint64_t n = random.below(4); n > 0; --n)
        batch.puts.emplace_back(any(keys), any(values));
      if (random.below(3) == 0) batch.deletes.push_back(any(keys));
      if (random.below(6) == 0) batch.delete_prefixes.push_back(any(keys).substr(0, 4));
    }
    ASSERT_TRUE(store_->write(batches) && model.write(batches));
    if (round % 50 == 49) open(Milliseconds(6));
    ASSERT_TRUE(contents_of(*store_) == contents_of(model)) << "round " << round;
  }
  ASSERT_TRUE(store_->write(Batch{{}, {}, {"c/"}}) && store_->sync());
  EXPECT_EQ(bytes_in(path_ / "images"), 0U);
}

INSTANTIATE_TEST_SUITE_P(Stores, Tiers, testing::Values("", std::string(kKeyBytes, 'k')),
                         [](const auto& one) { return one.param.empty() ? "plain" : "encrypted"; });

TEST(TiersMarker, AStoreWithAPointerHasAFamilyThatEarlierReleasesRefuse) {
  const TemporaryFolder folder;
  const auto families = [&] {
    std::vector<std::string> names;
    EXPECT_TRUE(rocksdb::DB::ListColumnFamilies({}, folder.path(), &names).ok());
    return names;
  };
  const auto store = open_rocksdb(folder.path()).value();
  ASSERT_TRUE(store->write(Batch{{{kImage, noise(1000, 1)}}, {}, {}}) && store->sync());
  EXPECT_THAT(families(), testing::Not(testing::Contains("tiers-since-hyps-0.7.0")));
  ASSERT_TRUE(store->write(Batch{{{kMap, noise(100'000, 1)}}, {}, {}}));
  EXPECT_THAT(families(), testing::Contains("tiers-since-hyps-0.7.0"));
}

}  // namespace
}  // namespace hyps::store
