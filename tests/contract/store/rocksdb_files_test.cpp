// The files that RocksDB keeps: their format and the space that they take.
#include <gmock/gmock.h>
#include <sys/stat.h>

#include <fstream>

#include "common/base/file.hpp"
#include "common/cluster/store/store.hpp"

namespace hyps::store {
namespace {

class RocksFiles : public testing::Test {
 protected:
  // Writes 12 MB into one blob file.
  void SetUp() override {
    Batch batch;
    for (int i = 0; i < 12; ++i) {
      batch.puts.emplace_back("map/" + std::to_string(i), Blob::of(std::string(1 << 20, 'x')));
    }
    batch.puts.emplace_back("record", record_);
    ASSERT_TRUE(store_->write(batch).ok());
    ASSERT_TRUE(store_->reclaim().ok());
  }
  [[nodiscard]] std::filesystem::path file_with(const std::string& extension) const {
    for (const auto& file : std::filesystem::directory_iterator(path_)) {
      if (file.path().extension() == extension) return file;
    }
    return {};
  }
  void remove_and_reclaim(const std::string& prefix) {
    Batch batch;
    batch.delete_prefixes = {prefix};
    ASSERT_TRUE(store_->write(batch).ok());
    ASSERT_TRUE(store_->reclaim().ok());
  }

  const TemporaryFolder folder_;
  const std::filesystem::path path_ = folder_.path() / "store";
  const Blob record_ = Blob::of(std::string(5000, 'r'));
  std::unique_ptr<Store> store_ = open_rocksdb(path_).value();
};

TEST_F(RocksFiles, OneLiveValueDoesNotPinABlobFile) {
  remove_and_reclaim("map/");
  std::int64_t allocated = 0;
  for (const auto& file : std::filesystem::directory_iterator(path_)) {
    struct stat info {};
    if (::stat(file.path().c_str(), &info) == 0) allocated += info.st_blocks * 512;
  }
  EXPECT_LT(allocated, 1 << 20);
  EXPECT_EQ(store_->get("record").value(), record_);
}

TEST_F(RocksFiles, AMostlyLiveBlobFileIsNotRewritten) {
  const auto before = file_with(".blob");
  remove_and_reclaim("map/5");
  EXPECT_TRUE(std::filesystem::exists(before));
}

TEST_F(RocksFiles, TablesHaveFormat5AndNewerOnesAreNotCalledDamaged) {
  store_.reset();
  constexpr int kVersionFromEnd = -12;  // The footer ends with the version and a magic number.
  std::fstream table(file_with(".sst"), std::ios::in | std::ios::out | std::ios::binary);
  EXPECT_EQ(table.seekg(kVersionFromEnd, std::ios::end).get(), 5);
  table.seekp(kVersionFromEnd, std::ios::end).put(99).flush();
  const auto opened = open_rocksdb(path_);
  ASSERT_FALSE(opened.ok());
  EXPECT_EQ(opened.error().kind, ErrorKind::unsupported);
  EXPECT_THAT(opened.error().message, testing::HasSubstr("newer RocksDB"));
  EXPECT_FALSE(std::filesystem::exists(path_.string() + ".damaged"));
}

}  // namespace
}  // namespace hyps::store
