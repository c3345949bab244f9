// Model files have a column family of their own.
#include <gmock/gmock.h>
#include <rocksdb/db.h>

#include <map>

#include "common/base/file.hpp"
#include "common/cluster/store/store.hpp"

namespace hyps::store {
namespace {

class ModelFiles : public testing::Test {
 protected:
  std::map<std::string, std::uintmax_t> blob_files() const {
    std::map<std::string, std::uintmax_t> sizes;
    for (const auto& file : std::filesystem::directory_iterator(folder.path())) {
      if (file.path().extension() == ".blob") sizes[file.path()] = file.file_size();
    }
    return sizes;
  }

  const TemporaryFolder folder{"hyps-files"};
  const std::string weights = std::string(1 << 20, 'w');
};

TEST_F(ModelFiles, AreMigratedAndThenNeverRewrittenForFrames) {
  {
    rocksdb::Options options;
    options.create_if_missing = options.enable_blob_files = true;
    options.min_blob_size = 4096;
    rocksdb::DB* opened = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(options, folder.path(), &opened).ok());
    const std::unique_ptr<rocksdb::DB> released(opened);
    ASSERT_TRUE(released->Put({}, "kf/model/0", "").ok());
    ASSERT_TRUE(released->Put({}, "vf/model/0", weights).ok());
  }
  auto store = open_rocksdb(folder.path()).value();
  const auto before = blob_files();
  EXPECT_EQ(before.size(), 1U);
  const Blob frame = Blob::copy_of(weights);
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(
        store
            ->write(Batch{{{"g/" + std::to_string(i), frame}}, {"g/" + std::to_string(i - 20)}, {}})
            .ok());
  }
  store.reset();
  EXPECT_THAT(blob_files(), testing::IsSupersetOf(before));
  EXPECT_TRUE(open_rocksdb(folder.path()).value()->get("f/model/0")->text() == weights);
}

TEST_F(ModelFiles, GiveTheirSpaceBackWhenDeleted) {
  auto store = open_rocksdb(folder.path()).value();
  ASSERT_TRUE(
      store
          ->write(
              Batch{{{"f/a/0", Blob::copy_of(weights)}, {"f/b/0", Blob::copy_of(weights)}}, {}, {}})
          .ok());
  ASSERT_TRUE(store->reclaim().ok());
  ASSERT_TRUE(store->write(Batch{{}, {"f/a/0"}, {"f/b/"}}).ok());
  ASSERT_TRUE(store->reclaim().ok());
  store.reset();
  EXPECT_THAT(blob_files(), testing::IsEmpty());
}

}  // namespace
}  // namespace hyps::store
