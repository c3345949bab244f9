#include "common/plan/exposure/guess.hpp"

#include <gmock/gmock.h>

#include "common/base/random.hpp"
#include "common/plan/exposure/leaves.hpp"

namespace hyps::exposure {
namespace {

constexpr int kPictures = 12;

cnn::Tensor noise(const cnn::Shape& shape, Random& random) {
  std::vector<float> values(static_cast<std::size_t>(cnn::element_count(shape)));
  for (float& value : values) value = random.uniform(-1, 1);
  return cnn::Tensor::floats(shape, std::move(values));
}

// The mean of each block of `step` squares, times `factor`.
cnn::Tensor shrunk(const cnn::Tensor& picture, int step, float factor) {
  const auto side = static_cast<int>(picture.shape[2]);
  const int small = side / step;
  std::vector<float> values(static_cast<std::size_t>(small) * small);
  for (int y = 0; y < small * step; ++y) {
    for (int x = 0; x < small * step; ++x) {
      values[static_cast<std::size_t>(y / step) * small + x / step] +=
          factor * picture.f32()[static_cast<std::size_t>(y) * side + x];
    }
  }
  return cnn::Tensor::floats({1, 1, small, small}, std::move(values));
}

std::vector<Pair> pairs_by(auto&& map_of) {
  Random random(7);
  std::vector<Pair> pairs;
  for (int i = 0; i < kPictures; ++i) {
    const cnn::Tensor picture = noise({1, 1, 32, 32}, random);
    const cnn::Tensor map = map_of(picture, random);
    pairs.push_back(pair_of(picture, false, map));
  }
  return pairs;
}

TEST(Guess, FindsAPictureThatIsOnlyScaled) {
  const auto pairs = pairs_by([](const auto& picture, Random&) { return shrunk(picture, 1, -3); });
  EXPECT_GT(guessed_part(pairs), 0.99);
}

TEST(Guess, FindsNothingInNoise) {
  const auto pairs = pairs_by([](const auto&, Random& random) {
    return noise({1, 8, 16, 16}, random);
  });
  EXPECT_LT(guessed_part(pairs), 0.02);
  const auto vectors = pairs_by([](const auto&, Random& random) {
    return noise({1, 1000}, random);
  });
  EXPECT_LT(guessed_part(vectors), 0.02);
}

TEST(Guess, OfNoiseThatIsAveragedAQuarterIsLeft) {
  const auto pairs = pairs_by([](const auto& picture, Random&) { return shrunk(picture, 2, 1); });
  EXPECT_NEAR(guessed_part(pairs), 0.25, 0.03);
}

TEST(Guess, ReadsPicturesWithChannelsLast) {
  Random random(3);
  std::vector<Pair> pairs;
  for (int i = 0; i < kPictures; ++i) {
    const cnn::Tensor one = noise({1, 1, 32, 32}, random);
    std::vector<float> three;
    for (const float value : one.f32()) three.insert(three.end(), {value, 0, 2 * value});
    pairs.push_back(pair_of(cnn::Tensor::floats({1, 32, 32, 3}, std::move(three)), true, one));
  }
  EXPECT_GT(guessed_part(pairs), 0.99);
}

TEST(Leaves, AreAlwaysTheSameAndDiffer) {
  const auto pictures = leaves(2);
  ASSERT_EQ(pictures.size(), 2U);
  EXPECT_EQ(pictures[0].text(), leaves(1)[0].text());
  EXPECT_NE(pictures[0].text(), pictures[1].text());
}

}  // namespace
}  // namespace hyps::exposure
