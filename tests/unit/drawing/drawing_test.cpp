#include "common/vision/drawing/drawing.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <set>

#include "common/vision/drawing/font.hpp"

namespace hyps::drawing {
namespace {

// The number of pixels that the marks change in a grey image.
int painted(const std::vector<Mark>& marks, int side = 100) {
  constexpr std::uint8_t kGrey = 1;
  image::Image canvas{side, side, std::vector<std::uint8_t>(3UL * side * side, kGrey)};
  draw(canvas, marks);
  int count = 0;
  for (std::size_t i = 0; i < canvas.rgb.size(); i += 3) count += canvas.rgb[i] != kGrey ? 1 : 0;
  return count;
}

TEST(Font, HasLettersBeyondAscii) {
  std::set<std::vector<std::uint8_t>> glyphs;
  for (const char* letter : {"ß", "é", "e", "Ж", "€", "?", "\xc3"}) {
    EXPECT_TRUE(glyphs.insert(render_text(letter, 20, 100).coverage).second) << letter;
  }
}

TEST(Drawing, LabelsDoNotOverlap) {
  const Mark label{.text = "Straße"};
  ASSERT_GT(painted({label}), 0);
  EXPECT_EQ(painted({label, label, label}), 3 * painted({label}));
}

TEST(Drawing, StretchesAMaskOverItsBox) {
  EXPECT_EQ(painted({{.text = "", .mask = {{10, 10, 30, 30}, 2, 2, {1, 2, 1}}}}), 200);
}

TEST(Drawing, StaysWithinTheImage) {
  const Mark wild{std::string(10000, 'W'),
                  -10,
                  {{-1e30, NAN}, {1e30, 5}},
                  {Point{1e9, -1e9}},
                  {{-1e9, -1e9, 1e9, 1e9}, 2, 2, {-5, 2000000000}}};
  EXPECT_EQ(painted({wild}, 1), 1);
}

}  // namespace
}  // namespace hyps::drawing
