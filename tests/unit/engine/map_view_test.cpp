#include <gtest/gtest.h>

#include "common/model/engine/executor/maps.hpp"

namespace hyps::engine::test {
namespace {

std::int64_t offset_in(const MapView& view, std::int64_t image, std::int64_t channel,
                       std::int64_t pixel) {
  return image * view.next_image + channel / view.block * view.next_block + channel % view.block +
         pixel * view.next_pixel;
}

TEST(MapView, CountsThePaddedBlockOfABlockedMap) {
  const Desc desc = blocked_desc({2, 20, 3, 5}, 8).value();
  for (const MapView& view : {map_view(desc).value(), map_view(desc, 8).value()}) {
    EXPECT_EQ((cnn::Shape{view.images, view.blocks, view.height, view.width, view.block}),
              (cnn::Shape{2, 3, 3, 5, 8}));
    EXPECT_EQ(offset_in(view, 1, 19, 7), ((1 * 3 + 2) * 15 + 7) * 8 + 3);
  }
}

TEST(MapView, AddressesPartOfAWiderMapInAnyBlockSize) {
  const Place whole{0, channels_last({2, 40, 3, 5})};
  const Desc part = channels_of(whole, 8, {2, 24, 3, 5}).desc;
  EXPECT_EQ(map_view(part).value().block, 24);
  for (const std::int64_t block : {4, 8, 24}) {
    const MapView view = map_view(part, block).value();
    EXPECT_EQ(view.blocks, 24 / block);
    EXPECT_EQ(offset_in(view, 1, 19, 7), (1 * 15 + 7) * 40 + 19);
  }
}

TEST(MapView, IsEmptyIfTheMapHasNoSuchBlocks) {
  EXPECT_FALSE(map_view(plain_desc({1, 16, 3, 5})));
  EXPECT_FALSE(map_view(channels_last({1, 16, 5})));
  EXPECT_FALSE(map_view(channels_last({1, 12, 3, 5}), 8));
  EXPECT_FALSE(map_view(blocked_desc({1, 16, 3, 5}, 16).value(), 8));
}

}  // namespace
}  // namespace hyps::engine::test
