#include "services/hub/driver/piece_cache.hpp"

#include <gtest/gtest.h>

namespace hyps::hub {
namespace {

store::Batch batch_with(const std::string& key, std::size_t bytes = 10) {
  store::Batch batch;
  batch.puts.emplace_back(key, Blob());
  batch.pieces[key] = {{Blob::of(std::string(bytes, 'x')), 2 * bytes}};
  return batch;
}

TEST(PieceCache, ReturnsTheLatestValueOnce) {
  PieceCache cache;
  cache.note(batch_with("c/j/t"));
  cache.note(batch_with("c/j/t", 20));
  cache.note(batch_with("c/j/u"));
  EXPECT_EQ(cache.take("c/j/t").at(0).data.size(), 20U);
  EXPECT_TRUE(cache.take("c/j/t").empty());
}

TEST(PieceCache, ForgetsWhatIsReplacedOrDeleted) {
  for (const store::Batch& change :
       {store::Batch{{{"c/j/t", Blob()}}, {}, {}}, store::Batch{{}, {"c/j/t"}, {}},
        store::Batch{{}, {}, {"c/j/"}}}) {
    PieceCache cache;
    cache.note(batch_with("c/j/t"));
    cache.note(batch_with("c/k/t"));
    cache.note(change);
    EXPECT_TRUE(cache.take("c/j/t").empty());
    EXPECT_FALSE(cache.take("c/k/t").empty());
  }
}

TEST(PieceCache, DropsTheOldestAtItsLimits) {
  PieceCache cache;
  for (std::size_t i = 0; i <= PieceCache::kMaxEntries; ++i)
    cache.note(batch_with(std::to_string(i)));
  EXPECT_TRUE(cache.take("0").empty());
  EXPECT_FALSE(cache.take("1").empty());
  cache.note(batch_with("large", PieceCache::kMaxBytes));
  EXPECT_TRUE(cache.take("2").empty());
  EXPECT_FALSE(cache.take("large").empty());
}

}  // namespace
}  // namespace hyps::hub
