#include "services/cli/search/thumbnails.hpp"

#include <fmt/format.h>

#include <filesystem>

#include "common/base/encoding.hpp"
#include "common/base/file.hpp"
#include "common/plan/render/svg_text.hpp"
#include "common/vision/image/shrink.hpp"

namespace hyps::cli {
namespace {

// A row has its photo's path from the folder in which `hyps infer` ran, which is usually the
// index's or one above it.
std::filesystem::path locate_photo(const std::string& image, const Index& index) {
  std::error_code ignored;
  for (auto folder = std::filesystem::absolute(index.path(), ignored);
       folder.has_relative_path();) {
    folder = folder.parent_path();
    if (std::filesystem::exists(folder / image, ignored)) return folder / image;
  }
  return image;
}

Result<std::string> thumbnail_of(const std::filesystem::path& photo) {
  constexpr std::int64_t kSide = 480;
  constexpr std::int64_t kMaxDecoderBytes = std::int64_t{200} << 20U;
  HYPS_TRY(const Blob file, map_file(photo));
  return image::shrink(file, kSide, kMaxDecoderBytes);
}

}  // namespace

std::string page_of_thumbnails(const std::string& title, const Index& index,
                               const std::vector<Index::Match>& matches) {
  constexpr const char* kStyle =
      ":root{color-scheme:light dark}body{font:15px system-ui,sans-serif;margin:1.5em}"
      "main{display:grid;gap:1em;grid-template-columns:repeat(auto-fill,minmax(240px,1fr))}"
      "figure{margin:0;overflow-wrap:anywhere}"
      "img{width:100%;aspect-ratio:4/3;object-fit:contain;background:#8882}";
  std::string page = fmt::format(
      "<!doctype html>\n<html lang=\"en\"><meta charset=\"utf-8\">\n"
      "<meta name=\"viewport\" content=\"width=device-width\">\n"
      "<title>{0}</title><style>{1}</style>\n<h1>{0}</h1><main>\n",
      partition::escaped(title), kStyle);
  for (const Index::Match& match : matches) {
    const auto jpeg = thumbnail_of(locate_photo(match.image, index));
    page += fmt::format(
        "<figure>{}<figcaption><b>{:.3f}</b> {}</figcaption></figure>\n",
        jpeg ? fmt::format(R"(<img alt="" src="data:image/jpeg;base64,{}">)", to_base64(*jpeg))
             : "<p>" + partition::escaped(jpeg.error().message) + "</p>",
        match.score, partition::escaped(match.image));
  }
  return page + "</main></html>\n";
}

}  // namespace hyps::cli
