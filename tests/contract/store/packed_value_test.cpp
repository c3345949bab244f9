// Checkpoints are stored compressed.
#include "common/cluster/store/packed_value.hpp"

#include <gmock/gmock.h>
#include <rocksdb/db.h>

#include "common/base/compression/compress.hpp"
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
  const auto packed = pack_value("c/job/map", sparse_words(4)).value_or(PackedValue{"z", {}});
  EXPECT_LT(packed.bytes.size(), 300'000U);
  EXPECT_TRUE(unpack_value(packed).value().text() == sparse_words(4).text());
  for (const char* header : {"z", "z12", "z99999999999"})
    EXPECT_EQ(unpack_value({header, packed.bytes}).error().kind, ErrorKind::corrupt);
}

// The second piece is not compressed.
compression::Pieces three_pieces_of(const Blob& map) {
  const auto compress = [&](std::size_t offset, std::size_t size) {
    return compression::Piece{compression::compress(map.slice(offset, size).bytes()), size};
  };
  return {
      compress(0, 100'000), {map.slice(100'000, 5000)}, compress(105'000, map.size() - 105'000)};
}

TEST(PackedValue, TheProducersPiecesAreStoredAsTheyAre) {
  const Blob map = sparse_words(4);
  const compression::Pieces pieces = three_pieces_of(map);
  const auto packed = pack_value("c/j/t", map, pieces).value_or(PackedValue{"z", {}});
  EXPECT_EQ(packed.header,
            "z1048579 100000:" + std::to_string(pieces[0].data.size()) + " 5000:5000");
  EXPECT_TRUE(packed.bytes.text().ends_with(pieces[2].data.text()));
  EXPECT_FALSE(pack_value("c/j/t", map, {{map}}));
  for (const bool sync : {false, true}) {
    const TemporaryFolder folder;
    // The value differs from its pieces here, to show which of them the store has used.
    const Batch batch{{{"c/j/t", sparse_words(8)}}, {}, {}, sync, {{"c/j/t", pieces}}};
    ASSERT_TRUE(open_rocksdb(folder.path()).value()->write(batch).ok());
    EXPECT_TRUE(open_rocksdb(folder.path()).value()->get("c/j/t").value() == map);
  }
}

TEST(PackedValue, ADamagedHeaderGivesAnErrorOrTheRightValue) {
  const Blob map = sparse_words(4);
  const auto packed = pack_value("c/j/t", map, three_pieces_of(map)).value_or(PackedValue{"z", {}});
  for (std::size_t at = 0; at < packed.header.size(); ++at) {
    for (const char* text : {"", " ", ":", "0", "7", "-", "99"}) {
      const std::string header = std::string(packed.header).replace(at, 1, text);
      const auto value = unpack_value({header, packed.bytes});
      EXPECT_TRUE(value ? *value == map : value.error().kind == ErrorKind::corrupt) << header;
    }
  }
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
