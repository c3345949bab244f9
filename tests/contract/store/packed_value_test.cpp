// Checkpoints are stored compressed.
#include "common/cluster/store/packed_value.hpp"

#include <gmock/gmock.h>
#include <rocksdb/db.h>

#include "common/base/file.hpp"
#include "common/base/random.hpp"
#include "common/cluster/store/store.hpp"

namespace hyps::store {
namespace {

// One word in `period` is random, and the others are zero.
Blob sparse_words(std::size_t period) {
  Random random(1);
  std::string bytes((1 << 20) + 3, '\0');
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    if (i / 4 % period == 0) bytes[i] = static_cast<char>(random.below(256));
  }
  return Blob::of(std::move(bytes));
}

TEST(PackedValue, OnlyCheckpointsThatShrinkAreCompressed) {
  EXPECT_FALSE(pack_value("c/job/@image", sparse_words(1)));
  EXPECT_FALSE(pack_value("f/file/0", sparse_words(4)));
  const Blob jpeg = Blob::of("\xff\xd8\xff\xe0" + std::string(sparse_words(4).text()));
  EXPECT_FALSE(pack_value("c/job/@image", jpeg));
  const auto packed = pack_value("c/job/map", sparse_words(4)).value_or(PackedValue{"z", {}});
  EXPECT_LT(packed.bytes.size(), 300'000U);
  EXPECT_TRUE(unpack_value(packed).value().text() == sparse_words(4).text());
  for (const char* header : {"z", "z12", "z99999999999"})
    EXPECT_EQ(unpack_value({header, packed.bytes}).error().kind, ErrorKind::corrupt);
}

TEST(PackedValue, TheFirstOneAddsTheFamilyThatOlderHubsRefuse) {
  const TemporaryFolder folder;
  for (const std::size_t period : {1U, 4U, 8U}) {
    const Blob map = sparse_words(period);
    const Batch synced{{{"c/j/t", map}}, {}, {}, true};  // It goes to the main store at once.
    ASSERT_TRUE(open_rocksdb(folder.path()).value()->write(synced).ok());
    EXPECT_TRUE(open_rocksdb(folder.path()).value()->get("c/j/t").value().text() == map.text());
    std::vector<std::string> families;
    ASSERT_TRUE(rocksdb::DB::ListColumnFamilies({}, folder.path(), &families).ok());
    EXPECT_EQ(families.size(), period == 1 ? 2U : 3U);
  }
}

}  // namespace
}  // namespace hyps::store
