// The input is the JSON of an image processor of Transformers or timm.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <exception>
#include <nlohmann/json.hpp>
#include <string>

#include "common/base/json.hpp"
#include "common/vision/image/image.hpp"
#include "services/cli/models/image_processors.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const std::string text = fuzz::text_of(data, size);
  // The caller limits the nesting.
  if (std::ranges::count(text, '[') + std::ranges::count(text, '{') > 100) return 0;
  for (const auto read : {cli::read_image_processor, cli::read_timm_processor}) {
    cli::TransformersFiles files;
    try {
      read(parse_json(text), files);
    } catch (const std::exception&) {
      continue;
    }
    fuzz::require(files.height > 0 && files.width > 0, "the input has no size");
    files.geometry.merge(files.values);
    for (const auto& [key, value] : files.geometry) {
      fuzz::require(image::parse_preprocess(fmt::format("{}: {}", key, value)).ok(),
                    "a setting is invalid");
    }
  }
  return 0;
}
