// JPEGs in a row, and images as base64 text.
#include "common/vision/image/payload.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const Blob payload = Blob::of(fuzz::text_of(data, size));
  fuzz::require(image::without_base64(payload).size() <= size, "decoding has added bytes");
  std::string joined;
  for (const Blob& frame : image::split_jpegs(payload)) joined += frame.text();
  fuzz::require(joined == payload.text(), "the frames are not the stream");
  return 0;
}
