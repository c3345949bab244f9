#include "common/vision/drawing/font.hpp"

#include <algorithm>
#include <cmath>

#define STBTT_STATIC
#define STB_TRUETYPE_IMPLEMENTATION
#include <stb/stb_truetype.h>

#include "common/base/utf8.hpp"

asm(".pushsection .rodata\n"
    ".balign 16\n"
    "kEmbeddedFont: .incbin \"" HYPS_FONT
    "\"\n"
    ".popsection");
extern "C" __attribute__((visibility("hidden"))) const unsigned char kEmbeddedFont[];

namespace hyps::drawing {
namespace {

void add_glyph(const stbtt_fontinfo& font, float scale, int code, int pen, int baseline,
               TextImage& line) {
  int width = 0;
  int height = 0;
  int left = 0;
  int top = 0;
  unsigned char* glyph =
      stbtt_GetCodepointBitmap(&font, scale, scale, code, &width, &height, &left, &top);
  if (glyph == nullptr) return;
  for (int i = 0; i < width * height; ++i) {
    const std::int64_t x = pen + left + i % width;
    const std::int64_t y = baseline + top + i / width;
    if (x < 0 || y < 0 || x >= line.width || y >= line.height) continue;
    std::uint8_t& ink = line.coverage[static_cast<std::size_t>(y * line.width + x)];
    ink = std::max(ink, glyph[i]);
  }
  stbtt_FreeBitmap(glyph, nullptr);
}

}  // namespace

TextImage render_text(std::string_view text, int height, int max_width) {
  stbtt_fontinfo font{};
  if (stbtt_InitFont(&font, kEmbeddedFont, 0) == 0) return {};
  const float scale = stbtt_ScaleForPixelHeight(&font, static_cast<float>(height));
  const auto pixels = [scale](int units) {
    return static_cast<int>(std::lround(static_cast<float>(units) * scale));
  };
  const int margin = height / 5;
  std::vector<std::pair<int, int>> glyphs;
  int pen = margin;
  while (!text.empty() && pen < max_width) {
    glyphs.emplace_back(static_cast<int>(take_code_point(text).value_or(U'\ufffd')), pen);
    int advance = 0;
    stbtt_GetCodepointHMetrics(&font, glyphs.back().first, &advance, nullptr);
    pen += pixels(advance);
  }
  TextImage line{std::min(pen + margin, max_width), height, {}};
  line.coverage.resize(static_cast<std::size_t>(line.width) * static_cast<std::size_t>(height));
  int ascent = 0;
  stbtt_GetFontVMetrics(&font, &ascent, nullptr, nullptr);
  for (const auto& [code, x] : glyphs) add_glyph(font, scale, code, x, pixels(ascent), line);
  return line;
}

}  // namespace hyps::drawing
