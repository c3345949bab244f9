// ffmpeg's log, which quotes parts of a video. It follows the line with which decoding begins.
#include "common/vision/video/frame_parser.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const std::string log = " -> rawvideo (native))\n" + fuzz::text_of(data, size);
  for (const bool is_live : {false, true}) {
    video::FrameParser parser(is_live);
    if (!parser.add_log(log)) continue;
    fuzz::require(parser.log().size() <= log.size(), "the log has grown");
    fuzz::require(!parser.take_frame(), "a frame has no pixels");
  }
  return 0;
}
